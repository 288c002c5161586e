package io.stave.engine.recovery;

import io.stave.RecoveryReport.Cut;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.DropChanges;
import java.util.List;
import java.util.Set;

/**
 * The changes that recovery will make, computed before anything is written (I10).
 *
 * @param segments the surviving segments, all described as sealed
 * @param unsealed the ids of those that must first be truncated, synced and sealed
 * @param dropped listed segments to delete, because they are empty or follow a truncation point
 * @param behindCut the file names of those that follow a truncation point
 * @param cuts where the log is truncated
 * @param drops the drops that the unsealed segments begin and end
 * @param orphans files that the MANIFEST does not list
 * @param scanned the number of unsealed segments scanned
 * @param bytesScanned the bytes scanned in them
 */
record RecoveryPlan(
        List<ListedSegment> segments,
        Set<Long> unsealed,
        List<ListedSegment> dropped,
        List<String> behindCut,
        List<Cut> cuts,

        DropChanges drops,
        List<String> orphans,
        StrayFiles strays,

        int scanned,
        long bytesScanned) {}
