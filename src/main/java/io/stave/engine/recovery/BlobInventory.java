package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.segment.RecordReader;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ObsoleteFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Finds the blobs that the recovered keydir refers to, and the orphans that a crash has left of an uncommitted write or
 * of a deletion. Blobs of resumable uploads are no orphans.
 *
 * <p>Only files that exist during the open are considered, so {@link #take} may run while the store is being written.
 */
public final class BlobInventory {

    private final StoreDirectory directory;
    private final StoreLog log;
    private final ObsoleteFiles obsoleteFiles;
    private final Keydir keydir;
    private final LiveSegments segments;
    private final long oldestUpload;

    private final Set<Long> files = new TreeSet<>();
    private final Set<Long> journals = new TreeSet<>();
    private final Set<Long> referred = new HashSet<>();
    private final LiveBlobs live = new LiveBlobs();
    private final List<String> deleted = new ArrayList<>();
    private boolean allKnown = true;

    /**
     * For a store that nobody writes to yet. Uploads begun before {@code oldestUpload}, in epoch milliseconds, are
     * given up.
     */
    BlobInventory(StoreDirectory directory, Keydir keydir, LiveSegments segments, long oldestUpload)
            throws IOException {
        this.directory = directory;
        this.log = new StoreLog(directory.path());
        this.obsoleteFiles = new ObsoleteFiles(directory);
        this.keydir = keydir;
        this.segments = segments;
        this.oldestUpload = oldestUpload;
        for (String name : directory.list()) {
            add(BlobNames.parseBlob(name), files);
            add(BlobNames.parseUpload(name), journals);
        }
    }

    /** The blobs of live records; complete after {@link #take}. */
    public LiveBlobs live() {
        return live;
    }

    /** Fills {@link #live} from the complete keydir, ends stale uploads, and returns the ids of the orphaned blobs. */
    public List<Long> take() throws IOException {
        if (!files.isEmpty() || !journals.isEmpty()) {
            RecordReader reader = new RecordReader();
            keydir.forEach(Location.BLOB, location -> refer(location, reader));
            endUploads();
        }
        return files.stream().filter(id -> allKnown && !referred.contains(id)).toList();
    }

    /** Deletes an orphaned blob during the open. */
    void deleteBlob(long id) {
        boolean unused = delete(BlobNames.blob(id));
    }

    /** The names of the files that were deleted. */
    List<String> deleted() {
        return deleted;
    }

    private static void add(OptionalLong id, Set<Long> ids) {
        id.ifPresent(ids::add);
    }

    /** The key cannot change during the visit, so a writer that replaces it later finds its blob in {@link #live}. */
    private void refer(Location location, RecordReader reader) {
        BlobReference written = live.at(location);
        if (written != null) {
            referred.add(written.id()); // setExpiry writes a new record for an old blob
            return;
        }
        BlobReference blob = reference(location, reader);
        if (blob == null) {
            allKnown = false;
        } else {
            live.add(location.segment, location.offset, blob);
            referred.add(blob.id());
        }
    }

    /** Returns what a record refers to; null if it cannot be read, which a get of its key will report. */
    private @Nullable BlobReference reference(Location location, RecordReader reader) {
        Segment segment = segments.get(location.segment);
        if (segment == null) {
            return null;
        }
        try {
            return BlobReference.decode(
                    reader.value(segment, location.offset, location.length),
                    segment.name(),
                    Integer.toUnsignedLong(location.offset));
        } catch (CorruptionException | StoreIOException e) {
            log.warn(
                    segment.name() + ": the record at offset " + Integer.toUnsignedLong(location.offset)
                            + " cannot be read, so nobody knows which blob it refers to: " + e.getMessage()
                            + ". No blob is deleted at this open. Restore the value of its key and put it again.",
                    e);
            return null;
        }
    }

    /** Deletes the journals of uploads that were committed, cannot be resumed, or are too old. */
    private void endUploads() throws IOException {
        boolean committed = false;
        for (long id : journals) {
            if (referred.contains(id)) {
                committed |= delete(BlobNames.upload(id));
            } else if (files.contains(id) && canBeResumed(id)) {
                files.remove(id);
            } else {
                boolean unused = delete(BlobNames.upload(id));
            }
        }
        if (committed) {
            // Otherwise a power cut could bring the journal back after the blob was deleted.
            directory.forceNames();
        }
    }

    private boolean canBeResumed(long id) {
        try {
            return UploadJournal.read(directory, id).begun() >= oldestUpload;
        } catch (CorruptionException e) {
            // A crash has left it so, before the upload had an id that anybody knows.
            return false;
        } catch (IOException e) {
            log.warn(
                    BlobNames.upload(id) + " cannot be read: " + e
                            + ". The upload is kept as it is, and cannot be resumed meanwhile; see to the disk.",
                    e);
            return true;
        }
    }

    private boolean delete(String name) {
        boolean gone = obsoleteFiles.delete(name);
        if (gone) {
            deleted.add(name);
        }
        return gone;
    }
}
