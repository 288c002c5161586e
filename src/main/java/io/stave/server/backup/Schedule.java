package io.stave.server.backup;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.stave.server.backup.BackupException.Reason;
import io.stave.server.runtime.DaemonThreads;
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
 * Makes backups of a running server, one each time that the newest in the target is old enough, on a thread of its own.
 *
 * <p>In a cluster each node has a schedule. The node that has made the last backup makes the next one, for the target
 * has its files already. If it is late, the node that leads takes over, and if that does not either, any other. Two at
 * the same time do no harm.
 */
public final class Schedule implements AutoCloseable {

    /**
     * What was asked for.
     *
     * @param target a directory, or {@code s3://bucket/prefix}
     * @param every how much time may lie between two backups
     * @param keep how long each is kept
     */
    public record Plan(String target, Duration every, Duration keep) {
        /**
         * Creates it.
         *
         * @throws BackupException if the target cannot be one, as far as its name tells
         */
        public Plan {
            Target.of(target).close();
        }
    }

    private static final Logger LOG = System.getLogger("io.stave");

    private static final Duration SHORTEST_PAUSE = Duration.ofSeconds(1);
    private static final Duration FIRST_RETRY = Duration.ofSeconds(10);
    private static final Duration LAST_RETRY = Duration.ofMinutes(10);
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final Duration LOOK = Duration.ofSeconds(1);
    private static final Duration LONGEST_CLOSE = Duration.ofSeconds(10);

    private final Plan plan;
    private final Node node;
    private final Instant started = Instant.now();
    private final CountDownLatch closing = new CountDownLatch(1);
    private final AtomicLong failures = new AtomicLong();
    private final Thread thread = DaemonThreads.create("stave-backup", this::run);
    private final Thread watch = DaemonThreads.create("stave-backup-watch", this::watch);
    private final Patience patience;
    private volatile boolean looked;
    private volatile @Nullable Instant newest;
    private volatile String failure = "";

    /** What the target does not answer, so that the backup under way makes no progress. */
    private volatile String silence = "";

    private Schedule(Plan plan, Node node, Patience patience) {
        this.plan = plan;
        this.node = node;
        this.patience = patience;
    }

    /** Starts to make backups. */
    public static Schedule start(Plan plan, Node node) {
        return start(plan, node, new Patience());
    }

    static Schedule start(Plan plan, Node node, Patience patience) {
        Schedule schedule = new Schedule(plan, node, patience);
        schedule.thread.start();
        schedule.watch.start();
        return schedule;
    }

    /** Tells of a target that does not answer, which the thread that waits for it cannot do. */
    private void watch() {
        while (!pause(LOOK)) {
            String now = patience.complaint();
            if (silence.isEmpty() && !now.isEmpty()) {
                long unused = failures.incrementAndGet();
                LOG.log(Level.WARNING, "the backup makes no progress: " + now);
            }
            silence = now;
        }
    }

    /** Waits; returns whether there are to be no more backups. */
    private boolean pause(Duration time) {
        try {
            return closing.await(time.toMillis(), MILLISECONDS);
        } catch (InterruptedException e) {
            return closing.getCount() == 0; // only close() does that
        }
    }

    private void run() {
        Duration retry = FIRST_RETRY;
        while (closing.getCount() > 0) {
            Duration pause;
            try {
                pause = step();
                failure = "";
                retry = FIRST_RETRY;
            } catch (RuntimeException | Error e) {
                // Whatever it is, the next backup may succeed.
                if (closing.getCount() == 0) {
                    return;
                }
                long unused = failures.incrementAndGet();
                failure = e instanceof Error || e.getMessage() == null ? e.toString() : e.getMessage();
                pause = shorter(retry, plan.every());
                retry = shorter(retry.multipliedBy(2), LAST_RETRY);
                LOG.log(Level.WARNING, "no backup was made, trying again in " + pause.toSeconds() + " s: " + failure);
            }
            boolean unused = pause(longer(pause, SHORTEST_PAUSE));
        }
    }

    /** Makes a backup if it is time for one; returns after how long to look again. */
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
                // Others may make one earlier, and the age of the newest is to be known.
                return shorter(wait, longer(plan.every().dividedBy(4), FIRST_RETRY));
            }
            Upload.Result result =
                    repository.makeRoomFor(() -> node.back(repository, plan.keep(), (done, total) -> {}), this::untidy);
            newest = result.backup().time();
            LOG.log(
                    Level.INFO,
                    "backup " + result.id() + " is complete in " + repository + "; " + result.files() + " files with "
                            + result.bytes() + " bytes were new");
            return plan.every().minus(Duration.between(result.backup().time(), Instant.now()));
        }
    }

    /** Opens the target. One that was there and is not any more may be on a disk that is not mounted. */
    private Repository open() {
        String target = plan.target();
        boolean known = looked || node.knows(target);
        try {
            Repository repository = Repository.open(target, !known, patience);
            if (!known) {
                node.remember(target);
            }
            return repository;
        } catch (BackupException e) {
            if (!known || e.reason() != Reason.ABSENT || target.startsWith(Repository.S3)) {
                throw e;
            }
            throw new BackupException(
                    Reason.ABSENT,
                    "there are no backups in " + target + " any more. Is its disk mounted? If so, 'stave backup create "
                            + target + "' starts new ones there",
                    e);
        }
    }

    /** When a backup was taken. A clock that was ahead then must not keep the next one from being made. */
    private static Instant time(String id, Map<String, Duration> ages) {
        Instant stored = Instant.now().minus(ages.getOrDefault(id + Repository.DOCUMENT, Duration.ZERO));
        Instant taken = Backup.time(id);
        return taken.isBefore(stored) ? taken : stored;
    }

    /** How long to wait until this node is to make a backup; not positive if now. */
    private Duration untilTurn(Repository repository, @Nullable String last, @Nullable Instant time) {
        Instant due = time == null ? started : time.plus(plan.every());
        Duration late = Duration.between(due, Instant.now());
        if (late.isNegative()) {
            return late.negated();
        }
        boolean mine = last == null ? node.leads() : isOfThisNode(repository, last);
        Duration patience = longer(plan.every().dividedBy(2), PATIENCE);
        return (mine ? Duration.ZERO : node.leads() ? patience : patience.multipliedBy(2)).minus(late);
    }

    private boolean isOfThisNode(Repository repository, String id) {
        AtomicBoolean mine = new AtomicBoolean();
        Set<String> unused = repository.readEach(
                List.of(id), (same, backup) -> mine.set(backup.node().equals(node.node())));
        return mine.get();
    }

    private void untidy(BackupException e) {
        if (closing.getCount() > 0) {
            LOG.log(Level.WARNING, "old backups were not deleted, trying again with the next one: " + e.getMessage());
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

    /** {@return what is wrong with the backups, for people; empty if nothing is} */
    public String problem() {
        Instant time = newest;
        String last = time == null ? "there is no backup yet" : "the newest backup is of " + time;
        String unanswered = silence;
        if (!unanswered.isEmpty()) {
            return "the backup makes no progress, and " + last + ": " + unanswered;
        }
        if (!failure.isEmpty()) {
            return "backups fail, and " + last + ": " + failure;
        }
        Duration age = Duration.between(time == null ? started : time, Instant.now());
        boolean late = age.compareTo(plan.every().multipliedBy(2).plus(PATIENCE)) > 0;
        return late ? "backups are late: " + last : "";
    }

    /**
     * Makes no more. One that is under way is broken off, and the next one goes on from there. Nothing is written to
     * the target after that, unless it hangs: then it is not waited for.
     */
    @Override
    public void close() {
        closing.countDown();
        thread.interrupt();
        try {
            watch.join();
            thread.join(LONGEST_CLOSE.toMillis());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
