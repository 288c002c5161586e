package io.stave.engine.merge;

import io.stave.MergePlan;
import io.stave.MergePlan.Exclusion;
import io.stave.SegmentStats;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Selects the inputs of {@code Stave.merge} from the segment statistics. {@link MergePicker} does the same for
 * background merges.
 *
 * <p>A segment is selected if it has garbage, or tombstones that can probably be dropped. They can if every segment
 * with older records is either also an input or free of garbage: such a segment holds only live records, and a
 * tombstone never shadows a live record. The merge itself makes the final decision on each tombstone (I6).
 *
 * <p>A segment is also selected if it has to be compressed or decompressed, or if its dictionary may hold deleted data.
 */
public final class ManualMergePicker {

    static final String DAMAGED = "damaged: left unchanged until it is repaired";
    static final String NOTHING = "nothing to reclaim";

    private ManualMergePicker() {}

    /**
     * A segment as seen by the merge pickers.
     *
     * @param tombstonesEvaluated whether a merge has evaluated and kept its tombstones, and no older segment has been
     *     merged since
     * @param tombstonesDue whether its tombstones were never evaluated, or enough has been reclaimed to re-evaluate
     *     them
     * @param tombstonesKept whether its tombstones are retained for the change feed
     * @param standalone whether its dictionary keeps it from being combined with other small segments
     * @param refused why background merges currently exclude it, or null
     */
    record Candidate(
            SegmentStats stats,
            boolean tombstonesEvaluated,
            boolean tombstonesDue,
            boolean tombstonesKept,
            boolean standalone,
            @Nullable String refused) {

        /** Creates a candidate without tombstone retention. */
        Candidate(SegmentStats stats, boolean tombstonesEvaluated, boolean tombstonesDue, @Nullable String refused) {
            this(stats, tombstonesEvaluated, tombstonesDue, false, false, refused);
        }

        long dead() {
            return stats.deadBytes();
        }
    }

    /** Plans a merge of all segments of a store that has not been merged since it was opened. */
    public static MergePlan plan(List<SegmentStats> segments) {
        return plan(
                segments.stream()
                        .map(stats -> new Candidate(stats, false, true, null))
                        .toList(),
                null);
    }

    /**
     * Plans a merge of the chosen segments, or of all if {@code chosen} is null.
     *
     * @throws IllegalArgumentException if a chosen segment does not exist
     */
    static MergePlan plan(List<Candidate> segments, @Nullable Collection<Long> chosen) {
        return plan(segments, chosen, Set.of());
    }

    /** Like {@link #plan(List, Collection)}, and selects the segments {@code toConvert} even without any gain. */
    static MergePlan plan(List<Candidate> segments, @Nullable Collection<Long> chosen, Set<Long> toConvert) {
        if (chosen != null) {
            checkExist(segments, chosen);
        }
        List<Candidate> eligible = new ArrayList<>();
        List<Exclusion> excluded = new ArrayList<>();
        for (Candidate candidate : segments) {
            String reason = ineligible(candidate.stats, chosen);
            if (reason == null) {
                eligible.add(candidate);
            } else {
                excluded.add(exclusion(candidate, reason));
            }
        }
        List<SegmentStats> inputs = new ArrayList<>();
        long live = 0;
        long reclaimable = 0;
        Set<Long> withDead = new HashSet<>();
        eligible.stream().filter(c -> c.dead() > 0).forEach(c -> withDead.add(c.stats.id()));
        for (Candidate candidate : eligible) {
            long gain = candidate.dead() + droppableTombstones(candidate, segments, withDead);
            if (gain == 0 && !toConvert.contains(candidate.stats.id())) {
                excluded.add(exclusion(candidate, NOTHING));
            } else {
                inputs.add(candidate.stats);
                live += candidate.stats.length() - gain;
                reclaimable += gain;
            }
        }
        return new MergePlan(inputs, live, reclaimable, excluded);
    }

    private static long droppableTombstones(Candidate candidate, List<Candidate> segments, Set<Long> inputs) {
        if (candidate.tombstonesKept) {
            return 0;
        }
        SegmentStats stats = candidate.stats;
        boolean changes = !candidate.tombstonesEvaluated;
        for (Candidate other : segments) {
            boolean older = other.stats.minVersion() < stats.maxVersion() && other.stats.id() != stats.id();
            if (older && other.dead() > 0) {
                if (!inputs.contains(other.stats.id())) {
                    return 0;
                }
                changes = true;
            }
        }
        return changes ? stats.tombstoneBytes() : 0;
    }

    private static @Nullable String ineligible(SegmentStats stats, @Nullable Collection<Long> chosen) {
        if (chosen != null && !chosen.contains(stats.id())) {
            return "not chosen";
        }
        return stats.damaged() ? DAMAGED : null;
    }

    private static void checkExist(List<Candidate> segments, Collection<Long> chosen) {
        Set<Long> missing = new HashSet<>(chosen);
        segments.forEach(candidate -> missing.remove(candidate.stats.id()));
        if (!missing.isEmpty()) {
            throw new IllegalArgumentException("no such segments: " + missing);
        }
    }

    static Exclusion exclusion(Candidate candidate, String reason) {
        return new Exclusion(candidate.stats.id(), candidate.stats.fileName(), reason);
    }
}
