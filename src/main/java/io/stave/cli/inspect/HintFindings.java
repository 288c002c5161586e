package io.stave.cli.inspect;

import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a hint says, and whether it would be believed.
 *
 * @param file the name of the hint
 * @param path its path
 * @param length the bytes of the file; 0 if there is none
 * @param segment the segment it stands beside, as the MANIFEST lists it
 * @param trusted whether an open believes it
 * @param filterTrusted whether a merge believes its filter
 * @param indexTrusted whether a walk over keys in order believes its index; true if it has none
 * @param header what its header says; null if that does not verify
 * @param entries statistics of the readable entries; null if damage prevents reading any
 * @param entriesComplete whether every entry was readable
 * @param share what of the segment is live; null if the store could not be opened to find out
 * @param anomalies why it is not trusted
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
        @Nullable Records entries,
        boolean entriesComplete,
        @Nullable Share share,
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

    /** Whether nothing is wrong with it. */
    boolean isSound() {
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

        /** That of a file that lies in no store; its header may name the segment. */
        static SegmentRef unknown(long id, @Nullable String file) {
            return new SegmentRef(id, file == null ? UNKNOWN : file, UNKNOWN, 0, UNKNOWN, 0, 0);
        }

        /** Whether the file lies in no store, so that no MANIFEST says anything. */
        boolean isUnknown() {
            return state.equals(UNKNOWN);
        }
    }

    /** What the bytes of the segment are, against the whole store. */
    public record Share(long liveBytes, long deadBytes, long tombstoneBytes) {}
}
