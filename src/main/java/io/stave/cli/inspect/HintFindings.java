package io.stave.cli.inspect;

import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The contents of a hint, and whether the store would trust it.
 *
 * @param file the hint's file name
 * @param path its path
 * @param length its size in bytes; 0 if it is missing
 * @param segment its segment, as listed in the MANIFEST
 * @param trusted whether recovery would use it
 * @param filterTrusted whether merges would use its Bloom filter
 * @param indexTrusted whether ordered scans would use its index; true if it has none
 * @param header its header; null if that fails verification
 * @param entries statistics of the readable entries; null if damage prevents reading any
 * @param entriesComplete whether every entry was readable
 * @param share the segment's live and dead bytes; null if the store could not be opened
 * @param anomalies the reasons it is not trusted
 */
public record HintFindings(
        String file,
        String path,
        long length,
        SegmentRef segment,
        boolean trusted,
        boolean filterTrusted,
        boolean indexTrusted,
        @Nullable HintHeader header,
        @Nullable RecordStats entries,
        boolean entriesComplete,
        @Nullable SegmentUsage share,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    /** Whether the file does not exist. An empty file is damaged, not missing. */
    boolean isMissing() {
        return !trusted && anomalies.stream().noneMatch(Anomaly::isCorruption);
    }

    /** The number of entries, or null if it is unknown. */
    @Nullable
    Long entryCount() {
        return entries != null && entriesComplete ? entries.count() : null;
    }

    /** Whether the entries, the filter and the index are all intact. */
    boolean isValid() {
        return trusted && filterTrusted && indexTrusted;
    }

    /** A segment as the MANIFEST lists it. */
    public record SegmentRef(
            long id, String file, String state, long length, String digest, long minVersion, long maxVersion) {

        static final String UNKNOWN = "unknown";

        static SegmentRef of(ListedSegment segment) {
            return new SegmentRef(
                    segment.id(),
                    SegmentNames.segment(segment.id()),
                    segment.isSealed() ? "sealed" : "active",
                    segment.length(),
                    String.format("%016x", segment.digest()),
                    segment.minSequence(),
                    segment.maxSequence());
        }

        /** Returns a placeholder for a standalone file, whose header may still identify the segment. */
        static SegmentRef unknown(long id, @Nullable String file) {
            return new SegmentRef(id, file == null ? UNKNOWN : file, UNKNOWN, 0, UNKNOWN, 0, 0);
        }

        /** Whether the file is standalone, so that there is no MANIFEST entry. */
        boolean isUnknown() {
            return state.equals(UNKNOWN);
        }
    }

    /** A segment's live, dead and tombstone bytes, taking the whole store into account. */
    public record SegmentUsage(long liveBytes, long deadBytes, long tombstoneBytes) {}
}
