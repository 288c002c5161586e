package io.stave.engine.merge;

import io.stave.MergePlan;
import io.stave.MergePlan.Exclusion;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.engine.disk.DiskPressure;
import io.stave.engine.disk.GarbageThreshold;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.merge.ManualMergePicker.Candidate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Selects the inputs of the next background merge round, based only on the policy and the segment statistics.
 *
 * <p>A segment's <i>gain</i> is the space that merging it would reclaim: its garbage, and its tombstones once all those
 * that may be droppable together exceed a quarter of the policy's dead ratio. A sealed segment qualifies if:
 *
 * <ul>
 *   <li>the store has reached a policy threshold and the segment has at least the average ratio of garbage;
 *   <li>the segment has reached a per-segment threshold;
 *   <li>puts are about to be rejected and it has a quarter of the dead ratio; or
 *   <li>deletes are about to be rejected and it has any gain.
 * </ul>
 *
 * <p>Segments are taken in order of gain ratio while the output fits into one new segment per thread. A round therefore
 * never copies more per reclaimed byte than the average segment would require. Merging terminates because each round
 * either shrinks the store or finds that its tombstones must stay, after which they are ignored for a while. Small
 * segments are merged into one only if no segment qualifies.
 */
final class MergePicker {

    /** A round must reclaim 1/N of a new segment's length to justify its fsyncs. */
    private static final int MIN_GAIN_DIVISOR = 16;

    /** The same limit when the disk is nearly full. */
    private static final int MIN_URGENT_GAIN_DIVISOR = 64;

    /** Tombstones, and segments on a full disk, qualify at 1/N of the dead ratio. */
    private static final int QUARTER = 4;

    private static final long SMALL = 256 << 10;
    private static final int SMALL_SHARE = 64;

    /**
     * Above this many segments, any below a quarter of the target length counts as small. A backup every minute seals a
     * segment each time, and the OS limits a process to some tens of thousands of mappings.
     */
    private static final int MANY_SEGMENTS = 1_000;

    private final Parameters terms;
    private final List<Exclusion> excluded = new ArrayList<>();
    private final List<Input> inputs = new ArrayList<>();
    private long total;

    /**
     * The parameters of the selection, other than the segments.
     *
     * @param minGarbage the minimum garbage worth merging, in bytes
     * @param length the target length of a new segment, in bytes
     * @param threads the number of outputs that a round may write in parallel
     * @param room the bytes available for output
     * @param pressure the current disk pressure
     */
    record Parameters(
            MergePolicy policy, long minGarbage, long length, int threads, long room, DiskPressure pressure) {}

    /** A mergeable segment and the bytes that merging it would reclaim. */
    private record Input(SegmentStats stats, long gain, boolean standalone) {
        double share() {
            return (double) gain / stats.length();
        }

        long copied() {
            return stats.length() - gain;
        }

        /**
         * An upper bound on the bytes to copy: tombstones may have to stay, and expired records may become tombstones.
         */
        long maxBytes() {
            return stats.length() - stats.deadBytes() + stats.expiredBytes() - SegmentHeader.LENGTH;
        }
    }

    private MergePicker(Parameters terms) {
        this.terms = terms;
    }

    /** Returns the next round and the reasons for excluding the other segments. Empty if nothing is worth merging. */
    static MergePlan next(List<Candidate> segments, Parameters terms) {
        return new MergePicker(terms).choose(segments);
    }

    private MergePlan choose(List<Candidate> segments) {
        addAll(segments);
        List<Input> round = round(wanted());
        if (round.isEmpty()) {
            round = small();
        }
        List<SegmentStats> chosen = round.stream().map(Input::stats).toList();
        long copied = 0;
        long gain = (round.size() - 1L) * SegmentHeader.LENGTH;
        for (Input input : round) {
            copied += input.copied();
            gain += input.gain;
        }
        Set<Long> ids = chosen.stream().map(SegmentStats::id).collect(Collectors.toSet());
        for (Input input : inputs) {
            if (!ids.contains(input.stats.id())) {
                excluded.add(new Exclusion(input.stats.id(), input.stats.fileName(), reason(input, !round.isEmpty())));
            }
        }
        return new MergePlan(chosen, copied, Math.max(0, gain), excluded);
    }

    private void addAll(List<Candidate> segments) {
        List<Candidate> eligible = new ArrayList<>();
        long due = 0;
        for (Candidate candidate : segments) {
            String reason = ineligible(candidate);
            if (reason != null) {
                excluded.add(ManualMergePicker.exclusion(candidate, reason));
                continue;
            }
            eligible.add(candidate);
            total += candidate.stats().length();
            due += candidate.tombstonesDue() ? candidate.stats().tombstoneBytes() : 0;
        }
        boolean tombstones = due * QUARTER > total * terms.policy.deadRatio();
        for (Candidate candidate : eligible) {
            SegmentStats stats = candidate.stats();
            boolean count = tombstones && candidate.tombstonesDue();
            inputs.add(
                    new Input(stats, stats.deadBytes() + (count ? stats.tombstoneBytes() : 0), candidate.standalone()));
        }
    }

    private static @Nullable String ineligible(Candidate candidate) {
        if (candidate.stats().damaged()) {
            return ManualMergePicker.DAMAGED;
        }
        return candidate.stats().state() == SegmentStats.State.SEALED ? candidate.refused() : "not sealed yet";
    }

    private List<Input> wanted() {
        MergePolicy policy = terms.policy;
        long gain = inputs.stream().mapToLong(Input::gain).sum();
        double average = (double) gain / total;
        double minShare = Double.MAX_VALUE;
        if (gain > 0 && gain >= threshold()) {
            minShare = average;
        }
        if (terms.pressure != DiskPressure.NONE) {
            minShare = terms.pressure == DiskPressure.OF_DELETES ? 0 : Math.min(minShare, policy.deadRatio() / QUARTER);
        }
        List<Input> wanted = new ArrayList<>();
        long worth = 0;
        for (Input input : inputs) {
            boolean alone = input.share() >= policy.segmentDeadRatio() || input.gain >= policy.segmentDeadBytes();
            if (input.gain > 0 && (alone || input.share() >= minShare)) {
                wanted.add(input);
                worth += input.gain;
            }
        }
        return worth >= minGain() ? wanted : List.of();
    }

    private long threshold() {
        return GarbageThreshold.forMerging(terms.policy, total, terms.minGarbage);
    }

    private long minGain() {
        return switch (terms.pressure) {
            case NONE -> terms.length / MIN_GAIN_DIVISOR;
            case OF_PUTS -> terms.length / MIN_URGENT_GAIN_DIVISOR;
            case OF_DELETES -> 1;
        };
    }

    /** Returns as many inputs as one round may copy, by descending gain ratio, or by ascending size if space is low. */
    private List<Input> round(List<Input> wanted) {
        Comparator<Input> order = Comparator.comparingDouble(Input::share).reversed();
        List<Input> sorted = new ArrayList<>(wanted);
        sorted.sort(order.thenComparingLong(input -> input.stats.id()));
        if (!sorted.isEmpty() && sorted.get(0).maxBytes() > terms.room / 2) {
            sorted.sort(Comparator.comparingLong(Input::maxBytes));
        }
        return fill(sorted);
    }

    private List<Input> fill(List<Input> sorted) {
        List<Input> round = new ArrayList<>();
        long copied = 0;
        long maxBytes = 0;
        for (Input input : sorted) {
            copied += input.copied() - SegmentHeader.LENGTH;
            maxBytes += input.maxBytes();
            boolean fits = round.isEmpty()
                    ? maxBytes <= terms.room
                    : copied <= terms.length * terms.threads && maxBytes <= terms.room / 2;
            if (fits) {
                round.add(input);
            } else {
                copied -= input.copied() - SegmentHeader.LENGTH;
                maxBytes -= input.maxBytes();
            }
        }
        return round;
    }

    private List<Input> small() {
        long quarter = terms.length / QUARTER;
        long limit = inputs.size() > MANY_SEGMENTS
                ? quarter
                : Math.min(quarter, Math.max(SMALL, terms.length / SMALL_SHARE));
        List<Input> small = inputs.stream()
                .filter(input -> input.stats.length() < limit && !input.standalone)
                .sorted(Comparator.comparingLong(input -> input.stats.length()))
                .toList();
        if (small.size() < terms.policy.smallSegments()) {
            return List.of();
        }
        List<Input> round = fill(small);
        return round.size() > 1 ? round : List.of();
    }

    private String reason(Input input, boolean others) {
        if (input.gain == 0) {
            return ManualMergePicker.NOTHING;
        }
        String share = Math.round(1000 * input.share()) / 10.0 + "% to reclaim";
        return share + (others ? ", others come first" : ", which is below every limit of the policy");
    }
}
