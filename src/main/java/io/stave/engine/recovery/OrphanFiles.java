package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds store files that the MANIFEST does not list, and proves that they are leftovers of a crash before recovery
 * deletes them (I16). Unrelated files are ignored. Read-only (I10).
 *
 * <p>A crash can leave an unused segment, the inputs or outputs of a merge, and segments after a torn tail. None of
 * them has an id above the ceiling, or a sequence that the MANIFEST does not
 * {@linkplain ManifestEditor#lastKnownSequence know}. A file that does was written later than the MANIFEST, which is
 * therefore stale. Of the orphans, recovery keeps the {@link StrayFiles}.
 */
public final class OrphanFiles {

    /** Releases up to 0.4 did not mark the update of a checkpoint, so the files look the same in both cases. */
    public static final String CHECKPOINT_ADVICE =
            "If a checkpoint was copied over this store, delete the file CHECKPOINT and run 'stave repair'."
                    + " If this is a checkpoint whose update was interrupted, it is intact: use 'stave restore', or update it again.";

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final @Nullable Manifest merged;

    public OrphanFiles(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
        this.merged = MergedFile.read(directory);
    }

    /**
     * Like {@link #find}, for a caller without the lock. Finds nothing if the MANIFEST has changed, since a writer may
     * have added the files.
     */
    public static List<String> check(StoreDirectory directory, Manifest manifest) throws IOException {
        try {
            return new OrphanFiles(directory, manifest).find();
        } catch (CorruptionException e) {
            if (ManifestFile.isCurrent(directory, manifest)) {
                throw e;
            }
            return List.of();
        }
    }

    /**
     * Returns the names of the orphaned files.
     *
     * @throws CorruptionException if the MANIFEST is stale, or a file belongs to another store
     * @throws io.stave.FormatVersionException if a newer release wrote a file
     */
    public List<String> find() throws IOException {
        Set<String> listed = new HashSet<>();
        for (ListedSegment segment : manifest.segments()) {
            listed.add(SegmentNames.segment(segment.id()));
            listed.add(HintFile.name(segment.id()));
        }
        listed.add(StoreFiles.OLD_KEYDIR); // not a crash leftover, and too large to delete during the open
        List<String> names = directory.list();
        boolean updating = names.contains(StoreFiles.CHECKPOINT_UPDATE);
        List<String> orphans = new ArrayList<>();
        List<String> newer = new ArrayList<>();
        for (String name : names) {
            if (listed.contains(name)) {
                continue;
            }
            if (isNewer(name, updating)) {
                newer.add(name);
            } else if (StoreFiles.isOurs(name)) {
                orphans.add(name);
            }
        }
        if (!newer.isEmpty()) {
            throw stale(newer, names.contains(StoreFiles.CHECKPOINT));
        }
        return orphans;
    }

    private static CorruptionException stale(List<String> newer, boolean checkpoint) {
        return new CorruptionException(
                ManifestFile.NAME,
                0,
                "a manifest that covers " + StoreFiles.describe(newer),
                "an older one, such as that of a backup",
                checkpoint ? CHECKPOINT_ADVICE : ManifestFile.ADVICE);
    }

    /** {@code updating}: whether this is a checkpoint that was receiving newer files from its source. */
    private boolean isNewer(String name, boolean updating) throws IOException {
        OptionalLong segment = SegmentNames.parse(name);
        if (segment.isPresent()) {
            try (ReadableFile file = directory.open(name)) {
                return isNewerSegment(file, segment.getAsLong(), updating);
            } catch (NoSuchFileException e) {
                return false; // deleted by a concurrent writer
            }
        }
        OptionalLong blob = BlobNames.parseBlob(name);
        if (blob.isPresent() && blob.getAsLong() > manifest.segmentIdCeiling()) {
            ByteBuffer header = header(name, BlobFile.MAGIC, BlobFile.VERSION);
            // A failed checkpoint leaves blobs of its source. If one matters, so does the segment that refers to it.
            return header != null
                    && writer(name, header).equals(manifest.storeId())
                    && FileHeader.id(header) == blob.getAsLong();
        }
        if (BlobNames.parseUpload(name).isPresent()) {
            // Check the version now, because recovery may have to read the journal.
            ByteBuffer unused = header(name, UploadJournal.MAGIC, UploadJournal.VERSION);
        }
        return false;
    }

    private boolean isNewerSegment(ReadableFile file, long id, boolean updating) throws IOException {
        ByteBuffer header;
        try {
            header = FileHeader.read(file, SegmentHeader.MAGIC, SegmentHeader.VERSION);
        } catch (CorruptionException e) {
            // Normal after a crash, but records verify without their header.
            for (StoreId origin : manifest.origins()) {
                if (!updating && hasUnknownRecord(file, origin, id)) {
                    return true;
                }
            }
            return hasUnknownRecord(file, manifest.storeId(), id);
        }
        StoreId writer = writer(file.name(), header);
        boolean own = writer.equals(manifest.storeId());
        long headerId = FileHeader.id(header);
        if ((updating && !own) || manifest.segment(headerId).isPresent()) {
            return false; // a copy of a file of the source, or of a listed segment
        }
        return (own && (headerId > manifest.segmentIdCeiling() || followsUnknownWrites(headerId)))
                || hasUnknownRecord(file, writer, headerId);
    }

    /**
     * Whether a later merge has listed the segment. That merge may have dropped all newer records, if they were
     * deletes.
     */
    private boolean followsUnknownWrites(long id) {
        return merged != null
                && merged.storeId().equals(manifest.storeId())
                && merged.generation() > manifest.generation()
                && merged.segment(id).isPresent()
                && ManifestEditor.lastKnownSequence(merged) > ManifestEditor.lastKnownSequence(manifest);
    }

    /** Returns the store that wrote a file, and throws unless that is this store or an origin. */
    private StoreId writer(String name, ByteBuffer header) {
        StoreId writer = FileHeader.storeId(header);
        if (!manifest.knows(writer)) {
            FileHeader.verifyIdentity(header, name, manifest.storeId(), FileHeader.id(header));
        }
        return writer;
    }

    private boolean hasUnknownRecord(ReadableFile file, StoreId writer, long id) throws IOException {
        long sealed = manifest.lastSealedSequence();
        boolean own = writer.equals(manifest.storeId());
        if (own
                && manifest.history().epochs().isEmpty()
                && manifest.segments().stream().anyMatch(listed -> listed.id() > id)) {
            return false; // early releases did not record the sequences that a merge dropped, so only ids can tell
        }
        // The source of a checkpoint goes on using the sequences that the checkpoint skips.
        long known = own || mayHaveMerged()
                ? ManifestEditor.lastKnownSequence(manifest)
                : Math.max(sealed, manifest.lastInheritedSequence());
        // Only a merge after this MANIFEST can have put old and new records into one file.
        long conclusive = MergedFile.precedes(merged, manifest) ? sealed : 0;
        long end = RecordSearch.dataEnd(file, SegmentHeader.LENGTH);
        if (end == SegmentHeader.LENGTH) {
            return false;
        }
        long length = file.length();
        SegmentWalk walk = new SegmentWalk();
        walk.open(file, writer, id, SegmentHeader.LENGTH, length);
        SegmentWalk.DamageHandler skip = damage -> walk.offset() < end
                ? RecordSearch.next(file, writer, id, walk.offset() + 1, length, Long.MAX_VALUE)
                : length;
        for (RecordCursor record = walk.nextIntact(skip); record != null; record = walk.nextIntact(skip)) {
            if (record.sequence() > known || record.sequence() <= conclusive) {
                return record.sequence() > known;
            }
        }
        return walk.lastDropSequence() > known;
    }

    /** Whether this store may have merged segments that it inherited from a checkpoint. */
    private boolean mayHaveMerged() {
        RetentionState retention = manifest.retention();
        List<History.Epoch> epochs = manifest.history().epochs();
        return (merged != null && merged.storeId().equals(manifest.storeId()))
                || manifest.segments().stream()
                        .anyMatch(segment -> segment.storeId().equals(manifest.storeId()))
                || (retention != null
                        && !epochs.isEmpty()
                        && retention.from() > manifest.history().inheritedCeiling(manifest.storeId()));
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
