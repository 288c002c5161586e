package io.stave.engine.recovery;

import io.stave.RecoveryReport.Cut;
import io.stave.RecoveryReport.RejectedHint;
import io.stave.engine.format.manifest.ListedSegment;
import java.util.List;
import java.util.Set;

/**
 * What recovery has found and is going to do; nothing was written yet (I10).
 *
 * @param segments the segments to go on with, all sealed
 * @param unsealed the ids of those among them that must be cut, forced and sealed first
 * @param dropped listed segments to be deleted, because they lie behind a cut or have no records
 * @param behindCut the file names of those behind a cut
 * @param cuts where the log is cut
 * @param rejected the hints that could not be used
 * @param withoutHint the ids of segments that need a hint
 * @param orphans files that no MANIFEST lists
 * @param fromHints how many segments were loaded from their hints
 * @param scanned how many segments were read
 * @param bytesScanned the bytes of those
 */
record RecoveryPlan(
        List<ListedSegment> segments,
        Set<Long> unsealed,
        List<ListedSegment> dropped,
        List<String> behindCut,
        List<Cut> cuts,
        List<RejectedHint> rejected,
        Set<Long> withoutHint,
        List<String> orphans,
        int fromHints,
        int scanned,
        long bytesScanned) {

    /** For a store of sealed segments whose keydir was restored. */
    static RecoveryPlan untouched(List<ListedSegment> segments, Set<Long> withoutHint, List<String> orphans) {
        return new RecoveryPlan(
                segments, Set.of(), List.of(), List.of(), List.of(), List.of(), withoutHint, orphans, 0, 0, 0);
    }
}
