package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Reconciles the blob files with the recovered keydir. It finds the referenced blobs, and the orphans that a crash left
 * behind from uncommitted writes or pending deletes. Blobs of resumable uploads are kept.
 *
 * <p>Only files that existed at open are considered, so {@link #reconcile} may run concurrently with writes.
 */
public final class BlobInventory {

    private final StoreDirectory directory;
    private final StoreLog logger;
    private final ObsoleteFiles obsoleteFiles;
    private final KeyDirectory keydir;
    private final LiveSegments segments;
    private final Drops drops;
    private final StrayFiles strays;
    private final long oldestUpload;

    private final Set<Long> files = new TreeSet<>();
    private final Set<Long> journals = new TreeSet<>();
    private final Set<Long> referenced = new HashSet<>();
    private final LiveBlobs live = new LiveBlobs();
    private final List<String> deleted = new ArrayList<>();
    private final Set<String> suspects = new TreeSet<>();
    private volatile boolean allKnown = true;

    /**
     * Must be called before the store accepts writes. Uploads started before {@code oldestUpload} (epoch milliseconds)
     * are discarded.
     */
    BlobInventory(
            StoreDirectory directory,
            KeyDirectory keydir,
            LiveSegments segments,
            Drops drops,
            StrayFiles strays,
            long oldestUpload)
            throws IOException {
        this.drops = drops;
        this.strays = strays;
        this.directory = directory;
        this.logger = new StoreLog(directory.path());
        this.obsoleteFiles = new ObsoleteFiles(directory);
        this.keydir = keydir;
        this.segments = segments;
        this.oldestUpload = oldestUpload;
        for (String name : directory.list()) {
            add(BlobNames.parseBlob(name), files);
            add(BlobNames.parseUpload(name), journals);
        }
    }

    /** The blobs of live records. Complete after {@link #reconcile}. */
    public LiveBlobs live() {
        return live;
    }

    /**
     * Populates {@link #live} from the fully loaded keydir, discards stale uploads, and returns the ids of orphaned
     * blobs.
     */
    public List<Long> reconcile() throws IOException {
        // Also without any blob file, because all of them may be lost.
        List<Location> locations = new ArrayList<>();
        keydir.forEach(Location.BLOB, location -> locations.add(location.copy()));
        if (!locations.isEmpty()) {
            Map<Long, Reference> references = readReferences(locations);
            keydir.forEach(Location.BLOB, location -> markReferenced(location, references));
        }
        cleanUpUploads();
        List<Long> orphans = new ArrayList<>();
        for (long id : files) {
            if (allKnown && !referenced.contains(id) && (journals.contains(id) || !strays.keepBlob(id))) {
                orphans.add(id);
            }
        }
        strays.warn();
        return orphans;
    }

    /** Whether {@link #reconcile} could read all references, so that {@link #live} lacks no blob. */
    public boolean allKnown() {
        return allKnown;
    }

    /**
     * The segments in which {@link #reconcile} could not read a reference, and the referenced blobs that are absent.
     */
    public Set<String> suspects() {
        return suspects;
    }

    /** Deletes an orphaned blob during the open. */
    void deleteBlob(long id) {
        delete(BlobNames.blob(id));
    }

    /** The names of the files that were deleted. */
    List<String> deleted() {
        return deleted;
    }

    private static void add(OptionalLong id, Set<Long> ids) {
        id.ifPresent(ids::add);
    }

    /** {@code gone} is whether a silent drop hides the record, and its blob has been deleted already. */
    private record Reference(BlobReference blob, long expiry, boolean gone) {}

    /** Reads the records between two passes over the keydir, because writers wait while it visits their stripe. */
    private Map<Long, Reference> readReferences(List<Location> locations) {
        RecordReader reader = new RecordReader();
        Map<Long, Reference> references = new HashMap<>();
        for (Location location : locations) {
            Reference reference = reference(location, reader);
            if (reference != null) {
                references.put(position(location), reference);
            }
        }
        return references;
    }

    private static long position(Location location) {
        return (long) location.segment << Integer.SIZE | location.offset;
    }

    /** The entry cannot change during the visit, so a later overwrite will find its blob in {@link #live}. */
    private void markReferenced(Location location, Map<Long, Reference> references) {
        BlobReference written = live.at(location);
        if (written != null) {
            referenced.add(written.id()); // setExpiry writes a new record for an old blob
            return;
        }
        Reference read = references.get(position(location));
        if (read == null) {
            allKnown = false;
        } else if (!read.gone) {
            live.add(location.segment, location.offset, read.blob, read.expiry);
            referenced.add(read.blob.id());
        }
    }

    /**
     * Returns a record's blob reference, or null if the record is unreadable. A get of its key will report the error.
     */
    private @Nullable Reference reference(Location location, RecordReader reader) {
        Segment segment = segments.get(location.segment);
        if (segment == null) {
            return null;
        }
        try {
            RecordCursor record = reader.copy(segment, location.offset, location.length, null);
            BlobReference blob = BlobReference.decode(record.value(), segment.name(), record.offset());
            boolean gone = !files.contains(blob.id()) && drops.hide(KeyBytes.of(record.key()), record.sequence());
            if (!gone && !files.contains(blob.id())) {
                suspects.add(blob.file());
            }
            return new Reference(blob, record.expiry(), gone);
        } catch (CorruptionException | StoreIOException e) {
            suspects.add(segment.name());
            logger.warn(
                    segment.name() + ": the record at offset " + Integer.toUnsignedLong(location.offset)
                            + " cannot be read, so the blob that it refers to is unknown: " + e.getMessage()
                            + ". Skipping blob cleanup for this open. Restore the key's value and put it again.",
                    e);
            return null;
        }
    }

    /** Deletes the journals of committed, unresumable and expired uploads. */
    private void cleanUpUploads() throws IOException {
        boolean committed = false;
        for (long id : journals) {
            if (referenced.contains(id)) {
                committed |= delete(BlobNames.upload(id));
            } else if (files.contains(id) && canBeResumed(id)) {
                files.remove(id);
            } else {
                delete(BlobNames.upload(id));
            }
        }
        if (committed) {
            // Otherwise power loss could bring the journal back after its blob is deleted.
            directory.forceNames();
        }
    }

    private boolean canBeResumed(long id) {
        try {
            return UploadJournal.read(directory, id).createdAt() >= oldestUpload;
        } catch (CorruptionException e) {
            // A crash interrupted its creation, before the upload id was returned to the caller.
            return false;
        } catch (IOException e) {
            logger.warn(
                    BlobNames.upload(id) + " cannot be read: " + e
                            + ". The upload is kept, but cannot be resumed until the file is readable. Check the disk.",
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
