package io.stave.engine.blob;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.format.blob.BlobOutput;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that an open deletes exactly those blobs that no record references. */
class BlobInventoryTest extends BlobStore {

    /** With and without hints. */
    @Test
    void blobsAreRecoveredWithAndWithoutHintFiles() throws IOException {
        store.put(KEY, bytes(1, 3000));
        store.put(OTHER, bytes(2, 3000));
        store.put(OTHER, bytes(3, 2000));
        for (String suffix : List.of("none", ".hint")) {
            closeStore();
            for (String name : directory.list()) {
                boolean unused = name.endsWith(suffix) && directory.delete(name);
            }
            open();
            assertEquals(2, blobs().size());
            assertArrayEquals(bytes(1, 3000), store.get(KEY));
            assertArrayEquals(bytes(3, 2000), store.get(OTHER));
        }
        store.delete(OTHER);
        assertEquals(1, blobs().size());
    }

    @Test
    void unreadableRecordPreventsBlobDeletion() throws IOException {
        store.put(KEY, bytes(1, 3000));
        store.put(OTHER, bytes(2, 3000));
        closeStore();
        List<String> before = blobs();
        String segment = directory.list().stream()
                .filter(name -> SegmentNames.parse(name).isPresent())
                .findFirst()
                .orElseThrow();
        byte[] damaged = directory.content(segment);
        damaged[SegmentHeader.LENGTH + RecordFormat.HEADER_LENGTH + KEY.length + 4] ^= 1;
        directory.damage(segment, damaged);
        open();
        assertThrows(CorruptionException.class, () -> store.get(KEY));
        assertArrayEquals(bytes(2, 3000), store.get(OTHER));
        assertEquals(before, blobs());
        assertTrue(directory.exists(HintFile.name(SegmentNames.parse(segment).orElseThrow())));
    }

    @Test
    void openRejectsStaleManifestWithoutDeletingBlobs() throws IOException {
        store.put(KEY, bytes(1, 10));
        closeStore();
        byte[] older = directory.content(ManifestFile.NAME);
        open();
        store.put(KEY, bytes(1, 3000));
        closeStore();
        directory.damage(ManifestFile.NAME, older);
        List<String> before = blobs();
        assertEquals(1, before.size());
        assertRefused();
        assertEquals(before, blobs());
        resetStore();
    }

    @Test
    void openRejectsDirectoryWithBlobsButNoManifest() throws IOException {
        store.put(KEY, bytes(1, 3000));
        closeStore();
        for (String name : directory.list()) {
            boolean unused = !name.endsWith(".blob") && directory.delete(name);
        }
        assertRefused();
        assertEquals(1, blobs().size());
        resetStore();
    }

    @Test
    void uploadJournalWithoutBlobFileIsDeleted() throws IOException {
        try (BlobUpload upload = store.beginUpload(KEY)) {
            upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        }
        closeStore();
        directory.delete(blobs().get(0));
        open();
        assertEquals(List.of(), store.uploads());
        assertEquals(List.of(), uploads());
    }

    @Test
    void corruptUploadJournalIsDeletedWithItsBlobFile() throws IOException {
        try (BlobUpload upload = store.beginUpload(KEY)) {
            upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        }
        closeStore();
        byte[] damaged = directory.content(uploads().get(0));
        damaged[70] ^= 1;
        directory.damage(uploads().get(0), damaged);
        open();
        assertEquals(List.of(), uploads());
        assertEquals(List.of(), blobs());
    }

    /** Even if the upload's blob is gone: only a newer release knows what else the journal means. */
    @Test
    void uploadJournalOfNewerFormatIsRejected() throws IOException {
        BlobUpload upload = store.beginUpload(KEY);
        closeStore();
        directory.delete(blobs().get(0));
        String journal = uploads().get(0);
        ByteBuffer newer =
                FileHeader.begin(UploadJournal.MAGIC, UploadJournal.VERSION + 1, new StoreId(1, 2), upload.id());
        FileHeader.writeChecksum(newer);
        byte[] bytes = directory.content(journal);
        newer.get(bytes, 0, FileHeader.LENGTH);
        directory.damage(journal, bytes);
        SimulatedDirectory refused = directory;
        assertThrows(FormatVersionException.class, this::open);
        directory = refused.afterCrash(CrashState.everything());
        assertEquals(List.of(journal), uploads());
        resetStore();
    }

    /** Its id was never reserved in this store. */
    @Test
    void blobOfAnotherStoreIsRejected() throws IOException {
        closeStore();
        BlobOutput.create(directory, new StoreId(1, 2), 1, 0, CHUNK).close();
        assertRefused();
        assertEquals(1, blobs().size());
        resetStore();
    }

    private void assertRefused() {
        SimulatedDirectory refused = directory;
        assertThrows(CorruptionException.class, this::open);
        directory = refused.afterCrash(CrashState.everything());
    }

    private void resetStore() {
        directory = new SimulatedDirectory();
        open();
    }
}
