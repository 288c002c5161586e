package io.stave.engine.repair;

import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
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

    private final Set<Long> referred = new HashSet<>();
    private final SequenceSet undecided = new SequenceSet();

    private OrphanedBlobs(RepairPlan plan) {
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
            OrphanedBlobs orphans = new OrphanedBlobs(plan);
            plan.walk(directory, file -> record -> orphans.refer(record, file));
            blobs.removeAll(orphans.referred);
        }
        return blobs.stream().map(BlobNames::blob).toList();
    }

    private static void add(OptionalLong id, Set<Long> ids) {
        id.ifPresent(ids::add);
    }

    private void refer(RecordCursor record, String file) {
        if (record.kind() == RecordKind.BLOB && !undecided.contains(record.sequence())) {
            referred.add(
                    BlobReference.decode(record.value(), file, record.offset()).id());
        }
    }
}
