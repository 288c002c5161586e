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
 * Passes the present figures of the segments to {@link MergePicker} and {@link ManualMergePicker}, and turns their
 * plans into segments, round by round.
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

    /** Plans a merge of these segments, or of all. */
    MergePlan planByHand(@Nullable Collection<Long> chosen) {
        return ManualMergePicker.plan(candidates(id -> null), chosen);
    }

    /**
     * Plans a round of the background.
     *
     * @param threads how many may work on it
     * @param refused why a segment is left out for a while, or null
     */
    MergePlan forBackground(MergePolicy policy, int threads, LongFunction<@Nullable String> refused)
            throws IOException {
        return MergePicker.next(
                candidates(refused),
                new MergePicker.Terms(policy, sizing.few(), sizing.now(), threads, space.roomForCopies(), pressure()));
    }

    /**
     * Returns what the disk has too little space for, if a merge can help. While files of earlier inputs are still in
     * use it cannot: its copies take space, and theirs is not free yet.
     */
    DiskPressure pressure() throws IOException {
        return segments.all().size() == segments.list().size() ? space.pressure() : DiskPressure.NONE;
    }

    private List<ManualMergePicker.Candidate> candidates(LongFunction<@Nullable String> refused) {
        long keepBehind = keepBehind();
        List<ManualMergePicker.Candidate> candidates = new ArrayList<>();
        for (Segment segment : segments.list()) {
            // A few of them may be older. They go when the newest record of the segment is old enough too.
            boolean kept = segment.maxSequence() > keepBehind;
            candidates.add(new ManualMergePicker.Candidate(
                    segment.stats(),
                    segment.tombstonesJudged(),
                    segment.tombstonesDue() && !kept,
                    kept,
                    refused.apply(segment.id())));
        }
        return candidates;
    }

    /**
     * Returns the sequence behind which deletes are kept now for those who follow the store. While the disk is nearly
     * full, none are.
     */
    long keepBehind() {
        long newest =
                segments.list().stream().mapToLong(Segment::maxSequence).max().orElse(0);
        long behind = retention.keepBehind(newest);
        return behind < newest && diskIsShort() ? Long.MAX_VALUE : behind;
    }

    private boolean diskIsShort() {
        try {
            return pressure() != DiskPressure.NONE;
        } catch (IOException e) {
            return false; // nobody knows, and whoever needs the space finds out
        }
    }

    /** Returns the inputs of a plan that are still there and sealed, the oldest first, in a new list. */
    List<Segment> of(MergePlan plan) {
        Set<Long> ids = plan.inputs().stream().map(SegmentStats::id).collect(Collectors.toSet());
        return segments.list().stream()
                .filter(segment -> ids.contains(segment.id()) && segment.state() == Segment.State.SEALED)
                .sorted(Comparator.comparingLong(Segment::minSequence))
                .collect(Collectors.toCollection(ArrayList::new));
    }

    /**
     * Returns the oldest inputs whose live bytes fit into half of the free space, at least one. If space is short,
     * those with the fewest live bytes come first.
     */
    List<Segment> nextRound(List<Segment> inputs) throws IOException {
        long budget = space.roomForCopies() / 2;
        if (MergeSpace.mostToCopy(inputs.get(0)) > budget) {
            // Waits until the inputs of earlier rounds are deleted. If that is not enough, the cheapest come first.
            reclaimer.await();
            budget = space.roomForCopies() / 2;
            inputs.sort(Comparator.comparingLong(MergeSpace::mostToCopy));
        }
        List<Segment> round = new ArrayList<>();
        long bytes = 0;
        for (Segment input : inputs) {
            bytes += MergeSpace.mostToCopy(input);
            if (!round.isEmpty() && bytes > budget) {
                break;
            }
            round.add(input);
        }
        return round;
    }
}
