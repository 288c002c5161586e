package io.stave.engine.merge;

import io.stave.Compression;
import io.stave.Options;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Decides whether merges compress, which segments they must convert, and with which dictionary. Only merges compress,
 * so the write path and log recovery never see a compressed record.
 *
 * <p>Thread-safe, except for {@link #dictionaryFor}, which only the running merge calls.
 */
public final class CompressionPolicy {

    /** The ratio assumed for sizing a dictionary, before the real one is known. */
    private static final int TYPICAL_RATIO = 3;

    private static final long RECHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Options options;
    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final DictionaryChooser chooser = new DictionaryChooser();

    public CompressionPolicy(Options options, StoreDirectory directory, LiveSegments segments) {
        this.options = options;
        this.directory = directory;
        this.segments = segments;
    }

    /**
     * Whether merges compress now. Without a setting the store stays as it is, so that a tool that opens it with
     * default options does not start to decompress it.
     */
    boolean compresses() {
        Compression setting = options.compression();
        return (setting != null && options.compressionReady().getAsBoolean())
                ? setting == Compression.ZSTD
                : anyCompressed(segments.list());
    }

    /**
     * The longest time that the merge thread may sleep. Nothing wakes it when the setting becomes ready, so it polls
     * until then. Call this before planning, or a change in between would be missed.
     */
    public long recheckNanos() {
        return options.compressionReady().getAsBoolean() ? Worker.UNTIL_WOKEN : RECHECK_NANOS;
    }

    static boolean anyCompressed(List<Segment> segments) {
        return segments.stream().anyMatch(Segment::isCompressed);
    }

    /** Whether a segment must be rewritten even if it has no garbage. Its copy never is, so conversion terminates. */
    static boolean needsConversion(Segment segment, boolean compress) {
        return compress ? !segment.isCompressed() && segment.liveBytes() > 0 : segment.isCompressed();
    }

    /** The space needed to copy a segment. Without compression, all that was saved may belong to live records. */
    static long bytesToCopy(Segment segment, boolean compress) {
        return MergeSpace.maxBytesToCopy(segment)
                + (compress ? 0 : segment.compression().savedBytes());
    }

    /** Samples the inputs of a round, and returns the dictionary for outputs of up to {@code outputLength} bytes. */
    Dictionary dictionaryFor(List<Segment> inputs, long outputLength) {
        long live = 0;
        for (Segment input : inputs) {
            double expansion = (double) input.compression().uncompressedLength(input.length()) / input.length();
            live += (long) (expansion * input.liveBytes());
        }
        return chooser.choose(ValueSampler.sample(directory, inputs), Math.min(live, TYPICAL_RATIO * outputLength), directory);
    }
}
