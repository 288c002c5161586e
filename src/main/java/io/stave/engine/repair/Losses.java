package io.stave.engine.repair;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The keys whose newest value is known to be lost.
 *
 * @param keys their number, including those of {@code blobs} and the undecided keys of a {@link Rebuild}
 * @param blobs the intact records whose blob is missing, each with the name of that file and offset 0
 */
public record Losses(long keys, List<KeyRecord> blobs) {

    static final Losses NONE = new Losses(0, List.of());

    /** Reads all records again if a value is missing, since only a newer record shows that nothing needs it. */
    static Losses find(StoreDirectory directory, RepairPlan plan, Set<ListedSegment> withoutBlobs) throws IOException {
        DoubtfulPuts missing = new DoubtfulPuts();
        for (Damage damage : plan.damages()) {
            if (damage.records() != null) {
                damage.records().stream()
                        .filter(lost -> !lost.tombstone())
                        .forEach(lost ->
                                missing.add(new KeyRecord(damage.file(), lost.offset(), lost.version(), lost.key())));
            }
        }
        plan.undecided().forEach(missing::add);
        long now = Platform.now().toEpochMilli();
        Map<Long, KeyRecord> blobs = new HashMap<>();
        plan.walk(directory, withoutBlobs, file -> record -> {
            // The blob of an expired value is deleted before its record.
            if (record.kind() == RecordKind.BLOB && (!record.hasExpiry() || record.expiry() > now)) {
                String blob = blobFile(record, file);
                if (!directory.exists(blob)) {
                    KeyRecord put = new KeyRecord(blob, 0, record.sequence(), record.key());
                    blobs.put(put.version(), put);
                    missing.add(put);
                }
            }
        });
        plan.undecided().forEach(put -> blobs.remove(put.version())); // the repair deletes these keys itself
        List<KeyRecord> lost = missing.newest(directory, plan);
        return new Losses(
                lost.size(),
                lost.stream().filter(put -> blobs.containsKey(put.version())).toList());
    }

    private static String blobFile(RecordCursor record, String segment) {
        return BlobReference.decode(record.value(), segment, record.offset()).file();
    }
}
