package io.stave.engine.repair;

import io.stave.BackupException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Keeps a repair from using backups that are not, or may not be, those of the store. Read-only. */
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
                "these backups are of another store, as far as the remaining files show, so the repair would lose records."
                        + " Nothing was changed. Check both paths. If they are right, restore a backup into a new"
                        + " directory before you repair the store without backups");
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
        String ofSource = null;
        Map<String, String> ofCopies = new LinkedHashMap<>(); // the newest backup of each series
        for (Generation backup : backups) {
            Manifest copy = backup.manifest();
            if (copy == null || !copy.knows(rebuilt.storeId())) {
                continue;
            }
            if (Generation.isOf(rebuilt, copy)) {
                ofSource = Objects.requireNonNullElse(ofSource, backup.name());
            } else if (hasWritten(copy, rebuilt)
                    && files.segments().values().stream().noneMatch(found -> followsRestore(found, rebuilt, copy))) {
                ofCopies.putIfAbsent(backup.series(), backup.name());
            }
        }
        if (!ofCopies.isEmpty()) {
            throw new BackupException(
                    BackupException.Reason.FOREIGN,
                    "the files do not show whether this is the store that wrote them, or a restored copy that has lost"
                            + " its own. Nothing was changed. Find out which one it is, and restore its newest backup"
                            + " into a new directory. "
                            + "The store that wrote them: "
                            + Objects.requireNonNullElse(ofSource, "none here, so repair it without --from") + ". "
                            + "Its restored copies: " + String.join(", ", ofCopies.values()));
        }
    }

    /**
     * A hint of a store that a backup does not know may be all that a restored copy has left of its own. The restore
     * has then undone that backup's later writes, so it is marked as {@linkplain Generation#isLater later}.
     */
    static Iterable<Generation> markUndone(StoreDirectory store, RepairPlan plan, Iterable<Generation> backups)
            throws IOException {
        if (plan.rebuild() == null || !backups.iterator().hasNext()) {
            return backups;
        }
        SegmentDiscovery files = SegmentDiscovery.of(store).withNewestList();
        if (files.merged() != null || files.hintedOnly().isEmpty()) {
            return backups;
        }
        List<Generation> marked = new ArrayList<>();
        for (Generation backup : backups) {
            Manifest saved = backup.manifest();
            boolean undone = saved != null
                    && saved.lastSealedSequence() > plan.manifest().lastSealedSequence()
                    && !files.hintedOnly().values().stream().allMatch(saved::knows);
            marked.add(undone ? new Generation(backup.name(), backup.files(), backup.series(), true) : backup);
        }
        return marked;
    }

    /** Whether a copy has segments of its own. One without them is as good as its source. */
    private static boolean hasWritten(Manifest copy, Manifest source) {
        return copy.segments().stream().anyMatch(segment -> !source.knows(segment.storeId()));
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
