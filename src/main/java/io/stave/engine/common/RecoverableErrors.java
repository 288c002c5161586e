package io.stave.engine.common;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.StoreFullException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.lock.Mutex;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tracks transient failures that are rolled back and retried, such as a full disk, no free file descriptors, or no
 * memory for a mapping. Each kind of work is logged once when it starts failing and once when it recovers, and is
 * reported by {@code health()} in between.
 *
 * <p>Thread-safe. While nothing is failing, {@link #succeeded} costs one volatile read.
 */
public final class RecoverableErrors {

    /** Kinds of work that can fail transiently, most important first. */
    public enum Work {
        RESTORES(
                "another program has deleted or replaced files of the store",
                "Do not stop this process, which has their only copy and restores them. If the disk is full, free space"
                        + " outside the store, and close its readers, which keep the deleted files too",
                "no file is missing any more"),
        /** Puts and deletes, except for a full disk, which {@code DiskSpace} reports. */
        WRITES(
                "writes fail",
                "Failed writes are rolled back and new ones are still attempted; fix the cause",
                "writes succeed again"),
        SEALS(
                "complete segments cannot be sealed",
                "No write is lost, and sealing is retried every minute; check the disk's free space and inodes",
                "complete segments are sealed again"),
        MERGES(
                "merging in the background failed",
                "It will be retried, and no space is reclaimed until then; check the disk, its free space and inodes",
                "merging in the background works again"),
        DROPS(
                "a drop cannot be finished",
                "Its keys stay hidden and it will be retried, but their space is not reclaimed; run 'stave verify'",
                "drops are finished again"),
        CONVERSION(
                "applying the compression setting has stalled",
                "Garbage is still reclaimed; free disk space",
                "applying the compression setting is no longer stalled"),
        HINTS(
                "hints cannot be written",
                "Nothing is lost, but the next open has to scan those segments; check whether the disk is full",
                "hints are written again"),
        IMAGE(
                "the keydir image cannot be saved",
                "Nothing is lost, but the next open takes longer; check the disk",
                "the keydir image is saved again"),
        STATS(
                "STATS cannot be written",
                "Only monitoring is affected; check the free disk space and memory",
                "STATS is written again");

        private final String begins;
        private final String advice;
        private final String ends;

        Work(String begins, String advice, String ends) {
            this.begins = begins;
            this.advice = advice;
            this.ends = ends;
        }
    }

    /** The minimum interval between log messages for work that is flapping. */
    private static final long QUIET_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** How long a failure is considered current if the work is not retried. */
    private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final @Nullable StoreLog logger;
    private final NanoClock clock;

    private final Mutex mutex = new Mutex();

    @GuardedBy("mutex")
    private final Map<Work, Failing> failing = new EnumMap<>(Work.class);

    @GuardedBy("mutex")
    private final Map<Work, Long> logged = new EnumMap<>(Work.class);

    /** Whether any work is failing. */
    private volatile boolean any;

    private record Failing(String message, long latest, boolean logged) {}

    RecoverableErrors(@Nullable StoreLog logger, NanoClock clock) {
        this.logger = logger;
        this.clock = clock;
    }

    /** Records that work has failed, was rolled back, and will be retried. */
    public void failed(Work work, Throwable cause) {
        failed(work, "", cause);
    }

    /** The same, with what the work concerns. The cause is null if the work has yet to be tried. */
    public void failed(Work work, String subject, @Nullable Throwable cause) {
        mutex.lock();
        try {
            String reason = cause == null ? subject : (subject.isEmpty() ? "" : subject + ". ") + describe(cause);
            String message = work.begins + ": " + reason + (reason.endsWith(".") ? " " : ". ") + work.advice + ".";
            long now = clock.nanos();
            Failing before = failing.get(work);
            Long last = logged.get(work);
            boolean shouldLog = before == null && (last == null || now - last >= QUIET_NANOS);
            if (shouldLog) {
                logged.put(work, now);
            }
            failing.put(work, new Failing(message, now, shouldLog || (before != null && before.logged)));
            any = true;
            if (logger != null) {
                if (shouldLog) {
                    logger.warn(message, null);
                }
                logger.debug(work.begins, cause);
            }
        } catch (OutOfMemoryError | InternalError e) {
            // The work is retried all the same. A failure that lasts is recorded then.
        } finally {
            mutex.unlock();
        }
    }

    private static String describe(Throwable failure) {
        // The advice in a StoreFullException is meant for a caller, and here there is none.
        Throwable cause = failure instanceof StoreFullException ? failure.getCause() : null;
        Throwable shown = cause == null ? failure : cause;
        return shown instanceof NoSpaceException ? String.valueOf(shown.getMessage()) : shown.toString();
    }

    public void succeeded(Work work) {
        if (any) {
            ended(work);
        }
    }

    private void ended(Work work) {
        mutex.lock();
        try {
            Failing before = failing.remove(work);
            any = !failing.isEmpty();
            if (logger != null && before != null && before.logged) {
                logger.info(work.ends + ".");
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Whether this work failed recently and has not succeeded since. */
    public boolean failing(Work work) {
        mutex.lock();
        try {
            Failing now = failing.get(work);
            return now != null && clock.nanos() - now.latest < RECENT_NANOS;
        } finally {
            mutex.unlock();
        }
    }

    /** Returns a message for each kind of work whose last attempt failed, most important first. */
    public List<String> messages() {
        mutex.lock();
        try {
            List<String> messages = new ArrayList<>();
            failing.values().forEach(each -> messages.add(each.message));
            return messages;
        } finally {
            mutex.unlock();
        }
    }
}
