package io.stave.engine.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Mutex;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * How long the last deletions of segments took. A file system that discards blocks as it frees them may block all reads
 * meanwhile, for a time that grows with the file. Pauses cannot help then, but shorter segments do. Thread-safe.
 */
public final class DeletionTimes {

    /** The median of this many decides, since a busy machine delays any one call. */
    static final int SAMPLES = 5;

    /** A shorter file says little about the time per byte. */
    private static final long MIN_BYTES = 8 << 20;

    /** Freeing the cached pages of a file takes up to half as long, and blocks no read. */
    private static final double SLOW_NANOS_PER_BYTE = 0.5e6 / (1 << 20);

    /** Segments are shortened if deleting one of the usual length would take this long, so that it takes a third. */
    private static final long STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(60);

    /** A quicker deletion may be mostly fixed cost. Those of shortened segments count, so a reopen keeps them short. */
    private static final long MIN_NANOS = STALL_NANOS / 6;

    private final LongSupplier usualLength;
    private final Mutex lock = new Mutex();

    @GuardedBy("lock")
    private final long[] nanos = new long[SAMPLES];

    @GuardedBy("lock")
    private final double[] nanosPerByte = new double[SAMPLES];

    @GuardedBy("lock")
    private int next;

    private volatile long slowestNanos;
    private volatile long maxLength = Long.MAX_VALUE;

    /** {@code usualLength} returns the length that segments have where deletions are fast. */
    DeletionTimes(LongSupplier usualLength) {
        this.usualLength = usualLength;
    }

    /** Records the deletion of a file, and returns whether deletions are slow. */
    public boolean add(long bytes, long tookNanos) {
        lock.lock();
        try {
            if (bytes >= MIN_BYTES) {
                nanos[next] = tookNanos;
                nanosPerByte[next] = (double) tookNanos / bytes;
                next = (next + 1) % SAMPLES;
                evaluate();
            }
            return maxLength != Long.MAX_VALUE;
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void evaluate() {
        long[] times = nanos.clone();
        double[] rates = nanosPerByte.clone();
        Arrays.sort(times);
        Arrays.sort(rates);
        slowestNanos = times[SAMPLES - 1];
        double rate = rates[SAMPLES / 2];
        boolean stalls = times[SAMPLES / 2] >= MIN_NANOS && rate * usualLength.getAsLong() >= STALL_NANOS;
        maxLength = stalls && rate >= SLOW_NANOS_PER_BYTE
                ? Math.max(2 * MIN_BYTES, (long) (STALL_NANOS / (3 * rate)))
                : Long.MAX_VALUE;
    }

    /** The slowest of the last deletions, or 0. */
    public long slowestNanos() {
        return slowestNanos;
    }

    /** The length of a file that is deleted quickly enough; {@link Long#MAX_VALUE} unless deletions are slow. */
    long maxLength() {
        return maxLength;
    }
}
