package io.stave.engine.write;

import io.stave.engine.common.NanoClock;

/**
 * Adaptive group commit delay. Holds back the next group until the writers woken by the last fsync have joined it, so
 * that one fsync serves them all. Without it, writers would split into two groups that alternate.
 *
 * <p>The delay is at most half the latency of a typical fsync. If too few writers return in that time, it is skipped
 * with exponential backoff. Two groups are then faster, because one is woken during the other's fsync. It never applies
 * to a single writer, to asynchronous writes, or after a group that was not synced. PostgreSQL's {@code commit_delay}
 * and {@code commit_siblings} are the hand-tuned equivalent.
 */
final class CommitDelay {

    /** Upper bound on the delay, regardless of fsync latency. */
    private static final long MAX_DELAY_NANOS = 1_000_000;

    /** A sample moves the estimated fsync latency by 1/N of the difference. */
    private static final int SMOOTHING = 8;

    /** The maximum number of consecutive groups for which the delay is skipped. */
    private static final int MAX_BACKOFF = 64;

    private final NanoClock clock;
    private final Runnable pause;

    /** Writers blocked in unfinished groups. Written under the {@link WriteQueue} lock. */
    private volatile int present;

    // Leader only.
    private int expected;
    private long forceNanos;
    private int backoff;
    private int skipsLeft;

    /** Creates a delay that runs {@code pause} repeatedly while it waits. */
    CommitDelay(NanoClock clock, Runnable pause) {
        this.clock = clock;
        this.pause = pause;
    }

    /** Records that a blocking writer has joined a group. Called under the lock. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    void joined() {
        present = present + 1;
    }

    /** Records that a group with this many writers has finished. Called by the leader, under the lock. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    void left(int writers) {
        present = present - writers;
        expected = present + writers;
    }

    /** Records the fsync latency of the last group, or 0 if it was not synced. Leader only. */
    void forced(long nanos) {
        long counted = Math.min(nanos, 2 * MAX_DELAY_NANOS);
        if (nanos == 0 || forceNanos == 0) {
            forceNanos = counted;
        } else {
            // Outliers are capped, because the delay cannot save the time that an fsync waits behind other I/O.
            forceNanos += Math.min(counted - forceNanos, forceNanos / 2) / SMOOTHING;
        }
    }

    /** Waits for the expected writers, unless backing off. Called by the leader before it takes a group. */
    void await() {
        int missing = expected - present;
        if (missing <= 0 || forceNanos == 0) {
            return;
        }
        if (skipsLeft > 0) {
            skipsLeft--;
            return;
        }
        long longest = Math.min(forceNanos / 2, MAX_DELAY_NANOS);
        long start = clock.nanos();
        long waited = 0;
        while (present < expected && waited < longest) {
            pause.run();
            waited = clock.nanos() - start;
        }
        // A pause may last until all woken writers have run, so only the share that came back in time counts.
        int returned = missing - Math.max(0, expected - present);
        boolean worthIt = 3L * returned * longest >= 2L * missing * Math.max(waited, longest);
        backoff = worthIt ? 0 : Math.min(MAX_BACKOFF, 2 * backoff + 1);
        skipsLeft = backoff;
    }
}
