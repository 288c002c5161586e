package io.stave.cli.inspect;

import io.stave.cli.common.Json.OmitIfNull;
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
 * @param drops the records that begin or end a drop; null if there are none
 * @param compression its dictionary and compression ratio; null if it is uncompressed or the header is damaged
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
        @OmitIfNull @Nullable List<DropRecord> drops,
        @OmitIfNull @Nullable Compression compression,
        HintFindings.@Nullable SegmentUsage share,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    /** The fields of the segment header. */
    public record Header(
            String storeId, long segmentId, long baseVersion, long predecessorId, long predecessorLength) {}

    /**
     * The compression of a segment.
     *
     * @param dictionaryBytes the length of the dictionary, which is stored twice; null if both copies are damaged
     * @param uncompressedBytes the segment's length without compression; null if it is damaged
     * @param ratio its length divided by {@code uncompressedBytes}; likewise
     */
    public record Compression(
            @Nullable Integer dictionaryBytes,
            @Nullable Long uncompressedBytes,
            @Nullable Double ratio) {}
}
