package io.stave.engine.blob;

import io.stave.StaveException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Deletes a blob that another one replaces while the keydir loads. Until the load is complete, a write does not learn
 * what it has replaced, and a short-lived process never gets that far.
 *
 * <p>The lookup may read the disk, so only writes of blobs do it. The end of a load finds all other orphans.
 */
public final class ReplacedBlobs {

    private final ReadPath reads;
    private final LiveSegments segments;
    private final KeydirLoad load;
    private final Consumer<BlobReference> removal;

    /**
     * Creates an instance for a store.
     *
     * @param removal deletes an unreferenced blob. The end of the load may pass it the same one
     */
    public ReplacedBlobs(Storage store, Consumer<BlobReference> removal) {
        this.reads = store.reads;
        this.segments = store.segments;
        this.load = store.load;
        this.removal = removal;
    }

    /** Runs the write of a new blob's record, which fsyncs the log and returns 0 if its condition failed. */
    long replace(KeyBytes key, LongSupplier write) {
        BlobReference previous = load.isComplete() ? null : find(key);
        long version = write.getAsLong();
        if (previous != null && version != 0) {
            removal.accept(previous); // even if another write came in between, no later record refers to it
        }
        return version;
    }

    private @Nullable BlobReference find(KeyBytes key) {
        try {
            Fingerprint fingerprint = reads.fingerprint(key);
            Location at = new Location();
            if (!reads.findWhileOpen(fingerprint.high, fingerprint.low, key, at) || (at.flags & Location.BLOB) == 0) {
                return null;
            }
            Segment segment = segments.get(at.segment);
            RecordCursor record = segment == null ? null : reads.points().record(segment, at.offset, at.length);
            if (record == null) {
                return null;
            }
            BlobReference blob = BlobReference.decode(record.value(), "a record", at.offset);
            // If a crash has left the journal of its upload, the blob could be resumed and committed again.
            return reads.directory().exists(BlobNames.upload(blob.id())) ? null : blob;
        } catch (IOException | StaveException e) {
            // A damaged value can still be overwritten.
            new StoreLog(reads.directory().path()).debug("could not look up the blob that a write replaces", e);
            return null;
        }
    }
}
