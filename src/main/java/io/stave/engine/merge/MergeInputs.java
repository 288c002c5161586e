package io.stave.engine.merge;

import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.engine.disk.DiskPressure;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Reclaimer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Feeds the current segment statistics to {@link MergePicker} and {@link ManualMergePicker}, and splits their plans
 * into rounds.
 */
public final class MergeInputs {

    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final DiskSpace space;
    private final Reclaimer reclaimer;
    private final ChangeRetention retention;

    public MergeInputs(
            LiveSegments segments,
            SegmentSizing sizing,
            DiskSpace space,
            Reclaimer reclaimer,
            ChangeRetention retention) {
        this.segments = segments;
        this.sizing = sizing;
        this.space = space;
        this.reclaimer = reclaimer;
        this.retention = retention;
    }

    /** Plans a manual merge of the chosen segments, or of all if {@code chosen} is null. */
    MergePlan planManual(@Nullable Collection<Long> chosen) {
        return ManualMergePicker.plan(candidates(id -> null), chosen);
    }

    /**
     * Plans a background round.
     *
     * @param threads the number of threads that may work on it
     * @param refused returns why a segment is currently excluded, or null
     */
    MergePlan forBackground(MergePolicy policy, int threads, LongFunction<@Nullable String> refused)
            throws IOException {
        return MergePicker.next(
                candidates(refused),
                new MergePicker.Parameters(
                        policy, sizing.minGarbage(), sizing.now(), threads, space.roomForCopies(), pressure()));
    }

    /**
     * Returns the disk pressure, provided that a merge can relieve it. It cannot while the inputs of earlier rounds are
     * still in use: its output would take space, and theirs has not been freed yet.
     */
    DiskPressure pressure() throws IOException {
        return segments.all().size() == segments.list().size() ? space.pressure() : DiskPressure.NONE;
    }

    private List<ManualMergePicker.Candidate> candidates(LongFunction<@Nullable String> refused) {
        long keepBehind = retainAfter();
        List<ManualMergePicker.Candidate> candidates = new ArrayList<>();
        for (Segment segment : segments.list()) {
            // Some tombstones may be older, but they are kept until the segment's newest record is old enough too.
            boolean kept = segment.maxSequence() > keepBehind;
            candidates.add(new ManualMergePicker.Candidate(
                    segment.stats(),
                    segment.tombstonesEvaluated(),
                    segment.tombstonesDue() && !kept,
                    kept,
                    refused.apply(segment.id())));
        }
        return candidates;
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
            return pressure() != DiskPressure.NONE;
        } catch (IOException e) {
            return false; // unknown; the operation that needs the space will find out
        }
    }

    /** Returns a new list of the plan's inputs that still exist and are sealed, oldest first. */
    List<Segment> of(MergePlan plan) {
        Set<Long> ids = plan.inputs().stream().map(SegmentStats::id).collect(Collectors.toSet());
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
        long budget = space.roomForCopies() / 2;
        if (MergeSpace.maxBytesToCopy(inputs.get(0)) > budget) {
            // Wait for the inputs of earlier rounds to be deleted, then take the cheapest first.
            reclaimer.await();
            budget = space.roomForCopies() / 2;
            inputs.sort(Comparator.comparingLong(MergeSpace::maxBytesToCopy));
        }
        List<Segment> round = new ArrayList<>();
        long bytes = 0;
        for (Segment input : inputs) {
            bytes += MergeSpace.maxBytesToCopy(input);
            if (!round.isEmpty() && bytes > budget) {
                break;
            }
            round.add(input);
        }
        return round;
    }
}
