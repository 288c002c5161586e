package io.stave.engine.repair;

import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;

/**
 * Finds the blobs that no record will reference after a repair. The next open would delete them, but they may hold the
 * values of lost records.
 */
final class OrphanedBlobs {

    private final StoreDirectory directory;
    private final RepairPlan plan;
    private final Set<Long> referred = new HashSet<>();
    private final SequenceSet undecided = new SequenceSet();

    private OrphanedBlobs(StoreDirectory directory, RepairPlan plan) {
        this.directory = directory;
        this.plan = plan;
        plan.undecided().forEach(key -> undecided.add(key.version()));
    }

    /** Returns their file names, excluding blobs of resumable uploads. */
    static List<String> find(StoreDirectory directory, RepairPlan plan) throws IOException {
        Set<Long> blobs = new TreeSet<>();
        Set<Long> uploads = new HashSet<>();
        for (String name : directory.list()) {
            add(BlobNames.parseBlob(name), blobs);
            add(BlobNames.parseUpload(name), uploads);
        }
        blobs.removeAll(uploads);
        if (!blobs.isEmpty()) {
            OrphanedBlobs orphans = new OrphanedBlobs(directory, plan);
            orphans.readAll();
            blobs.removeAll(orphans.referred);
        }
        return blobs.stream().map(BlobNames::blob).toList();
    }

    private static void add(OptionalLong id, Set<Long> ids) {
        id.ifPresent(ids::add);
    }

    private void readAll() throws IOException {
        Set<ListedSegment> intact = new HashSet<>(plan.manifest().segments());
        for (Damage damage : plan.damages()) {
            intact.remove(damage.segment());
            if (damage.kept() > 0) {
                read(damage.segment(), damage.end());
            }
        }
        for (ListedSegment segment : intact) {
            read(segment, segment.isSealed() ? segment.length() : Salvage.WHOLE_FILE);
        }
    }

    private void read(ListedSegment segment, long end) throws IOException {
        new Salvage(directory, plan.manifest().sequenceCeiling(), segment, end)
                .walk(record -> refer(record, SegmentNames.segment(segment.id())));
    }

    private void refer(RecordCursor record, String file) {
        if (record.kind() == RecordFormat.BLOB && !undecided.contains(record.sequence())) {
            referred.add(
                    BlobReference.decode(record.value(), file, record.offset()).id());
        }
    }
}
