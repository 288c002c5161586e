package io.stave.engine.recovery;

import io.stave.RecoveryReport.Cut;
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
 * @param orphans files that no MANIFEST lists
 * @param scanned how many unsealed segments were scanned
 * @param bytesScanned the bytes of those
 */
record RecoveryPlan(
        List<ListedSegment> segments,
        Set<Long> unsealed,
        List<ListedSegment> dropped,
        List<String> behindCut,
        List<Cut> cuts,

        List<String> orphans,

        int scanned,
        long bytesScanned) {}
