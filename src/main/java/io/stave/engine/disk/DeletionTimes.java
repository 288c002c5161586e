package io.stave.engine.disk;

import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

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

    /** The last samples, oldest first. */
    private record Samples(List<Sample> list) {
        static final Samples NONE = new Samples(Collections.nCopies(SAMPLES, new Sample(1, 0, 0)));

        Samples with(Sample latest) {
            return new Samples(
                    Stream.concat(list.stream().skip(1), Stream.of(latest)).toList());
        }

        long fixedNanos() {
            return (long) median(Sample::fixedNanos);
        }

        double nanosPerByte() {
            return median(sample -> (double) sample.variableNanos() / sample.bytes());
        }

        double median(ToDoubleFunction<Sample> property) {
            return list.stream().mapToDouble(property).sorted().toArray()[SAMPLES / 2];
        }
    }

    /** The samples, and what follows from them. */
    private record State(Samples samples, long slowestNanos, long maxLength) {}

    private final LongSupplier usualLength;

    /** Two concurrent deletions may lose one of their samples, which does no harm. */
    private volatile State state = new State(Samples.NONE, 0, Long.MAX_VALUE);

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
        if (counts(bytes)) {
            Samples samples = state.samples;
            long fixed = samples.fixedNanos(); // unless the two files tell the costs apart
            if (hintBytes > 0 && Math.abs(bytes - hintBytes) >= bytes / 4) {
                double slope = Math.max(0, (double) (tookNanos - hintNanos) / (bytes - hintBytes));
                fixed = Math.max(0, tookNanos - (long) (slope * bytes));
            }
            Sample sample = new Sample(bytes, tookNanos, Math.min(fixed, tookNanos));
            state = evaluate(samples.with(sample));
        }
        return maxLength() != Long.MAX_VALUE;
    }

    private State evaluate(Samples samples) {
        double nanosPerByte = samples.nanosPerByte();
        // Below the fixed cost, a shorter segment saves little of one deletion, and there are more of them.
        long target = Math.max(TARGET_NANOS, samples.fixedNanos());
        boolean measurable = samples.median(Sample::variableNanos) >= target / 2.0;
        boolean stalls = nanosPerByte * usualLength.getAsLong() >= MIN_GAIN * target;
        return new State(
                samples,
                samples.list.stream().mapToLong(Sample::nanos).max().orElseThrow(),
                measurable && stalls && nanosPerByte >= SLOW_NANOS_PER_BYTE
                        ? Math.max(2 * MIN_BYTES, (long) (target / nanosPerByte))
                        : Long.MAX_VALUE);
    }

    /** The two costs, for the log. */
    public String describe() {
        Samples samples = state.samples;
        return "about " + Math.round(samples.nanosPerByte() * (256 << 20) / 1e6) + " ms per 256 MiB and "
                + Math.round(samples.fixedNanos() / 1e6) + " ms per file";
    }

    /** The slowest of the last deletions, or 0. */
    public long slowestNanos() {
        return state.slowestNanos;
    }

    /** The length of a file that is deleted quickly enough; {@link Long#MAX_VALUE} unless deletions are slow. */
    long maxLength() {
        return state.maxLength;
    }
}
