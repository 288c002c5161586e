package io.stave.server.backup;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.Retention;
import io.stave.server.jvm.DaemonThreads;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Backs up a running server on a dedicated thread, whenever the newest backup in the target is old enough.
 *
 * <p>In a cluster every node runs a scheduler. The node that made the last backup makes the next one, since the target
 * already has its files. If that node is late the leader takes over, and after that any node. Concurrent backups are
 * harmless.
 */
public final class BackupScheduler implements AutoCloseable {

    /**
     * The backup configuration.
     *
     * @param target a directory, or {@code s3://bucket/prefix}
     * @param every the interval between backups
     * @param keep the retention period
     */
    public record Plan(String target, Duration every, Duration keep) {
        /**
         * Validates the target's address.
         *
         * @throws BackupException if it is malformed
         */
        public Plan {
            Repositories.target(target).close();
        }
    }

    private static final Logger LOG = System.getLogger("io.stave");

    private static final Duration MIN_DELAY = Duration.ofSeconds(1);
    private static final Duration MIN_BACKOFF = Duration.ofSeconds(10);
    private static final Duration MAX_BACKOFF = Duration.ofMinutes(10);
    private static final Duration MIN_TAKEOVER_DELAY = Duration.ofMinutes(1);
    private static final Duration WATCHDOG_INTERVAL = Duration.ofSeconds(1);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    private final Plan plan;
    private final BackupSource node;
    private final Instant started = Instant.now();
    private final CountDownLatch closing = new CountDownLatch(1);
    private final AtomicLong failures = new AtomicLong();
    private final Thread thread = DaemonThreads.create("stave-backup", this::run);
    private final Thread watch = DaemonThreads.create("stave-backup-watch", this::watch);
    private final TargetWatchdog watchdog;
    private volatile boolean looked;
    private volatile @Nullable Instant newest;
    private volatile String failure = "";

    /** The overdue operation that is blocking the current backup, or empty. */
    private volatile String stalledOperation = "";

    private BackupScheduler(Plan plan, BackupSource node, TargetWatchdog watchdog) {
        this.plan = plan;
        this.node = node;
        this.watchdog = watchdog;
    }

    /** Starts the scheduler. */
    public static BackupScheduler start(Plan plan, BackupSource node) {
        return start(plan, node, new TargetWatchdog());
    }

    static BackupScheduler start(Plan plan, BackupSource node, TargetWatchdog watchdog) {
        BackupScheduler schedule = new BackupScheduler(plan, node, watchdog);
        schedule.thread.start();
        schedule.watch.start();
        return schedule;
    }

    /** Reports a hung target, which the blocked thread cannot do itself. */
    private void watch() {
        while (!pause(WATCHDOG_INTERVAL)) {
            String now = watchdog.describeOverdue();
            if (stalledOperation.isEmpty() && !now.isEmpty()) {
                long unused = failures.incrementAndGet();
                LOG.log(Level.WARNING, "the backup is making no progress: " + now);
            }
            stalledOperation = now;
        }
    }

    /** Sleeps, and returns whether the scheduler has been closed. */
    private boolean pause(Duration time) {
        try {
            return closing.await(time.toMillis(), MILLISECONDS);
        } catch (InterruptedException e) {
            return closing.getCount() == 0; // only close() interrupts
        }
    }

    private void run() {
        Duration retry = MIN_BACKOFF;
        while (closing.getCount() > 0) {
            Duration pause;
            try {
                pause = step();
                failure = "";
                retry = MIN_BACKOFF;
            } catch (RuntimeException | Error e) {
                // Whatever the failure, the next backup may succeed.
                if (closing.getCount() == 0) {
                    return;
                }
                long unused = failures.incrementAndGet();
                failure = e instanceof Error || e.getMessage() == null ? e.toString() : e.getMessage();
                pause = shorter(retry, plan.every());
                retry = shorter(retry.multipliedBy(2), MAX_BACKOFF);
                LOG.log(Level.WARNING, "backup failed, retrying in " + pause.toSeconds() + " s: " + failure);
            }
            boolean unused = pause(longer(pause, MIN_DELAY));
        }
    }

    /** Makes a backup if one is due, and returns the delay until the next check. */
    private Duration step() {
        try (Repository repository = open()) {
            Map<String, Duration> ages = repository.backups();
            List<String> own = Repository.live(ages).stream()
                    .filter(id -> Backup.server(id).equals(node.server()))
                    .toList();
            String last = own.isEmpty() ? null : own.get(own.size() - 1);
            newest = last == null ? null : time(last, ages);
            looked = true;
            Duration wait = untilTurn(repository, last, newest);
            if (wait.compareTo(Duration.ZERO) > 0) {
                // Check early: another node may make a backup, and the age metric should reflect it.
                return shorter(wait, longer(plan.every().dividedBy(4), MIN_BACKOFF));
            }
            NewBackup result = repository.makeRoomFor(
                    () -> node.createBackup(repository, plan.keep(), (done, total) -> {}), this::logCleanupFailure);
            newest = result.backup().time();
            LOG.log(
                    Level.INFO,
                    "backup " + result.id() + " is complete in " + repository + "; " + result.files() + " files with "
                            + result.bytes() + " bytes were new");
            Retention.notice(repository, result).ifPresent(notice -> LOG.log(Level.WARNING, notice));
            return plan.every().minus(Duration.between(result.backup().time(), Instant.now()));
        }
    }

    /** Opens the target. A known target that has vanished is not recreated, since its disk may be unmounted. */
    private Repository open() {
        String target = plan.target();
        boolean known = looked || node.knows(target);
        try {
            Repository repository = Repositories.open(target, !known, watchdog);
            if (!known) {
                node.remember(target);
            }
            return repository;
        } catch (BackupException e) {
            if (!known || e.reason() != Reason.ABSENT || DirectoryTarget.parse(target) == null) {
                throw e;
            }
            throw new BackupException(
                    Reason.ABSENT,
                    "there are no backups in " + target + " any more. Is its disk mounted? If so, 'stave backup create "
                            + target + "' starts new ones there",
                    e);
        }
    }

    /** The time of a backup, capped by its upload time so that a fast clock cannot postpone the next one. */
    private static Instant time(String id, Map<String, Duration> ages) {
        Instant stored = Instant.now().minus(ages.getOrDefault(id + Repository.DOCUMENT, Duration.ZERO));
        Instant taken = Backup.time(id);
        return taken.isBefore(stored) ? taken : stored;
    }

    /** The delay until this node should make a backup; zero or negative if it is due. */
    private Duration untilTurn(Repository repository, @Nullable String last, @Nullable Instant time) {
        Instant due = time == null ? started : time.plus(plan.every());
        Duration late = Duration.between(due, Instant.now());
        if (late.isNegative()) {
            return late.negated();
        }
        boolean mine = last == null ? node.leads() : isOfThisNode(repository, last);
        Duration takeoverDelay = longer(plan.every().dividedBy(2), MIN_TAKEOVER_DELAY);
        return (mine ? Duration.ZERO : node.leads() ? takeoverDelay : takeoverDelay.multipliedBy(2)).minus(late);
    }

    private boolean isOfThisNode(Repository repository, String id) {
        AtomicBoolean mine = new AtomicBoolean();
        Set<String> unused = repository.readEach(
                List.of(id), (same, backup) -> mine.set(backup.node().equals(node.node())));
        return mine.get();
    }

    private void logCleanupFailure(BackupException e) {
        if (closing.getCount() > 0) {
            LOG.log(Level.WARNING, "cannot delete old backups, will retry after the next backup: " + e.getMessage());
        }
    }

    private static Duration shorter(Duration a, Duration b) {
        return a.compareTo(b) < 0 ? a : b;
    }

    private static Duration longer(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    /**
     * {@return the age of the newest backup in seconds: infinite if none is known, so that a threshold alert fires, and
     * NaN until the first attempt to list the target has succeeded or failed}
     */
    public double age() {
        Instant time = newest;
        if (time == null) {
            return looked || failures.get() > 0 ? Double.POSITIVE_INFINITY : Double.NaN;
        }
        return Duration.between(time, Instant.now()).toMillis() / 1e3;
    }

    /** {@return how many attempts have failed} */
    public double failures() {
        return failures.get();
    }

    /** {@return a description of the current backup problem, or an empty string} */
    public String problem() {
        Instant time = newest;
        String last = time == null ? "there is no backup yet" : "the newest backup is from " + time;
        String stalled = stalledOperation;
        if (!stalled.isEmpty()) {
            return "the backup is making no progress, and " + last + ": " + stalled;
        }
        if (!failure.isEmpty()) {
            return "backups are failing, and " + last + ": " + failure;
        }
        Duration age = Duration.between(time == null ? started : time, Instant.now());
        boolean late = age.compareTo(plan.every().multipliedBy(2).plus(MIN_TAKEOVER_DELAY)) > 0;
        return late ? "backups are late: " + last : "";
    }

    /**
     * Stops the scheduler. A running backup is interrupted, and the next one resumes its work. Nothing is written to
     * the target afterwards, unless an operation hangs and outlasts the close timeout.
     */
    @Override
    public void close() {
        closing.countDown();
        thread.interrupt();
        try {
            watch.join();
            thread.join(CLOSE_TIMEOUT.toMillis());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
