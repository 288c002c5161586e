package io.stave.cli.inspect;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The contents of a segment and the result of verifying it.
 *
 * @param segment the segment's MANIFEST entry
 * @param fileLength the file size in bytes
 * @param header its header; null if that fails verification
 * @param verifiedTo the offset up to which all records are valid
 * @param synced for an active segment, the offset covered by a sync marker
 * @param digest the digest of the valid records
 * @param records statistics of the records read
 * @param share its live and dead bytes; null if the store could not be opened
 * @param anomalies the problems found
 */
public record SegmentFindings(
        HintFindings.SegmentRef segment,
        long fileLength,
        @Nullable Header header,
        long verifiedTo,
        long synced,
        String digest,
        RecordStats records,
        HintFindings.@Nullable SegmentUsage share,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    /** The fields of the segment header. */
    public record Header(
            String storeId, long segmentId, long baseVersion, long predecessorId, long predecessorLength) {}
}
