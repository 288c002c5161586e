package io.stave.engine.common;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Failures that are undone, are tried again, and end by themselves: a full disk, no file descriptors, no memory for a
 * mapping. Each kind of work is logged once when it begins to fail and once when it succeeds again, and
 * {@code health()} reports it meanwhile.
 *
 * <p>Any thread may call it. While nothing fails, {@link #succeeded} costs one volatile read.
 */
public final class RecoverableErrors {

    /** Work that can fail and succeed later, the most important first. */
    public enum Work {
        /** Puts and deletes, for other reasons than a full disk, which {@code DiskSpace} reports. */
        WRITES(
                "writes fail",
                "What they wrote is undone, and they are tried as ever; see to it",
                "writes succeed again"),
        SEALS(
                "complete segments cannot be sealed",
                "They are tried again with the next one; see whether the disk is full",
                "complete segments are sealed again"),
        MERGES(
                "merging in the background failed",
                "It is tried again; until then garbage stays, so see to the disk",
                "merging in the background works again"),
        HINTS(
                "hints cannot be written",
                "Nothing is lost, but the next open has to read those segments; see whether the disk is full",
                "hints are written again"),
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

    /** The least time between two log messages about the same work, if it fails and succeeds by turns. */
    private static final long QUIET_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** How long a failure counts as the present state if the work is not tried again. */
    private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final @Nullable StoreLog log;
    private final NanoClock clock;

    // Guarded by this.
    private final Map<Work, Failing> failing = new EnumMap<>(Work.class);
    private final Map<Work, Long> logged = new EnumMap<>(Work.class);

    /** Whether anything fails. */
    private volatile boolean any;

    private record Failing(String message, long latest, boolean logged) {}

    /** Logs to {@code log}, if there is one. */
    RecoverableErrors(@Nullable StoreLog log, NanoClock clock) {
        this.log = log;
        this.clock = clock;
    }

    /** Work has failed, left nothing behind, and will be tried again. */
    public synchronized void failed(Work work, Throwable cause) {
        String message = work.begins + ": " + cause + ". " + work.advice + ".";
        long now = clock.nanos();
        Failing before = failing.get(work);
        Long last = logged.get(work);
        boolean news = before == null && (last == null || now - last >= QUIET_NANOS);
        if (news) {
            logged.put(work, now);
        }
        failing.put(work, new Failing(message, now, news || before != null && before.logged));
        any = true;
        if (log != null) {
            if (news) {
                log.warn(message, null);
            }
            log.debug(work.begins, cause);
        }
    }

    /** Work has succeeded. */
    public void succeeded(Work work) {
        if (any) {
            ended(work);
        }
    }

    private synchronized void ended(Work work) {
        Failing before = failing.remove(work);
        any = !failing.isEmpty();
        if (log != null && before != null && before.logged) {
            log.info(work.ends + ".");
        }
    }

    /** Whether this work failed lately and has not succeeded since. */
    public synchronized boolean failing(Work work) {
        Failing now = failing.get(work);
        return now != null && clock.nanos() - now.latest < RECENT_NANOS;
    }

    /** Returns a message for each kind of work that failed when it was tried last, the most important first. */
    public synchronized List<String> messages() {
        List<String> messages = new ArrayList<>();
        failing.values().forEach(each -> messages.add(each.message));
        return messages;
    }
}
