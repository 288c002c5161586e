package io.stave.engine.backup;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds the live blobs of a store from its records alone, without a keydir. It takes two passes over all records, in
 * any order: the first collects blob references, and the second removes those that a newer record supersedes. Memory
 * use is proportional to the number of blobs, not keys.
 */
final class LiveReferences {

    interface Value {
        BlobReference read() throws IOException;
    }

    private record Newest(long sequence, long expiry, Value blob) {

        /**
         * Whether the value has expired. If so, the store may have deleted the blob while its record awaits a merge.
         */
        boolean expired(long now) {
            return expiry != RecordFormat.NO_EXPIRY && now >= expiry;
        }
    }

    private final Map<ByteBuffer, Newest> byKey = new HashMap<>();
    private final Drops drops;

    LiveReferences(Drops drops) {
        this.drops = drops;
    }

    /** Verifies all records of these segments, calling {@code checkCancelled} for each. */
    static LiveReferences scan(
            StoreDirectory directory, List<ListedSegment> segments, List<Drop> drops, Runnable checkCancelled)
            throws IOException {
        LiveReferences references = new LiveReferences(Drops.of(drops, 0));
        visit(directory, segments, checkCancelled, references::collect);
        if (!references.byKey.isEmpty()) {
            visit(directory, segments, checkCancelled, references::removeSuperseded);
        }
        return references;
    }

    private static void visit(
            StoreDirectory source, List<ListedSegment> segments, Runnable checkCancelled, RecordVisitor visitor)
            throws IOException {
        for (ListedSegment segment : segments) {
            SegmentVerifier.scan(source, segment, record -> {
                checkCancelled.run();
                visitor.record(record);
            });
        }
    }

    /** First pass. */
    void collect(RecordCursor record) {
        if (record.kind() == RecordKind.BLOB) {
            BlobReference blob = decode(record);
            collect(record, () -> blob);
        }
    }

    /** The same for an entry of the kind {@code BLOB}, whose value is read only if it is live. */
    void collect(KeyEntry entry, Value blob) {
        Newest found = new Newest(entry.sequence(), entry.expiry(), blob);
        byKey.merge(ByteBuffer.wrap(entry.key()), found, (a, b) -> a.sequence > b.sequence ? a : b);
    }

    static BlobReference decode(RecordCursor record) {
        return BlobReference.decode(record.value(), "a record", record.offset());
    }

    /** Whether a segment can hold a record that supersedes one of the collected ones. */
    boolean mayBeSupersededBy(ListedSegment segment) {
        return byKey.values().stream().anyMatch(newest -> newest.sequence < segment.maxSequence());
    }

    /** Second pass. */
    void removeSuperseded(KeyEntry record) {
        ByteBuffer key = ByteBuffer.wrap(record.key());
        Newest noted = byKey.get(key);
        if (noted != null && record.sequence() > noted.sequence) {
            byKey.remove(key);
        }
    }

    /**
     * Returns the live blobs, omitting those that are missing from the directory and were dropped or had expired by
     * {@code now}, in epoch milliseconds.
     */
    Collection<BlobReference> list(StoreDirectory directory, long now) throws IOException {
        List<BlobReference> blobs = new ArrayList<>();
        for (Map.Entry<ByteBuffer, Newest> entry : byKey.entrySet()) {
            Newest newest = entry.getValue();
            boolean dropped = drops.hide(KeyBytes.of(entry.getKey()), newest.sequence);
            BlobReference blob = newest.blob.read();
            if (!(dropped || newest.expired(now)) || directory.exists(blob.file())) {
                blobs.add(blob);
            }
        }
        return blobs;
    }
}
