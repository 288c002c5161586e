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
 * Chooses what the background merges next, by the policy: the inputs of one round, or nothing. It only looks at
 * figures.
 *
 * <p>The gain of a segment is its garbage. Its tombstones count too, once those of all segments that are due to be
 * judged pass a quarter of the dead ratio. A sealed segment is wanted
 *
 * <ul>
 *   <li>if all segments together have reached a limit of the policy, and it has at least the average share of garbage;
 *   <li>if it has reached a limit by itself;
 *   <li>if puts are about to be refused, and it has a quarter of the dead ratio;
 *   <li>if deletes are about to be refused, and it has any gain.
 * </ul>
 *
 * The segment with the largest share to gain comes first. Others follow as long as what is copied fits into one new
 * segment, or into one for each thread. So a round never copies more for each byte gained than the average segment
 * would need, and rounds come to an end: each makes the store shorter, or finds that tombstones must stay, which are
 * then not due for a while. Only if no segment is wanted, many small ones are merged into one.
 */
final class MergePicker {

    /** A round must gain this part of a new segment's length, for the sake of its forces. */
    private static final int LEAST_GAIN = 16;

    /** The same when the disk is nearly full. */
    private static final int LEAST_URGENT_GAIN = 64;

    /** The part of the dead ratio from which tombstones, and segments on a full disk, count. */
    private static final int QUARTER = 4;

    private static final long SMALL = 256 << 10;
    private static final int SMALL_SHARE = 64;

    /**
     * With more segments than this, all below a quarter of the usual length count as small. A backup each minute ends
     * one each time, and the system allows a process some ten thousand mappings.
     */
    private static final int MANY = 1_000;

    private final Terms terms;
    private final List<Exclusion> excluded = new ArrayList<>();
    private final List<Input> inputs = new ArrayList<>();
    private long total;

    /**
     * What the choice depends on beside the segments.
     *
     * @param few garbage up to so many bytes is not worth a merge
     * @param length the usual length of a new segment, in bytes
     * @param threads how many such segments a round may copy into at the same time
     * @param room the bytes that may be copied
     * @param pressure what the disk has too little space for
     */
    record Terms(MergePolicy policy, long few, long length, int threads, long room, DiskPressure pressure) {}

    /** A segment that can be merged, and the bytes that this would gain. */
    private record Input(SegmentStats stats, long gain) {
        double share() {
            return (double) gain / stats.length();
        }

        long copied() {
            return stats.length() - gain;
        }

        /**
         * The most bytes that may have to be copied: tombstones may have to stay, and expired records may leave one.
         */
        long most() {
            return stats.length() - stats.deadBytes() + stats.expiredBytes() - SegmentHeader.LENGTH;
        }
    }

    private MergePicker(Terms terms) {
        this.terms = terms;
    }

    /** Returns what to merge now, and why the other segments are left out; empty if nothing is worth a round. */
    static MergePlan next(List<Candidate> segments, Terms terms) {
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
            inputs.add(new Input(stats, stats.deadBytes() + (count ? stats.tombstoneBytes() : 0)));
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
        double least = Double.MAX_VALUE;
        if (gain > 0 && gain >= GarbageThreshold.ofMerging(policy, total, terms.few)) {
            least = average;
        }
        if (terms.pressure != DiskPressure.NONE) {
            least = terms.pressure == DiskPressure.OF_DELETES ? 0 : Math.min(least, policy.deadRatio() / QUARTER);
        }
        List<Input> wanted = new ArrayList<>();
        long worth = 0;
        for (Input input : inputs) {
            boolean alone = input.share() >= policy.segmentDeadRatio() || input.gain >= policy.segmentDeadBytes();
            if (input.gain > 0 && (alone || input.share() >= least)) {
                wanted.add(input);
                worth += input.gain;
            }
        }
        return worth >= enough() ? wanted : List.of();
    }

    private long enough() {
        return switch (terms.pressure) {
            case NONE -> terms.length / LEAST_GAIN;
            case OF_PUTS -> terms.length / LEAST_URGENT_GAIN;
            case OF_DELETES -> 1;
        };
    }

    /**
     * Returns as many as one round may copy, those with the largest share first. If space is short, those with the
     * fewest bytes to copy come first.
     */
    private List<Input> round(List<Input> wanted) {
        Comparator<Input> order = Comparator.comparingDouble(Input::share).reversed();
        List<Input> sorted = new ArrayList<>(wanted);
        sorted.sort(order.thenComparingLong(input -> input.stats.id()));
        if (!sorted.isEmpty() && sorted.get(0).most() > terms.room / 2) {
            sorted.sort(Comparator.comparingLong(Input::most));
        }
        return fill(sorted);
    }

    private List<Input> fill(List<Input> sorted) {
        List<Input> round = new ArrayList<>();
        long copied = 0;
        long most = 0;
        for (Input input : sorted) {
            copied += input.copied() - SegmentHeader.LENGTH;
            most += input.most();
            boolean fits = round.isEmpty()
                    ? most <= terms.room
                    : copied <= terms.length * terms.threads && most <= terms.room / 2;
            if (fits) {
                round.add(input);
            } else {
                copied -= input.copied() - SegmentHeader.LENGTH;
                most -= input.most();
            }
        }
        return round;
    }

    private List<Input> small() {
        long quarter = terms.length / QUARTER;
        long limit = inputs.size() > MANY ? quarter : Math.min(quarter, Math.max(SMALL, terms.length / SMALL_SHARE));
        List<Input> small = inputs.stream()
                .filter(input -> input.stats.length() < limit)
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
        String share = Math.round(1000 * input.share()) / 10.0 + " % to reclaim";
        return share + (others ? ", others come first" : ", which is below every limit of the policy");
    }
}
