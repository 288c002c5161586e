package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.DiskSpace.MergeRoom;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.merge.MergePicker.Candidate;
import io.stave.engine.merge.MergePicker.Tombstones;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Feeds the current segment statistics to {@link MergePicker}, and splits manual merges into rounds. */
public final class MergeInputs {

    private final LiveSegments segments;
    private final ReadPath reads;
    private final SegmentSizing sizing;
    private final DiskSpace space;
    private final InputDeleter deleter;
    private final ChangeRetention retention;
    private final CompressionPolicy compression;
    private final LinkedInputs linked;

    public MergeInputs(Storage store, InputDeleter deleter, CompressionPolicy compression) {
        this.segments = store.segments;
        this.reads = store.reads;
        this.sizing = store.sizing;
        this.space = store.space;
        this.deleter = deleter;
        this.retention = store.manifestEditor.retention();
        this.compression = compression;
        this.linked = new LinkedInputs(store, compression);
    }

    /** Plans a manual merge of the chosen segments, or of all if {@code chosen} is null. */
    MergePlan planManual(@Nullable Collection<Long> chosen) {
        return planManual(chosen, candidates(retainAfter(), id -> null));
    }

    /** The same, as if the drops had been dealt with. Only a merge of all segments finishes them. */
    MergePlan planManual(@Nullable Collection<Long> chosen, UnfinishedDrops.Forecast drops) {
        Set<Long> homes = chosen == null ? drops.homes() : reads.drops().homes();
        return planManual(chosen, candidates(retainAfter(), orHome(homes, id -> null), drops.garbage()));
    }

    private MergePlan planManual(@Nullable Collection<Long> chosen, List<Candidate> candidates) {
        boolean compress = compression.compresses();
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
     * @param waiting see {@link DyingSegments}
     */
    MergePlan forGarbage(
            MergePolicy policy, MergeRoom room, LongFunction<@Nullable String> refused, Set<Long> waiting) {
        return MergePicker.background(
                candidates(retainAfter(room.pressure()), refused),
                new MergePicker.Parameters(
                        policy, sizing.minGarbage(), sizing.now(), room.forCopies(), room.pressure()),
                waiting);
    }

    /** Plans a background round that compresses or decompresses about one segment, within half of the free space. */
    MergePlan forConversion(MergeRoom room, LongFunction<@Nullable String> refused) throws IOException {
        boolean compress = compression.compresses();
        LongFunction<@Nullable String> unavailable = orHome(reads.drops().homes(), refused);
        List<Segment> waiting = compression
                .unconverted(compress)
                .filter(segment -> unavailable.apply(segment.id()) == null)
                .toList();
        long budget = waiting.isEmpty() ? 0 : compression.roomToConvert(compress, room);
        ToLongFunction<Segment> cost = input -> CompressionPolicy.bytesToCopy(input, compress);
        List<Segment> fitting =
                waiting.stream().filter(one -> cost.applyAsLong(one) <= budget).toList();
        return planOf(firstWithin(fitting, cost, Math.min(budget, sizing.now())));
    }

    /** Plans a background round that splits a long segment, so that puts can use the space reserved for its copy. */
    MergePlan forSplit(MergeRoom room, LongFunction<@Nullable String> refused) {
        LongFunction<@Nullable String> unavailable = orHome(reads.drops().homes(), refused);
        return planOf(space.longSegments().toSplit().stream()
                .filter(segment -> segment.state() == Segment.State.SEALED && unavailable.apply(segment.id()) == null)
                .filter(segment -> segment.liveBytes() <= room.forCopies())
                .limit(1)
                .toList());
    }

    /** Whether a round of a manual merge should be skipped, because it has neither room nor anything to reclaim. */
    boolean isFutile(List<Segment> round) throws IOException {
        Segment first = round.get(0);
        return round.size() == 1
                && space.longSegments().isAllLive(first)
                && first.isCompressed() == compression.compresses()
                && first.liveBytes() > space.mergeRoom().forCopies();
    }

    /** Whether a damaged segment can be the input of a round now. */
    boolean canMend(Segment segment) throws IOException {
        return segments.isUnreplaced(segment)
                && segment.state() == Segment.State.SEALED
                && !reads.drops().homes().contains(segment.id())
                && MergeSpace.maxBytesToCopy(segment) <= space.mergeRoom().forCopies()
                && linked.unaffordable(List.of(segment)).isEmpty();
    }

    private static MergePlan planOf(List<Segment> round) {
        return new MergePlan(
                round.stream().map(Segment::stats).toList(),
                round.stream().mapToLong(MergeSpace::maxBytesToCopy).sum(),
                round.stream().mapToLong(Segment::deadBytes).sum(),
                List.of());
    }

    LinkedInputs linked() {
        return linked;
    }

    CompressionPolicy compression() {
        return compression;
    }

    /** Returns a new list of those of these segments that a manual merge still has to rewrite. */
    List<Segment> toRewrite(Collection<Long> ids) {
        return sealed(
                compression.toRewrite(List.of()).stream().filter(ids::contains).collect(Collectors.toSet()));
    }

    private List<Candidate> candidates(long retainAfter, LongFunction<@Nullable String> refused) {
        return candidates(retainAfter, orHome(reads.drops().homes(), refused), Map.of());
    }

    private List<Candidate> candidates(
            long retainAfter, LongFunction<@Nullable String> unavailable, Map<Integer, Long> garbage) {
        return segments.list().stream()
                .map(segment -> new Candidate(
                        segment.stats(garbage.getOrDefault(segment.handle(), 0L), 0),
                        tombstones(segment, retainAfter),
                        compression.isStandalone(segment),
                        unavailable.apply(segment.id())))
                .toList();
    }

    private static LongFunction<@Nullable String> orHome(Set<Long> homes, LongFunction<@Nullable String> refused) {
        return id -> homes.contains(id) ? "it holds the record of an unfinished drop" : refused.apply(id);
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
        try {
            return retainAfter(space.mergeRoom().pressure());
        } catch (IOException e) {
            return retainAfter(Level.AMPLE); // unknown; the operation that needs the space will find out
        }
    }

    private long retainAfter(Level pressure) {
        long newest =
                segments.list().stream().mapToLong(Segment::maxSequence).max().orElse(0);
        long behind = retention.retainAfter(newest);
        return behind < newest && pressure != Level.AMPLE ? Long.MAX_VALUE : behind;
    }

    /** Returns a new list of the plan's inputs that still exist and are sealed, oldest first. */
    List<Segment> of(MergePlan plan) {
        return sealed(new HashSet<>(plan.segmentIds()));
    }

    /** Returns the segments that had a damage mark when the plan was made. */
    List<Segment> excludedAsDamaged(MergePlan plan) {
        Set<Long> ids = plan.excluded().stream()
                .filter(exclusion -> exclusion.reason().equals(MergePicker.DAMAGED))
                .map(MergePlan.Exclusion::segmentId)
                .collect(Collectors.toSet());
        return segments.list().stream()
                .filter(segment -> ids.contains(segment.id()))
                .toList();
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
     *
     * @throws io.stave.StoreFullException if only hard-linked inputs are left, and there is no room to copy them
     */
    List<Segment> nextRound(List<Segment> inputs) throws IOException {
        List<Segment> unaffordable = linked.unaffordable(inputs);
        if (unaffordable.size() == inputs.size()) {
            deleter.await(); // the inputs of earlier rounds may not be deleted yet
            unaffordable = linked.unaffordable(inputs);
        }
        if (unaffordable.size() == inputs.size()) {
            throw linked.refusal(unaffordable);
        }
        if (unaffordable.isEmpty()) {
            return firstThatFit(inputs);
        }
        List<Segment> others = new ArrayList<>(inputs);
        others.removeAll(unaffordable);
        return firstThatFit(others);
    }

    private List<Segment> firstThatFit(List<Segment> inputs) throws IOException {
        boolean compress = compression.compresses();
        ToLongFunction<Segment> cost = input -> CompressionPolicy.bytesToCopy(input, compress);
        long budget = space.mergeRoom().forCopies() / 2;
        if (cost.applyAsLong(inputs.get(0)) > budget) {
            // Wait for the inputs of earlier rounds to be deleted, then take the cheapest first.
            deleter.await();
            budget = space.mergeRoom().forCopies() / 2;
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
