package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.MergePlan;
import io.stave.MergePlan.Exclusion;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.engine.disk.GarbageMarks;
import io.stave.engine.format.segment.SegmentHeader;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Selects the inputs of merges from the segment statistics. A segment's <i>gain</i> is the space that merging it would
 * reclaim: its garbage, and its tombstones if they can probably be dropped. The merge decides on each tombstone (I6).
 *
 * <p>A manual merge takes every segment with a gain. A background round takes about one segment's worth of copies from
 * those that the policy wants merged, in the order of RAMCloud's score: gain × age ÷ bytes to copy. Age favors cold
 * segments, whose copies stay live, while a young segment that is dying fast is left to die further.
 *
 * <p>Merging terminates because each round either shrinks the store or finds that its tombstones must stay, after which
 * they are ignored for a while.
 */
public final class MergePicker {

    static final String DAMAGED = "damaged: merged on its own, once its corrupt records are dead";

    /** A round must reclaim 1/N of a new segment's length to justify its fsyncs. */
    private static final int MIN_GAIN_DIVISOR = 16;

    /** The same limit when the disk is nearly full. */
    private static final int MIN_URGENT_GAIN_DIVISOR = 64;

    /** A round ends at a gain of this many segments, because the controller counts space that is not free yet. */
    private static final int MAX_GAIN_SEGMENTS = 2;

    /** Tombstones count, and a segment is worth copying, from 1/N of the policy's dead ratio. */
    private static final int MIN_RATIO_DIVISOR = 4;

    private static final long SMALL = 256 << 10;
    private static final int SMALL_DIVISOR = 64;

    /**
     * Above this many segments, any below a quarter of the target length counts as small. A backup every minute seals a
     * segment each time, and the OS limits a process to some tens of thousands of mappings.
     */
    private static final int MANY_SEGMENTS = 1_000;

    /** What is known about the tombstones of a segment. */
    enum Tombstones {
        /** Never evaluated, or enough older garbage has been reclaimed since. */
        DUE,
        /** A merge kept them, and some older garbage has been reclaimed since. */
        UNCERTAIN,
        /** A merge kept them, and nothing older has changed since. */
        NEEDED,
        /** Retained for the change feed. */
        RETAINED
    }

    /**
     * A segment as the picker sees it.
     *
     * @param standalone whether its dictionary keeps it from being combined with other small segments
     * @param refused why it cannot be merged now, or null
     */
    record Candidate(
            SegmentStats stats,
            Tombstones tombstones,
            boolean standalone,
            @Nullable String refused) {
        long id() {
            return stats.id();
        }

        long dead() {
            return stats.deadBytes();
        }
    }

    /**
     * The parameters of a background round.
     *
     * @param minGarbage the minimum garbage worth merging, in bytes
     * @param length the target length of a new segment, in bytes
     * @param room the bytes available for output
     */
    record Parameters(MergePolicy policy, long minGarbage, long length, long room, Level pressure) {}

    /**
     * A segment that may be merged.
     *
     * @param age the number of such segments that are at least as new. Unlike a time, it survives restarts, and it
     *     cannot grow until it outweighs any difference in garbage
     */
    private record Input(Candidate candidate, long gain, int age) {
        long length() {
            return candidate.stats.length();
        }

        double ratio() {
            return (double) gain / length();
        }

        long bytesToCopy() {
            return length() - gain - SegmentHeader.LENGTH;
        }

        /** An upper bound: tombstones may have to stay, and expired records may become tombstones. */
        long maxBytesToCopy() {
            return length() - candidate.dead() + candidate.stats.expiredBytes() - SegmentHeader.LENGTH;
        }

        double score() {
            return (double) gain * age / Math.max(1, bytesToCopy());
        }
    }

    /** The segments that may be merged, oldest first. */
    private final List<Candidate> eligible = new ArrayList<>();

    private final List<Exclusion> excluded = new ArrayList<>();

    private MergePicker(List<Candidate> segments, Function<Candidate, @Nullable String> refusal) {
        for (Candidate candidate : segments) {
            String reason = refusal.apply(candidate);
            if (reason != null) {
                exclude(candidate, reason);
            } else if (candidate.stats.damaged()) {
                exclude(candidate, DAMAGED);
            } else {
                eligible.add(candidate);
            }
        }
    }

    /**
     * Plans a manual merge of a store that has not been merged since it was opened.
     *
     * @param retainAfter the sequence after which deletes are retained for the change feed
     */
    public static MergePlan manual(List<SegmentStats> segments, long retainAfter) {
        List<Candidate> candidates = segments.stream()
                .map(stats -> new Candidate(
                        stats, stats.maxVersion() > retainAfter ? Tombstones.RETAINED : Tombstones.DUE, false, null))
                .toList();
        return manual(candidates, null, Set.of());
    }

    /**
     * Plans a manual merge of the chosen segments, or of all if {@code chosen} is null.
     *
     * @param toConvert the segments to select even without a gain
     * @throws IllegalArgumentException if a chosen segment does not exist
     */
    static MergePlan manual(List<Candidate> segments, @Nullable Collection<Long> chosen, Set<Long> toConvert) {
        Set<Long> missing = new HashSet<>(chosen == null ? Set.of() : chosen);
        segments.forEach(candidate -> missing.remove(candidate.id()));
        if (!missing.isEmpty()) {
            throw new IllegalArgumentException("no such segments: " + missing);
        }
        MergePicker picker = new MergePicker(
                segments, one -> chosen == null || chosen.contains(one.id()) ? one.refused : "not chosen");
        Set<Long> eligible = picker.eligible.stream().map(Candidate::id).collect(Collectors.toSet());
        List<Input> inputs = picker.inputs(candidate -> dropsTombstones(candidate, segments, eligible));
        List<Input> selected = inputs.stream()
                .filter(input -> input.gain > 0 || toConvert.contains(input.candidate.id()))
                .toList();
        return picker.plan(inputs, selected, 0);
    }

    /**
     * Whether a manual merge can probably drop a segment's tombstones. It can if every segment with older records is
     * either merged too or free of garbage, because a tombstone never shadows a live record.
     */
    private static boolean dropsTombstones(Candidate candidate, List<Candidate> segments, Set<Long> merged) {
        if (candidate.tombstones == Tombstones.RETAINED || candidate.stats.tombstoneBytes() == 0) {
            return false;
        }
        List<Long> shadowed = segments.stream()
                .filter(other -> other.id() != candidate.id() && other.dead() > 0)
                .filter(other -> other.stats.minVersion() < candidate.stats.maxVersion())
                .map(Candidate::id)
                .toList();
        return merged.containsAll(shadowed) && (candidate.tombstones != Tombstones.NEEDED || !shadowed.isEmpty());
    }

    /**
     * Plans the next background round, which is empty if nothing is worth merging. Segments are ordered by id. The
     * garbage of those that are {@code waiting} does not count.
     */
    static MergePlan background(List<Candidate> segments, Parameters limits, Set<Long> waiting) {
        MergePicker picker = new MergePicker(
                segments, one -> one.stats.state() == SegmentStats.State.SEALED ? one.refused : "not sealed yet");
        long total = 0;
        long due = 0;
        for (Candidate candidate : picker.eligible) {
            total += candidate.stats.length();
            due += candidate.tombstones == Tombstones.DUE ? candidate.stats.tombstoneBytes() : 0;
        }
        boolean tombstonesCount =
                limits.pressure == Level.EXHAUSTED || due * MIN_RATIO_DIVISOR > total * limits.policy.deadRatio();
        List<Input> inputs = picker.inputs(candidate -> tombstonesCount && candidate.tombstones == Tombstones.DUE);
        List<Input> ready = inputs.stream()
                .filter(input -> !waiting.contains(input.candidate.id()))
                .toList();
        List<Input> round = forGarbage(wanted(ready, total, limits), limits);
        round = round.isEmpty() ? small(inputs, limits) : round;
        return picker.plan(inputs, round, Math.max(0, round.size() - 1L) * SegmentHeader.LENGTH);
    }

    private List<Input> inputs(Predicate<Candidate> countTombstones) {
        List<Input> inputs = new ArrayList<>();
        for (Candidate candidate : eligible) {
            long tombstones = countTombstones.test(candidate) ? candidate.stats.tombstoneBytes() : 0;
            inputs.add(new Input(candidate, candidate.dead() + tombstones, eligible.size() - inputs.size()));
        }
        return inputs;
    }

    /** Returns the segments that a threshold of the policy, or the lack of disk space, makes worth merging. */
    private static List<Input> wanted(List<Input> inputs, long total, Parameters limits) {
        MergePolicy policy = limits.policy;
        long gain = gain(inputs);
        double worthCopying = policy.deadRatio() / MIN_RATIO_DIVISOR;
        double overThreshold = gain >= GarbageMarks.low(policy, total - gain, limits.minGarbage)
                ? Math.min(worthCopying, (double) gain / total)
                : Double.MAX_VALUE;
        double minRatio = switch (limits.pressure) {
            case AMPLE -> overThreshold;
            case LOW -> Math.min(overThreshold, worthCopying);
            case EXHAUSTED -> 0;
        };
        long minGain = switch (limits.pressure) {
            case AMPLE -> limits.length / MIN_GAIN_DIVISOR;
            case LOW -> limits.length / MIN_URGENT_GAIN_DIVISOR;
            case EXHAUSTED -> 1;
        };
        List<Input> wanted = inputs.stream()
                .filter(input -> input.gain > 0)
                .filter(input -> input.ratio() >= Math.min(minRatio, policy.segmentDeadRatio())
                        || input.gain >= policy.segmentDeadBytes())
                .toList();
        return gain(wanted) >= minGain ? wanted : List.of();
    }

    private static long gain(List<Input> inputs) {
        return inputs.stream().mapToLong(Input::gain).sum();
    }

    private static List<Input> forGarbage(List<Input> wanted, Parameters limits) {
        List<Input> sorted = new ArrayList<>(wanted);
        // On a full disk, the space that a round frees now matters more than the copies that it saves later.
        sorted.sort(Comparator.<Input>comparingDouble(limits.pressure == Level.AMPLE ? Input::score : Input::ratio)
                .reversed());
        if (!sorted.isEmpty() && sorted.get(0).maxBytesToCopy() > limits.room / 2) {
            sorted.sort(Comparator.comparingLong(Input::maxBytesToCopy));
        }
        return fill(sorted, limits);
    }

    private static List<Input> small(List<Input> inputs, Parameters limits) {
        long quarter = limits.length / 4;
        long limit = inputs.size() > MANY_SEGMENTS
                ? quarter
                : Math.min(quarter, Math.max(SMALL, limits.length / SMALL_DIVISOR));
        List<Input> small = inputs.stream()
                .filter(input -> input.length() < limit && !input.candidate.standalone)
                .sorted(Comparator.comparingLong(Input::length))
                .toList();
        List<Input> round = small.size() < limits.policy.smallSegments() ? List.of() : fill(small, limits);
        return round.size() > 1 ? round : List.of();
    }

    /**
     * Returns the first inputs whose copies fit into one segment and half of the room. One alone may take all of it.
     */
    private static List<Input> fill(List<Input> sorted, Parameters limits) {
        long maxGain = Math.max(MAX_GAIN_SEGMENTS * limits.length, limits.minGarbage);
        List<Input> round = new ArrayList<>();
        long gain = 0;
        long bytes = 0;
        long maxBytes = 0;
        for (Input input : sorted) {
            bytes += input.bytesToCopy();
            maxBytes += input.maxBytesToCopy();
            boolean fits = round.isEmpty()
                    ? maxBytes <= limits.room
                    : bytes <= limits.length && maxBytes <= limits.room / 2 && (gain < maxGain || maxBytes == 0);
            if (!fits) {
                break;
            }
            round.add(input);
            gain += input.gain;
        }
        return round;
    }

    private MergePlan plan(List<Input> inputs, List<Input> selected, long savedHeaders) {
        // By id, because comparing records leaks the class loader on Java 17.
        Set<Long> chosen = selected.stream().map(input -> input.candidate.id()).collect(Collectors.toSet());
        for (Input input : inputs) {
            if (!chosen.contains(input.candidate.id())) {
                exclude(input.candidate, reason(input, !selected.isEmpty()));
            }
        }
        return new MergePlan(
                selected.stream().map(input -> input.candidate.stats).toList(),
                selected.stream()
                        .mapToLong(input -> input.length() - input.gain)
                        .sum(),
                gain(selected) + savedHeaders,
                excluded);
    }

    private static String reason(Input input, boolean othersSelected) {
        if (input.gain == 0) {
            return "nothing to reclaim";
        }
        String share = Math.round(1000 * input.ratio()) / 10.0 + "% to reclaim";
        return share + (othersSelected ? ", others come first" : ", which is below every limit of the policy");
    }

    private void exclude(Candidate candidate, String reason) {
        excluded.add(new Exclusion(candidate.id(), candidate.stats.fileName(), reason));
    }
}
