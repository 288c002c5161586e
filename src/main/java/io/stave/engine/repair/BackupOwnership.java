package io.stave.engine.repair;

import io.stave.BackupException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;

/** Refuses a repair whose backups are not, or may not be, those of the store. Read-only. */
final class BackupOwnership {

    private BackupOwnership() {}

    /** A repair with the wrong backups would give up records that the right ones have. */
    static void checkRelated(RepairPlan plan, Iterable<Generation> backups) throws IOException {
        if (!plan.hasLosses() || !backups.iterator().hasNext()) {
            return;
        }
        for (Generation backup : backups) {
            if (backup.isRelatedTo(plan.manifest())) {
                return;
            }
        }
        throw new BackupException(
                BackupException.Reason.FOREIGN,
                "these backups are of another store, so the repair would lose records. Nothing was changed. Check both"
                        + " paths, or repair the store without backups");
    }

    /**
     * A restored store that has lost all files that it wrote passes for its source. The repair would ignore its
     * backups, and bring back the source's later writes, which the restore was to undo.
     */
    static void checkUnambiguous(StoreDirectory store, RepairPlan plan, Iterable<Generation> backups)
            throws IOException {
        if (plan.rebuild() == null || !backups.iterator().hasNext()) {
            return;
        }
        SegmentDiscovery files = SegmentDiscovery.of(store).withNewestList();
        if (files.merged() != null) {
            return; // it names the store
        }
        Manifest rebuilt = plan.manifest();
        for (Generation backup : backups) {
            Manifest copy = backup.manifest();
            if (copy != null
                    && copy.knows(rebuilt.storeId())
                    && !Generation.isOf(rebuilt, copy)
                    && files.segments().values().stream().noneMatch(found -> followsRestore(found, rebuilt, copy))) {
                throw new BackupException(
                        BackupException.Reason.FOREIGN,
                        "the files do not show whether this is the original store, or a restored one that has lost all"
                                + " that it wrote. Nothing was changed. If it is the restored one, restore its backup "
                                + backup.name() + " into a new directory. If it is the original, repair it with"
                                + " --backup and one of its own backups, or without --from");
            }
        }
    }

    /** Whether the segment has a write that the copy has not inherited, so that it cannot be one of the copy's. */
    private static boolean followsRestore(FoundSegment segment, Manifest rebuilt, Manifest copy) {
        long last = Math.max(
                segment.baseSequence(),
                rebuilt.segment(segment.id()).map(ListedSegment::maxSequence).orElse(0L));
        Provenance provenance = segment.provenance(copy);
        boolean knowsEpoch = provenance.isOwn(0);
        return knowsEpoch ? !provenance.isOwn(last) : provenance.isForeign(last);
    }
}
