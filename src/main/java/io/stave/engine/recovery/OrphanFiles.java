package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds store files that the MANIFEST does not list. They are leftovers from a crash during a roll, merge, hint write
 * or MANIFEST install, and are to be deleted. Unrelated files are ignored.
 *
 * <p>With the wrong MANIFEST, all data would look orphaned. So this rejects any file that a crash cannot explain: a
 * segment whose id exceeds the upper bound in the MANIFEST (which is raised before an id is used), a file from another
 * store, or one from a newer release. Read-only (I10).
 */
public final class OrphanFiles {

    private final StoreDirectory directory;
    private final Manifest manifest;

    public OrphanFiles(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
    }

    /**
     * Returns the names of the orphaned files.
     *
     * @throws CorruptionException if one proves that the MANIFEST does not match the segments
     * @throws FormatVersionException if a newer release wrote one
     */
    public List<String> find() throws IOException {
        Set<String> listed = new HashSet<>();
        for (ListedSegment segment : manifest.segments()) {
            listed.add(SegmentNames.segment(segment.id()));
            listed.add(HintFile.name(segment.id()));
        }
        listed.add(StoreFiles.OLD_KEYDIR); // not a crash leftover, and too large to delete during the open
        List<String> orphans = new ArrayList<>();
        for (String name : directory.list()) {
            if (StoreFiles.isOurs(name) && !listed.contains(name)) {
                OptionalLong id = SegmentNames.parse(name);
                if (id.isPresent()) {
                    checkIsCrashLeftover(
                            name, id.getAsLong(), header(name, SegmentHeader.MAGIC, SegmentHeader.VERSION));
                }
                orphans.add(name);
            }
            OptionalLong blob = BlobNames.parseBlob(name);
            if (blob.isPresent() && blob.getAsLong() > manifest.segmentIdCeiling()) {
                checkIsCrashLeftover(name, blob.getAsLong(), header(name, BlobFile.MAGIC, BlobFile.VERSION));
            }
            if (BlobNames.parseUpload(name).isPresent()) {
                // Check the version now, because recovery may have to read the journal.
                ByteBuffer unused = header(name, UploadJournal.MAGIC, UploadJournal.VERSION);
            }
        }
        return orphans;
    }

    private void checkIsCrashLeftover(String name, long id, @Nullable ByteBuffer header) {
        if (header == null) {
            return;
        }
        long itsId = FileHeader.id(header);
        StoreId itsStore = FileHeader.storeId(header);
        FileHeader.verifyIdentity(header, name, manifest.knows(itsStore) ? itsStore : manifest.storeId(), itsId);
        // A renamed copy of a segment proves nothing. A segment from an origin store may have any id, since an
        // incomplete checkpoint can leave it behind.
        if (itsId == id && itsStore.equals(manifest.storeId()) && id > manifest.segmentIdCeiling()) {
            throw new CorruptionException(
                    ManifestFile.NAME,
                    0,
                    "a manifest that covers " + name,
                    "one that reserved segment ids up to " + manifest.segmentIdCeiling()
                            + ": an older one was put back",
                    "Put the newest MANIFEST back, or restore all files of one backup.");
        }
    }

    /** Returns a file's header, or null if it is unreadable or invalid, as it may be after a crash. */
    private @Nullable ByteBuffer header(String name, long magic, int newest) {
        try (ReadableFile file = directory.open(name)) {
            return FileHeader.read(file, magic, newest);
        } catch (CorruptionException | IOException e) {
            return null;
        }
    }
}
