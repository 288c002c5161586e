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
 * Finds files of the store that the MANIFEST does not list. A crash has left them of rolls, merges, hints and installs,
 * and they are to be deleted. Files of others are ignored.
 *
 * <p>With the wrong MANIFEST all data would look orphaned. So each file is checked for what no crash leaves: a segment
 * of this store with an id above the ceiling, which is always raised before a segment is created; a file of another
 * store; one of a newer release. Reads only (I10).
 */
public final class OrphanFiles {

    private final StoreDirectory directory;
    private final Manifest manifest;

    public OrphanFiles(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
    }

    /**
     * Returns the names of these files.
     *
     * @throws CorruptionException if one shows that MANIFEST and segments do not belong together
     * @throws FormatVersionException if a newer release wrote one
     */
    public List<String> find() throws IOException {
        Set<String> listed = new HashSet<>();
        for (ListedSegment segment : manifest.segments()) {
            listed.add(SegmentNames.segment(segment.id()));
            listed.add(HintFile.name(segment.id()));
        }
        listed.add(StoreFiles.OLD_KEYDIR); // no sign of a crash, and too large to be deleted during the open
        List<String> orphans = new ArrayList<>();
        for (String name : directory.list()) {
            if (StoreFiles.isOurs(name) && !listed.contains(name)) {
                OptionalLong id = SegmentNames.parse(name);
                if (id.isPresent()) {
                    refuseIfNoCrashLeftIt(
                            name, id.getAsLong(), header(name, SegmentHeader.MAGIC, SegmentHeader.VERSION));
                }
                orphans.add(name);
            }
            OptionalLong blob = BlobNames.parseBlob(name);
            if (blob.isPresent() && blob.getAsLong() > manifest.segmentIdCeiling()) {
                refuseIfNoCrashLeftIt(name, blob.getAsLong(), header(name, BlobFile.MAGIC, BlobFile.VERSION));
            }
            if (BlobNames.parseUpload(name).isPresent()) {
                // Checks the version, because recovery may have to read the journal.
                ByteBuffer unused = header(name, UploadJournal.MAGIC, UploadJournal.VERSION);
            }
        }
        return orphans;
    }

    private void refuseIfNoCrashLeftIt(String name, long id, @Nullable ByteBuffer header) {
        if (header == null) {
            return;
        }
        long itsId = FileHeader.id(header);
        StoreId itsStore = FileHeader.storeId(header);
        FileHeader.verifyIdentity(header, name, manifest.knows(itsStore) ? itsStore : manifest.storeId(), itsId);
        // A copy of a segment under another name proves nothing. A segment of another store may have any id: it was
        // copied for a checkpoint that was not completed.
        if (itsId == id && itsStore.equals(manifest.storeId()) && id > manifest.segmentIdCeiling()) {
            throw new CorruptionException(
                    ManifestFile.NAME,
                    0,
                    "a manifest that knows of " + name,
                    "one that reserved segment ids up to " + manifest.segmentIdCeiling()
                            + ": an older one was put back",
                    "Put the newest MANIFEST back, or restore all files of one backup.");
        }
    }

    /** Returns the header of a segment or blob; null if it does not verify, as after a crash, or cannot be read. */
    private @Nullable ByteBuffer header(String name, long magic, int newest) {
        try (ReadableFile file = directory.open(name)) {
            return FileHeader.read(file, magic, newest);
        } catch (CorruptionException | IOException e) {
            return null;
        }
    }
}
