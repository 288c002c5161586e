package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Plans a repair that takes from backups what the store has lost, and keeps all newer writes. Read-only.
 *
 * <ol>
 *   <li>A segment that a backup has too is made whole ({@link SegmentCopies}). That is exact, even without a hint.
 *   <li>Any other lost record is searched for by its sequence ({@link BackupRecords}), since merges move records.
 *   <li>A blob is replaced by its copy.
 * </ol>
 */
final class Mending {

    /** Plans a repair without backups. */
    interface Inspection {
        RepairPlan plan(StoreDirectory directory) throws IOException;
    }

    private Mending() {}

    /** {@code generations} are searched in order, and only as far as something is missing. */
    static RepairPlan plan(StoreDirectory store, Inspection inspection, Iterable<Generation> generations)
            throws IOException {
        RepairPlan plan = inspection.plan(store);
        MendedFiles files = new MendedFiles(store);
        if (plan.changesSegments()) {
            SegmentCopies.ofDamaged(store, plan, generations).forEach(files::replace);
            plan = files.copies().isEmpty() ? plan : inspection.plan(files);
            Iterable<Generation> marked = BackupOwnership.markUndone(files, plan, generations);
            plan = plan.rebuild() == null ? plan : withAbsentSegments(store, files, plan, inspection, marked);
            RepairPlan supplied = BackupRecords.supply(files, plan, marked);
            plan = supplied == null ? plan : supplied.with(Losses.find(files, supplied, Set.of()));
        }
        findBlobs(store, plan.losses(), generations, files);
        return plan.with(plan.losses().without(files::hasCopyOf)).withCopies(files.copies());
    }

    private static RepairPlan withAbsentSegments(
            StoreDirectory store,
            MendedFiles files,
            RepairPlan plan,
            Inspection inspection,
            Iterable<Generation> generations)
            throws IOException {
        List<Copy> absent = new ArrayList<>();
        List<String> damaged = new ArrayList<>();
        for (Copy copy : SegmentCopies.ofAbsent(files, plan, generations)) {
            if (copy.isIntact(files)) {
                absent.add(copy);
            } else {
                damaged.add(copy.file());
            }
        }
        absent.forEach(files::replace);
        try {
            RepairPlan mended = absent.isEmpty() ? plan : warnIfMayBeMerged(inspection.plan(files), files, absent);
            return withMissing(warnIfEndsAtBackup(store, files, plan, mended), damaged);
        } catch (CorruptionException e) {
            absent.forEach(files::remove); // the store was rolled back, and has gone another way
            return plan;
        }
    }

    /** No file of the store shows how much was written after the backup. */
    private static RepairPlan warnIfEndsAtBackup(
            StoreDirectory store, MendedFiles files, RepairPlan before, RepairPlan mended) throws IOException {
        Rebuild rebuild = mended.rebuild();
        boolean atBackup =
                mended.manifest().lastSealedSequence() > before.manifest().lastSealedSequence()
                        || hasLostNewestSegment(store, files);
        return rebuild == null || !atBackup ? mended : mended.with(rebuild.endingAtBackup(), mended.unconfirmed());
    }

    /** Its hint lets a backup replace it exactly. But the next one may be gone too, and had no hint yet. */
    private static boolean hasLostNewestSegment(StoreDirectory store, MendedFiles files) throws IOException {
        for (FoundSegment segment :
                SegmentDiscovery.of(files).segments().descendingMap().values()) {
            if (!segment.isOutput()) {
                return segment.isLog() && !store.exists(segment.name());
            }
        }
        return false;
    }

    /** Segments that only a backup knows, and has no intact copy of, are searched for record by record. */
    private static RepairPlan withMissing(RepairPlan plan, List<String> names) {
        Rebuild rebuild = plan.rebuild();
        return rebuild == null || names.isEmpty() ? plan : plan.with(rebuild.withMissing(names), plan.unconfirmed());
    }

    /** Only {@code MERGED} tells a lost segment from one that a merge has removed together with its tombstones. */
    private static RepairPlan warnIfMayBeMerged(RepairPlan plan, MendedFiles files, List<Copy> absent)
            throws IOException {
        Rebuild rebuild = plan.rebuild();
        if (rebuild == null || SegmentDiscovery.of(files).withNewestList().merged() != null) {
            return plan;
        }
        String names = StoreFiles.describe(absent.stream().map(Copy::file).toList());
        return plan.with(rebuild.withWarning(Rebuild.MAY_BE_MERGED + names), plan.unconfirmed());
    }

    private static void findBlobs(
            StoreDirectory store, Losses losses, Iterable<Generation> generations, MendedFiles files)
            throws IOException {
        List<BlobReference> wanted = losses.references();
        for (var each = generations.iterator(); !wanted.isEmpty() && each.hasNext(); ) {
            Generation generation = each.next();
            for (BlobReference blob : wanted) {
                Copy copy = new Copy(
                        blob.file(),
                        generation.name(),
                        () -> generation.files().open(blob.file()),
                        directory -> BlobFile.verify(directory, blob, () -> {}));
                // Forks reuse ids, and checksums alone do not tell all values apart.
                ByteBuffer header = header(store, blob);
                if ((header == null || header.equals(header(generation.files(), blob))) && copy.isIntact(store)) {
                    files.replace(copy);
                }
            }
            wanted = wanted.stream()
                    .filter(blob -> !files.hasCopyOf(blob.file()))
                    .toList();
        }
    }

    private static @Nullable ByteBuffer header(StoreDirectory directory, BlobReference blob) throws IOException {
        try (ReadableFile file = directory.open(blob.file())) {
            return FileHeader.read(file, BlobFile.MAGIC, BlobFile.VERSION);
        } catch (CorruptionException | NoSuchFileException e) {
            return null;
        }
    }
}
