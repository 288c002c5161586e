package io.stave;

import java.util.List;
import java.util.Objects;

/**
 * A dry run of a merge: the segments it would read, and the bytes it would copy and reclaim. {@link Stave#planMerge()}
 * computes it without changing anything on disk, and later writes make its numbers stale. {@link Stave#merge()}
 * executes the whole plan, {@link Stave#merge(java.util.Collection)} any part of it.
 *
 * @param inputs the segments to merge, ordered by id; empty if nothing can be reclaimed, compressed or decompressed
 * @param liveBytes bytes of live records to copy, which is also the free space required
 * @param reclaimableBytes bytes expected to be freed: dead records, plus the tombstones if none is still needed. The
 *     effect of compression is not included
 * @param excluded segments that were considered but left out, with the reasons
 * @since 0.1
 */
public record MergePlan(List<SegmentStats> inputs, long liveBytes, long reclaimableBytes, List<Exclusion> excluded) {

    /** Makes immutable copies of the lists. */
    public MergePlan {
        inputs = List.copyOf(inputs);
        excluded = List.copyOf(excluded);
    }

    /** {@return whether executing this plan would change nothing} */
    public boolean isEmpty() {
        return inputs.isEmpty();
    }

    /** {@return the ids of {@link #inputs()}} */
    public List<Long> segmentIds() {
        return inputs.stream().map(SegmentStats::id).toList();
    }

    /**
     * A segment that was considered but left out.
     *
     * @param segmentId the id of the segment
     * @param fileName name of the segment within the store's directory
     * @param reason why the merge would skip it
     * @since 0.1
     */
    public record Exclusion(long segmentId, String fileName, String reason) {
        /** Rejects null components. */
        public Exclusion {
            Objects.requireNonNull(fileName, "fileName");
            Objects.requireNonNull(reason, "reason");
        }
    }
}
