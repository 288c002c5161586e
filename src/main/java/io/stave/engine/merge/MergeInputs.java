package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.log.WriteContext;
import io.stave.engine.merge.MergePicker.Candidate;
import io.stave.engine.merge.MergePicker.Tombstones;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Feeds the current segment statistics to {@link MergePicker}, and splits manual merges into rounds. */
public final class MergeInputs {

    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final DiskSpace space;
    private final Reclaimer reclaimer;
    private final ChangeRetention retention;
    private final CompressionPolicy compression;

    public MergeInputs(
            LiveSegments segments,
            SegmentSizing sizing,
            DiskSpace space,
            Reclaimer reclaimer,
            ChangeRetention retention,
            CompressionPolicy compression) {
        this.segments = segments;
        this.sizing = sizing;
        this.space = space;
        this.reclaimer = reclaimer;
        this.retention = retention;
        this.compression = compression;
    }

    /** Plans a manual merge of the chosen segments, or of all if {@code chosen} is null. */
    MergePlan planManual(@Nullable Collection<Long> chosen) {
        boolean compress = compression.compresses();
        List<Candidate> candidates = candidates(id -> null);
        List<Segment> withGain = of(MergePicker.manual(candidates, chosen, Set.of()));
        MergePlan plan = MergePicker.manual(candidates, chosen, compression.toRewrite(withGain));
        long growth = compress
                ? 0
                : of(plan).stream()
                        .mapToLong(input -> input.compression().savedBytes())
                        .sum();
        return new MergePlan(plan.inputs(), plan.liveBytes() + growth, plan.reclaimableBytes(), plan.excluded());
    }

    /**
     * Plans a background round that reclaims garbage or combines small segments.
     *
     * @param refused returns why a segment is currently excluded, or null
     */
    MergePlan forGarbage(MergePolicy policy, LongFunction<@Nullable String> refused) throws IOException {
        return MergePicker.background(
                candidates(refused),
                new MergePicker.Parameters(
                        policy, sizing.minGarbage(), sizing.now(), space.roomForCopies(), pressure()));
    }

    /** Plans a background round that compresses or decompresses about one segment, within half of the free space. */
    MergePlan forConversion(LongFunction<@Nullable String> refused) throws IOException {
        boolean compress = compression.compresses();
        List<Segment> waiting = unconverted(compress)
                .filter(segment -> refused.apply(segment.id()) == null)
                .toList();
        List<Segment> round = List.of();
        if (!waiting.isEmpty() && !lacksZstd() && (compress || pressure() == Level.AMPLE)) {
            long room = compress ? space.roomForCopies() / 2 : roomToDecompress();
            ToLongFunction<Segment> cost = input -> CompressionPolicy.bytesToCopy(input, compress);
            waiting = waiting.stream()
                    .filter(one -> cost.applyAsLong(one) <= room)
                    .toList();
            round = firstWithin(waiting, cost, Math.min(room, sizing.now()));
        }
        return new MergePlan(
                round.stream().map(Segment::stats).toList(),
                round.stream().mapToLong(MergeSpace::maxBytesToCopy).sum(),
                round.stream().mapToLong(Segment::deadBytes).sum(),
                List.of());
    }

    private Stream<Segment> unconverted(boolean compress) {
        return segments.list().stream()
                .filter(segment -> segment.state() == Segment.State.SEALED && !segment.damaged())
                .filter(segment -> CompressionPolicy.needsConversion(segment, compress));
    }

    /** Returns why conversion is stalled, or null if it is not. Valid only if there is no round to run. */
    @Nullable
    NoSpaceException conversionStall() {
        boolean compress = compression.compresses();
        if (compress && !ZstdLibrary.deferred()) {
            return null;
        }
        String reason = ZstdLibrary.deferred() ? "no room to unpack zstd-jni" : "no room to decompress it";
        return unconverted(compress)
                .findFirst()
                .map(segment -> new NoSpaceException(segment.name(), reason))
                .orElse(null);
    }

    /** Whether merges must copy verbatim because zstd-jni is not loaded. Retries the load unless space is low. */
    boolean lacksZstd() throws IOException {
        return ZstdLibrary.deferred()
                && (compression.compresses() || CompressionPolicy.anyCompressed(segments.list()))
                && (space.pressure() != Level.AMPLE || !ZstdLibrary.retry());
    }

    private long roomToDecompress() throws IOException {
        return Math.min(space.roomForCopies(), space.room().spareBytes()) / 2;
    }

    CompressionPolicy compression() {
        return compression;
    }

    /**
     * Returns the encoding for a round; see {@link CompressionPolicy#compressed}. A background round that has no room
     * to decompress its inputs, or no memory for training, copies them verbatim, so that it can still reclaim garbage.
     */
    RoundEncoding encodingFor(
            WriteContext store, List<Segment> round, @Nullable List<Segment> remaining, Runnable ensureOpen)
            throws IOException {
        boolean background = remaining == null;
        if (compression.compresses()) {
            if (ZstdLibrary.deferred()) { // the setting became ready after the caller checked
                return compression.verbatim(round);
            }
            try {
                return compression.compressed(store, round, remaining, ensureOpen);
            } catch (UncheckedIOException e) {
                if (!background) {
                    throw new IOException(e.getMessage(), e);
                }
                return compression.verbatim(round);
            }
        }
        if (background && CompressionPolicy.anyCompressed(round)) {
            long bytes = round.stream()
                    .mapToLong(input -> CompressionPolicy.bytesToCopy(input, false))
                    .sum();
            if (pressure() != Level.AMPLE || bytes > roomToDecompress()) {
                return compression.verbatim(round);
            }
        }
        return compression.uncompressed(round);
    }

    /** Returns a new list of those of these segments that a manual merge still has to rewrite. */
    List<Segment> toRewrite(Collection<Long> ids) {
        return sealed(
                compression.toRewrite(List.of()).stream().filter(ids::contains).collect(Collectors.toSet()));
    }

    /**
     * Returns the disk pressure, provided that a merge can relieve it. It cannot while the inputs of earlier rounds are
     * still in use: its output would take space, and theirs has not been freed yet.
     */
    Level pressure() throws IOException {
        return segments.all().size() == segments.list().size() ? space.pressure() : Level.AMPLE;
    }

    private List<Candidate> candidates(LongFunction<@Nullable String> refused) {
        long retainAfter = retainAfter();
        return segments.list().stream()
                .map(segment -> new Candidate(
                        segment.stats(),
                        tombstones(segment, retainAfter),
                        compression.isStandalone(segment),
                        refused.apply(segment.id())))
                .toList();
    }

    private static Tombstones tombstones(Segment segment, long retainAfter) {
        if (segment.maxSequence() > retainAfter) {
            // Some may be older, but they are kept until the segment's newest record is old enough too.
            return Tombstones.RETAINED;
        }
        if (segment.tombstonesEvaluated()) {
            return Tombstones.NEEDED;
        }
        return segment.tombstonesDue() ? Tombstones.DUE : Tombstones.UNCERTAIN;
    }

    /**
     * Returns the sequence after which deletes are retained for the change feed. None are while the disk is nearly
     * full.
     */
    long retainAfter() {
        long newest =
                segments.list().stream().mapToLong(Segment::maxSequence).max().orElse(0);
        long behind = retention.retainAfter(newest);
        return behind < newest && diskIsLow() ? Long.MAX_VALUE : behind;
    }

    private boolean diskIsLow() {
        try {
            return pressure() != Level.AMPLE;
        } catch (IOException e) {
            return false; // unknown; the operation that needs the space will find out
        }
    }

    /** Returns a new list of the plan's inputs that still exist and are sealed, oldest first. */
    List<Segment> of(MergePlan plan) {
        return sealed(new HashSet<>(plan.segmentIds()));
    }

    private List<Segment> sealed(Set<Long> ids) {
        return segments.list().stream()
                .filter(segment -> ids.contains(segment.id()) && segment.state() == Segment.State.SEALED)
                .sorted(Comparator.comparingLong(Segment::minSequence))
                .collect(Collectors.toCollection(ArrayList::new));
    }

    /**
     * Returns the oldest inputs whose live bytes fit into half of the free space, and at least one. If space is low,
     * those with the fewest live bytes come first.
     */
    List<Segment> nextRound(List<Segment> inputs) throws IOException {
        boolean compress = compression.compresses();
        ToLongFunction<Segment> cost = input -> CompressionPolicy.bytesToCopy(input, compress);
        long budget = space.roomForCopies() / 2;
        if (cost.applyAsLong(inputs.get(0)) > budget) {
            // Wait for the inputs of earlier rounds to be deleted, then take the cheapest first.
            reclaimer.await();
            budget = space.roomForCopies() / 2;
            inputs.sort(Comparator.comparingLong(cost));
        }
        return firstWithin(inputs, cost, budget);
    }

    /** Returns the first inputs whose cost is within the budget, and at least one if there is any. */
    private static List<Segment> firstWithin(List<Segment> inputs, ToLongFunction<Segment> cost, long budget) {
        List<Segment> round = new ArrayList<>();
        long bytes = 0;
        for (Segment input : inputs) {
            bytes += cost.applyAsLong(input);
            if (!round.isEmpty() && bytes > budget) {
                break;
            }
            round.add(input);
        }
        return round;
    }
}
