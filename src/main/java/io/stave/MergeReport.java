package io.stave;

import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * The result of a merge.
 *
 * @param duration the elapsed time of the merge
 * @param inputs ids of the segments read
 * @param outputs ids of the segments written
 * @param bytesRead the total size of the inputs, whose dead records may have been skipped
 * @param bytesWritten bytes written to the outputs
 * @param bytesReclaimed the reduction in total segment size, less the records that were written to finish drops. It is
 *     negative if those or decompressed values took more. Input files are deleted once their last reader is done
 * @param recordsCopied puts copied, with their versions unchanged
 * @param recordsDropped puts dropped because they were overwritten, deleted or expired. Includes tombstones that were
 *     superseded within their segment
 * @param tombstonesKept tombstones copied because a segment outside this merge may hold an older record of their key,
 *     including those written in place of expired puts for the same reason
 * @param tombstonesDropped tombstones dropped because no older record of their key remains, or a newer one exists
 * @param damagedSegments ids of inputs in which a corrupt record was found. They stay in the store, marked as damaged,
 *     and their intact records remain readable
 * @param unreadableSegments ids of inputs that could not be read, for example because of a disk error. They are left
 *     unchanged, and the next merge retries them
 * @since 0.1
 */
public record MergeReport(
        Duration duration,
        List<Long> inputs,
        List<Long> outputs,
        long bytesRead,
        long bytesWritten,
        long bytesReclaimed,
        long recordsCopied,
        long recordsDropped,
        long tombstonesKept,
        long tombstonesDropped,
        List<Long> damagedSegments,
        List<Long> unreadableSegments) {

    /** Makes immutable copies of the lists. */
    public MergeReport {
        Objects.requireNonNull(duration, "duration");
        inputs = List.copyOf(inputs);
        outputs = List.copyOf(outputs);
        damagedSegments = List.copyOf(damagedSegments);
        unreadableSegments = List.copyOf(unreadableSegments);
    }

    /** {@return whether the merge did nothing because there was nothing to reclaim} */
    public boolean isEmpty() {
        return inputs.isEmpty();
    }
}
