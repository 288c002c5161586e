package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress.Phase;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.SegmentIdentity;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The first phase of recovery, which decides what must be repaired without modifying any file (I10). It reads the
 * segments listed in the MANIFEST, starts loading the keydir, and returns the repairs as a {@link RecoveryPlan}.
 *
 * <p>Unsealed segments are scanned in order, because a segment is kept only if its predecessor is complete
 * ({@link UnsealedLog}). Sealed segments are loaded after that scan ({@link KeydirLoad}).
 */
final class RecoveryInspection {

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final ProgressMeter progress;

    RecoveryInspection(StoreDirectory directory, Manifest manifest, ProgressMeter progress) {

        this.directory = directory;
        this.manifest = manifest;
        this.progress = progress;
    }

    /**
     * Inspects the store and loads the keydir.
     *
     * @throws CorruptionException if previously durable data is missing or corrupt
     */
    RecoveryPlan inspect(KeydirLoad load) throws IOException {
        List<ListedSegment> sealed = new ArrayList<>();
        List<ListedSegment> active = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            (segment.isSealed() ? sealed : active).add(segment);
        }
        progress.begin(Phase.INSPECT, 0);
        // First, because a stale MANIFEST explains whatever else is wrong.
        List<String> orphans = new OrphanFiles(directory, manifest).find();
        StrayFiles strays = new StrayFiles(directory, manifest, orphans);
        orphans.removeAll(strays.list());
        UnsealedLog log = new UnsealedLog(directory, manifest.storeId(), load::visitor, progress);
        long bytesOfLog = log.bytes(active);

        progress.end();
        progress.begin(Phase.LOAD, bytesOfLog + KeydirLoad.bytes(manifest));
        log.walk(active);
        log.kept().forEach(this::checkSequenceCeiling);
        load.loadNow(manifest, log.kept(), progress);
        progress.end();

        List<ListedSegment> segments = new ArrayList<>();
        for (ListedSegment segment : sealed) {
            segments.add(Stamp.isConfirmed(segment.stamp()) ? segment : adopt(segment));
        }
        segments.addAll(log.kept());
        Set<Long> unsealed = new HashSet<>();
        log.kept().forEach(segment -> unsealed.add(segment.id()));

        return new RecoveryPlan(
                segments,
                unsealed,
                log.dropped(),
                log.behindCut(),
                log.cuts(),
                log.drops(),
                orphans,
                strays,
                log.scanned(),
                log.bytesScanned());
    }

    /** Records the nonce of an older release's segment, so that later opens notice if it is replaced. */
    private ListedSegment adopt(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            return segment.withStamp(Stamp.adopted(
                    SegmentIdentity.check(directory, file, segment).nonce()));
        }
    }

    /**
     * The ceiling is always raised before sequences are used (I3), so a higher sequence proves that the MANIFEST is
     * stale.
     */
    private void checkSequenceCeiling(ListedSegment kept) {
        if (kept.maxSequence() > manifest.sequenceCeiling()) {
            throw new CorruptionException(
                    ManifestFile.NAME,
                    0,
                    "a manifest that reserved version " + kept.maxSequence() + ", which "
                            + SegmentNames.segment(kept.id()) + " holds",
                    "one that reserved versions up to " + manifest.sequenceCeiling() + ": an older one was put back",
                    ManifestFile.ADVICE);
        }
    }
}
