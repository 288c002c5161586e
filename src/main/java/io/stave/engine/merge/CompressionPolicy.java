package io.stave.engine.merge;

import io.stave.Compression;
import io.stave.DiskRoom.Level;
import io.stave.Options;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskSpace.MergeRoom;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.merge.RoundEncoding.Growth;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether merges compress, which segments they must convert, and with which dictionary. Only merges compress,
 * so the write path and log recovery never see a compressed record. While zstd-jni cannot be unpacked for lack of
 * space, rounds copy verbatim.
 *
 * <p>Thread-safe, except for the methods that involve a {@link RoundEncoding}, which only the running merge calls.
 */
public final class CompressionPolicy {

    /** How many dictionaries of the round, and how many of the store, are tried on an input. */
    private static final int MAX_CANDIDATES = 8;

    private static final long RECHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Options options;
    private final Storage store;
    private final SegmentDictionaries dictionaries;
    private final LiveSegments segments;
    private final DictionaryChooser chooser = new DictionaryChooser();

    /** Segments that a round could not combine with others, because each needs its own dictionary. */
    private final Set<Segment> standalone = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    public CompressionPolicy(Options options, Storage store) {
        this.options = options;
        this.store = store;
        this.segments = store.segments;
        this.dictionaries = new SegmentDictionaries(store.directory, segments);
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

    private static boolean anyCompressed(List<Segment> segments) {
        return segments.stream().anyMatch(Segment::isCompressed);
    }

    /** Whether a segment must be rewritten even if it has no garbage. Its copy never is, so conversion terminates. */
    private static boolean needsConversion(Segment segment, boolean compress) {
        return compress ? !segment.isCompressed() && segment.liveBytes() > 0 : segment.isCompressed();
    }

    /** The space needed to copy a segment. Without compression, all that was saved may belong to live records. */
    static long bytesToCopy(Segment segment, boolean compress) {
        return MergeSpace.maxBytesToCopy(segment)
                + (compress ? 0 : segment.compression().savedBytes());
    }

    /**
     * Returns the ids of the segments that a manual merge must rewrite even without garbage: those in the wrong
     * encoding, and those whose dictionary is stale, or will be once the segments {@code replaced} are merged.
     */
    Set<Long> toRewrite(Collection<Segment> replaced) {
        boolean compress = compresses();
        Set<Dictionary> clean = dictionaries.clean(replaced);
        return segments.list().stream()
                .filter(segment -> needsConversion(segment, compress)
                        || (segment.isCompressed() && !clean.contains(dictionaries.find(segment))))
                .map(Segment::id)
                .collect(Collectors.toSet());
    }

    /** The segments that background merges have yet to compress or decompress. */
    Stream<Segment> unconverted(boolean compress) {
        return segments.list().stream()
                .filter(segment -> segment.state() == Segment.State.SEALED && !segment.damaged())
                .filter(segment -> needsConversion(segment, compress));
    }

    /** The bytes that a background round may write to convert segments, or -1 if it cannot convert any. */
    long roomToConvert(boolean compress, MergeRoom room) throws IOException {
        if (lacksZstd(compress) || (!compress && room.pressure() != Level.AMPLE)) {
            return -1;
        }
        return (compress ? room.forCopies() : Math.min(room.forCopies(), room.spare())) / 2;
    }

    /** Returns why conversion is stalled, or null if it is not. Valid only if there is no round to run. */
    @Nullable
    NoSpaceException conversionStall() {
        boolean compress = compresses();
        if (compress && !ZstdLibrary.deferred()) {
            return null;
        }
        String reason = ZstdLibrary.deferred() ? "no room to unpack zstd-jni" : "no room to decompress it";
        return unconverted(compress)
                .findFirst()
                .map(segment -> new NoSpaceException(segment.name(), reason))
                .orElse(null);
    }

    /** Throws if a round would copy this segment verbatim, however much garbage has been reclaimed. */
    void checkRecodable(Segment input) throws IOException {
        if (lacksZstd(compresses())) {
            throw new NoSpaceException(input.name(), "zstd-jni cannot be unpacked to recode it");
        }
    }

    /** Whether zstd-jni is needed and not loaded. Retries the load unless space is low. */
    private boolean lacksZstd(boolean compress) throws IOException {
        return ZstdLibrary.deferred()
                && (compress || anyCompressed(segments.list()))
                && (store.space.pressure() != Level.AMPLE || !ZstdLibrary.retry());
    }

    /**
     * Returns the encoding of a round. It is verbatim without zstd-jni. So is a background round that has no room to
     * decompress its inputs, or no memory for training, so that it can still reclaim garbage.
     *
     * @param remaining the unmerged inputs of a manual merge, which uses only clean dictionaries; null in the
     *     background
     * @param ensureOpen throws if the merge is cancelled
     */
    RoundEncoding encodingFor(List<Segment> inputs, @Nullable List<Segment> remaining, Runnable ensureOpen)
            throws IOException {
        boolean compress = compresses();
        if (lacksZstd(compress)) {
            return verbatim(inputs);
        }
        if (compress) {
            try {
                return compressed(inputs, remaining, ensureOpen);
            } catch (UncheckedIOException e) {
                if (remaining != null) {
                    throw new IOException(e.getMessage(), e);
                }
                return verbatim(inputs);
            }
        }
        if (remaining == null && anyCompressed(inputs)) {
            long bytes = inputs.stream()
                    .mapToLong(input -> bytesToCopy(input, false))
                    .sum();
            if (bytes > roomToConvert(false, store.space.mergeRoom())) {
                return verbatim(inputs);
            }
        }
        RoundEncoding round = new RoundEncoding(anyCompressed(inputs) ? Growth.ALLOWED : Growth.IMPOSSIBLE);
        round.add(inputs, null, null);
        return round;
    }

    /** Keeps each input's dictionary, so that no record grows. Uncompressed inputs get at most the empty one. */
    RoundEncoding verbatim(List<Segment> inputs) throws UnmergeableSegmentException {
        Dictionary fallback = compresses() && !ZstdLibrary.deferred() ? Dictionary.EMPTY : null;
        RoundEncoding round = new RoundEncoding(Growth.VERBATIM);
        for (Segment input : inputs) {
            round.add(List.of(input), input.isCompressed() ? dictionaries.of(input) : fallback, null);
        }
        return round;
    }

    /** Chooses the dictionaries for a round. */
    private RoundEncoding compressed(List<Segment> inputs, @Nullable List<Segment> remaining, Runnable ensureOpen)
            throws UnmergeableSegmentException {
        RoundEncoding round = new RoundEncoding(remaining == null ? Growth.FORBIDDEN : Growth.ALLOWED);
        Predicate<Dictionary> usable = remaining == null ? any -> true : dictionaries.clean(remaining)::contains;
        List<Dictionary> recent =
                dictionaries.recent(MAX_CANDIDATES).stream().filter(usable).toList();
        long outputLength = store.sizing.now();
        for (List<Segment> batch : batches(inputs, outputLength)) {
            ensureOpen.run();
            Dictionary own = dictionaries.of(batch.get(0));
            Dictionary kept = own != null && usable.test(own) ? own : null;
            if (kept != null && kept.length() > 0 && liveBytes(batch) >= outputLength / 2) {
                round.add(batch, kept, null); // large enough for an output of its own
            } else {
                chooser.assign(store, batch, own, candidates(kept, round, recent, outputLength), round);
            }
        }
        return round;
    }

    private static List<Dictionary> candidates(
            @Nullable Dictionary own, RoundEncoding round, List<Dictionary> recent, long outputLength) {
        List<RoundEncoding.Group> groups = round.groups();
        Stream<Dictionary> inRound = groups.stream()
                .skip(Math.max(0, groups.size() - MAX_CANDIDATES))
                .flatMap(group -> Stream.ofNullable(group.dictionary()));
        Stream<Dictionary> others = Stream.concat(Stream.of(Dictionary.EMPTY), Stream.concat(inRound, recent.stream()))
                .filter(dictionary ->
                        dictionary.length() <= outputLength / 4); // two copies must leave room for records
        return Stream.concat(Stream.ofNullable(own), others).distinct().toList();
    }

    /**
     * Splits inputs into batches that have one dictionary and fit into one output. The largest come first, so that
     * small ones can adopt their dictionaries.
     */
    private List<List<Segment>> batches(List<Segment> inputs, long outputLength) throws UnmergeableSegmentException {
        List<List<Segment>> batches = new ArrayList<>();
        Map<@Nullable Dictionary, List<Segment>> open = new HashMap<>();
        for (Segment input : inputs) {
            Dictionary dictionary = dictionaries.of(input);
            List<Segment> batch = open.get(dictionary);
            if (batch == null || bytesToCopy(batch) + MergeSpace.maxBytesToCopy(input) > outputLength) {
                batch = new ArrayList<>();
                batches.add(batch);
                open.put(dictionary, batch);
            }
            batch.add(input);
        }
        Map<List<Segment>, Long> sizes = new HashMap<>(); // writers change the live bytes during the sort
        batches.forEach(batch -> sizes.put(batch, liveBytes(batch)));
        batches.sort(Comparator.comparingLong(batch -> -sizes.getOrDefault(batch, 0L)));
        return batches;
    }

    private static long liveBytes(List<Segment> batch) {
        return batch.stream().mapToLong(Segment::liveBytes).sum();
    }

    private static long bytesToCopy(List<Segment> batch) {
        return batch.stream().mapToLong(MergeSpace::maxBytesToCopy).sum();
    }

    /** Whether a round is worth committing even if it reclaims nothing. */
    boolean converts(RoundEncoding round) {
        return round.groups().stream()
                .anyMatch(group -> group.inputs().stream()
                        .anyMatch(input -> needsConversion(input, group.dictionary() != null)
                                || (round.growth() == Growth.ALLOWED
                                        && input.isCompressed()
                                        && recodes(group, input))));
    }

    private boolean recodes(RoundEncoding.Group group, Segment input) {
        return group.trainedOn() != null || !Objects.equals(group.dictionary(), dictionaries.find(input));
    }

    /**
     * Notes which inputs get an output to themselves under their own dictionary, and returns those that would only be
     * duplicated. A segment stays standalone until other records get its dictionary.
     */
    List<Segment> markStandalone(RoundEncoding round) {
        List<Segment> unchanged = new ArrayList<>();
        for (RoundEncoding.Group group : round.groups()) {
            Segment first = group.inputs().iterator().next();
            if (group.inputs().stream().anyMatch(input -> recodes(group, input))) {
                standalone.removeIf(segment -> Objects.equals(group.dictionary(), dictionaries.find(segment)));
            } else if (group.inputs().size() == 1
                    && first.isCompressed()
                    && standalone.add(first)
                    && first.deadBytes() + first.tombstoneBytes() == 0) {
                unchanged.add(first);
            }
        }
        return unchanged;
    }

    /** A dictionary may no longer pay off once most of its segment is garbage. */
    boolean isStandalone(Segment segment) {
        return standalone.contains(segment) && segment.deadBytes() <= segment.liveBytes();
    }
}
