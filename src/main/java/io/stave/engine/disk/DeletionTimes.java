package io.stave.engine.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Mutex;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.ToDoubleFunction;

/**
 * How long the last deletions of segments took. A file system that discards blocks as it frees them may block all reads
 * meanwhile, for a time that grows with the file. Pauses cannot help then, but shorter segments do.
 *
 * <p>They do not help against a fixed cost per file, such as a round trip to a server. A segment's hint is deleted
 * right after it and has another length, so the two times tell the costs apart. Thread-safe.
 */
public final class DeletionTimes {

    /** The median of this many decides, since a busy machine delays any one call. */
    static final int SAMPLES = 5;

    /** A shorter file says little about the time per byte. */
    private static final long MIN_BYTES = 8 << 20;

    /** Freeing the cached pages of a file takes up to half as long, and blocks no read. */
    private static final double SLOW_NANOS_PER_BYTE = 0.5e6 / (1 << 20);

    /**
     * What the bytes of a shortened segment may take. Half of that is still measurable, so the deletions of shortened
     * segments keep them short, also after a reopen.
     */
    private static final long TARGET_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Segments are shortened only if the bytes of a usual one would take this many times as long. */
    private static final int MIN_GAIN = 3;

    /** The deletion of a segment. {@code fixedNanos} is the part that a file of any length would have taken. */
    private record Sample(long bytes, long nanos, long fixedNanos) {
        long variableNanos() {
            return nanos - fixedNanos;
        }
    }

    private final LongSupplier usualLength;
    private final Mutex lock = new Mutex();

    @GuardedBy("lock")
    private final Sample[] samples = new Sample[SAMPLES];

    @GuardedBy("lock")
    private long fixedNanos;

    @GuardedBy("lock")
    private double nanosPerByte;

    @GuardedBy("lock")
    private int next;

    private volatile long slowestNanos;
    private volatile long maxLength = Long.MAX_VALUE;

    /** {@code usualLength} returns the length that segments have where deletions are fast. */
    DeletionTimes(LongSupplier usualLength) {
        this.usualLength = usualLength;
    }

    /** Whether the deletion of a segment of this length is worth recording. */
    public static boolean counts(long segmentBytes) {
        return segmentBytes >= MIN_BYTES;
    }

    /**
     * Records the deletions of a segment and of its hint, and returns whether shorter segments would be deleted much
     * faster. Without a hint, its length is 0.
     */
    public boolean add(long bytes, long tookNanos, long hintBytes, long hintNanos) {
        lock.lock();
        try {
            if (counts(bytes)) {
                long fixed = fixedNanos; // unless the two files tell the costs apart
                if (hintBytes > 0 && Math.abs(bytes - hintBytes) >= bytes / 4) {
                    double slope = Math.max(0, (double) (tookNanos - hintNanos) / (bytes - hintBytes));
                    fixed = Math.max(0, tookNanos - (long) (slope * bytes));
                }
                samples[next] = new Sample(bytes, tookNanos, Math.min(fixed, tookNanos));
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
        slowestNanos = (long) sorted(Sample::nanos)[SAMPLES - 1];
        fixedNanos = (long) sorted(Sample::fixedNanos)[SAMPLES / 2];
        nanosPerByte = sorted(sample -> (double) sample.variableNanos() / sample.bytes())[SAMPLES / 2];
        // Below the fixed cost, a shorter segment saves little of one deletion, and there are more of them.
        long target = Math.max(TARGET_NANOS, fixedNanos);
        boolean measurable = sorted(Sample::variableNanos)[SAMPLES / 2] >= target / 2.0;
        boolean stalls = nanosPerByte * usualLength.getAsLong() >= MIN_GAIN * target;
        maxLength = measurable && stalls && nanosPerByte >= SLOW_NANOS_PER_BYTE
                ? Math.max(2 * MIN_BYTES, (long) (target / nanosPerByte))
                : Long.MAX_VALUE;
    }

    @GuardedBy("lock")
    private double[] sorted(ToDoubleFunction<Sample> property) {
        double[] values = new double[SAMPLES];
        for (int i = 0; i < SAMPLES; i++) {
            values[i] = samples[i] == null ? 0 : property.applyAsDouble(samples[i]);
        }
        Arrays.sort(values);
        return values;
    }

    /** The two costs, for the log. */
    public String describe() {
        lock.lock();
        try {
            return "about " + Math.round(nanosPerByte * (256 << 20) / 1e6) + " ms per 256 MiB and "
                    + Math.round(fixedNanos / 1e6) + " ms per file";
        } finally {
            lock.unlock();
        }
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
