package io.stave.engine.merge;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.ReadLatency;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.DoubleSupplier;
import java.util.function.LongConsumer;

/**
 * Throttles background merges to the policy's byte rate and, while read latency exceeds the policy's limit or durable
 * writers need the disk, to a reduced duty cycle.
 *
 * <p>The duty cycle halves whenever reads are too slow, down to 1/8, and otherwise grows by a quarter. An urgent merge
 * runs at full duty, because disk space matters more than read latency. The byte rate always applies unless the merge
 * is cancelled.
 *
 * <p>A non-urgent merge also yields the processor after each piece of work. Otherwise a reader or writer that wakes up
 * could wait milliseconds for the scheduler to preempt the merge.
 *
 * <p>The threads of a round share one limiter: while one sleeps, the others block when they next report progress.
 */
public final class MergeRateLimiter {

    /** The thread sleeps at most once per this many bytes. */
    private static final long QUANTUM = 64 << 10;

    /** Unused rate accumulates for at most this long. */
    private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Sleeps in slices of this length, to notice cancellation promptly. */
    private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** Shorter pauses are deferred and accumulate. */
    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /**
     * The duty cycle is adjusted after this many latency samples. It grows if fewer arrive within
     * {@link #SAMPLE_TIMEOUT_NANOS}.
     */
    private static final int SAMPLES = 8;

    private static final long SAMPLE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final double MIN_DUTY_CYCLE = 1.0 / 8;

    private final double nanosPerByte;
    private final double slowdown;
    private final ReadLatency latency;
    private final NanoClock clock;
    private final DoubleSupplier maxDutyCycle;
    private final BooleanSupplier urgent;
    private final BooleanSupplier cancelled;
    private final Runnable pause;

    private final Mutex mutex = new Mutex();

    // Guarded by the mutex.
    private long pending;
    private long due;
    private long workingSince;
    private double owed;
    private long adjustedAt;
    private long samples;
    private double dutyCycle = 1;

    /**
     * Creates a limiter, which {@link #during} applies to a round.
     *
     * @param maxDutyCycle the share of the time that writers leave to the merge
     * @param urgent whether disk space currently matters more than read latency
     * @param cancelled whether the merge should finish without pausing
     * @param pause yields the processor
     */
    public MergeRateLimiter(
            MergePolicy policy,
            ReadLatency latency,
            NanoClock clock,
            DoubleSupplier maxDutyCycle,
            BooleanSupplier urgent,
            BooleanSupplier cancelled,
            Runnable pause) {
        this.nanosPerByte = policy.bytesPerSecond() == MergePolicy.NO_LIMIT
                ? 0
                : (double) TimeUnit.SECONDS.toNanos(1) / policy.bytesPerSecond();
        this.slowdown = policy.slowdown();
        this.latency = latency;
        this.clock = clock;
        this.maxDutyCycle = maxDutyCycle;
        this.urgent = urgent;
        this.cancelled = cancelled;
        this.pause = pause;
        this.due = clock.nanos();
        this.adjustedAt = due;
    }

    /** Returns a limiter that never pauses. */
    MergeRateLimiter unlimited() {
        return new MergeRateLimiter(MergePolicy.automatic(), latency, clock, () -> 1, () -> true, () -> true, pause);
    }

    /** Runs a round, which reports the bytes it reads and writes, and occasionally 0 during other work. */
    void during(Round round) throws IOException {
        begin();
        latency.merging(true);
        try {
            round.run(bytes -> {
                moved(bytes);
                if (!urgent.getAsBoolean()) {
                    pause.run();
                }
            });
        } finally {
            latency.merging(false);
        }
    }

    private void begin() {
        mutex.lock();
        try {
            workingSince = clock.nanos();
        } finally {
            mutex.unlock();
        }
    }

    /** A round of a merge. */
    interface Round {
        void run(LongConsumer moved) throws IOException;
    }

    /** Accounts for {@code bytes} read or written, and sleeps if the merge is going too fast. */
    private void moved(long bytes) {
        mutex.lock();
        try {
            pending += bytes;
            if (pending < QUANTUM) {
                return;
            }
            long now = clock.nanos();
            due = Math.max(due, now - BURST_NANOS) + (long) (pending * nanosPerByte);
            pending = 0;
            adjustDutyCycle(now);
            workingSince = now;
            long rest = Math.max(due - now, (long) owed);
            if (rest >= MIN_PAUSE_NANOS) {
                owed = 0;
                sleepUntil(now + rest);
                workingSince = clock.nanos();
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Accrues pause time so that the merge stays within its duty cycle. */
    private void adjustDutyCycle(long now) {
        if (urgent.getAsBoolean()) {
            dutyCycle = 1;
            owed = 0;
            return;
        }
        boolean enough = latency.busySamples() - samples >= SAMPLES;
        if (enough || now - adjustedAt >= SAMPLE_TIMEOUT_NANOS) {
            boolean slow = enough && latency.slowdown() > slowdown;
            dutyCycle = slow ? Math.max(MIN_DUTY_CYCLE, dutyCycle / 2) : Math.min(1, dutyCycle * 5 / 4);
            adjustedAt = now;
            samples = latency.busySamples();
        }
        owed += (now - workingSince) * (1 / Math.min(dutyCycle, maxDutyCycle.getAsDouble()) - 1);
    }

    private void sleepUntil(long until) {
        latency.merging(false);
        for (long left = until - clock.nanos(); left > 0 && !cancelled.getAsBoolean(); left = until - clock.nanos()) {
            clock.sleep(Math.min(left, SLICE_NANOS));
        }
        latency.merging(true);
    }
}
