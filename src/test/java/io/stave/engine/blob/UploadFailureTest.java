package io.stave.engine.blob;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.PendingUpload;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.TestSettings;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests that failures and races during the commit or abort of an upload or writer lose no data. */
class UploadFailureTest extends BlobStore {

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory gate = new GateDirectory(disk);

    private Stave gated(boolean inline) {
        return Engine.open(gate, options, TestSettings.of(inline));
    }

    private static void quietClose(Stave store) {
        try {
            store.close();
        } catch (RuntimeException e) {
            return;
        }
    }

    @Test
    void rejectedCommitOfSmallValueCanBeRetried() {
        Stave begun = gated(true);
        byte[] value = bytes(1, 300);
        try (BlobWriter writer = begun.openWriter(KEY)) {
            writer.write(ByteBuffer.wrap(value));
            GateDirectory.Rule full = gate.fail(
                    FileOp.WRITE,
                    name -> name.endsWith(".seg"),
                    new io.stave.engine.io.NoSpaceException("no room", null));
            assertThrows(StoreFullException.class, writer::commit);
            gate.remove(full);
            writer.commit();
        }
        assertArrayEquals(value, begun.get(KEY));
        begun.close();
    }

    @Test
    void unreadableJournalDoesNotBlockOtherUploads() {
        Stave begun = gated(true);
        long bad = idOf(begun.beginUpload(KEY));
        GateDirectory.Rule unreadable =
                gate.fail(FileOp.OPEN, name -> name.endsWith(".upload"), new AccessDeniedException("a journal"));
        assertEquals(List.of(), begun.uploads());
        long good = idOf(begun.beginUpload(OTHER));
        gate.remove(unreadable);
        assertEquals(
                List.of(bad, good),
                begun.uploads().stream().map(PendingUpload::id).toList());
        begun.close();
    }

    @Test
    void journalUnreadableOnOpenIsKeptWithItsBlob() {
        Stave begun = gated(true);
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        begun.close();
        GateDirectory reopening = new GateDirectory(disk.afterCrash(CrashState.everything()));
        GateDirectory.Rule unreadable =
                reopening.fail(FileOp.OPEN, name -> name.endsWith(".upload"), new AccessDeniedException("a journal"));
        try (Stave reopened = Engine.open(reopening, options, INLINE)) {
            assertEquals(List.of(), reopened.uploads());
            reopening.remove(unreadable);
            try (BlobUpload resumed = reopened.resumeUpload(upload.id())) {
                resumed.commit();
            }
            assertArrayEquals(bytes(1, CHUNK), reopened.get(KEY));
        }
    }

    private static long idOf(BlobUpload begun) {
        try (begun) {
            return begun.id();
        }
    }

    @Test
    void abortAfterUncertainCommitLeavesOldOrNewValue() {
        Stave begun = gated(true);
        begun.put(KEY, bytes(1, 2000));
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(bytes(2, CHUNK)));
        gate.rule((act, name, position, length) -> {
            if (act == FileOp.FORCE && name.endsWith(".seg")) {
                throw new ForceFailedException(name, new IOException("EIO"));
            }
        });
        assertThrows(StoreFailedException.class, upload::commit);
        upload.abort();
        quietClose(begun);
        for (CrashState state : java.util.List.of(CrashState.everything(), CrashState.syncedOnly())) {
            try (Stave reopened = Engine.open(disk.afterCrash(state), options, INLINE)) {
                byte[] found = reopened.get(KEY);
                assertTrue(Arrays.equals(found, bytes(1, 2000)) || Arrays.equals(found, bytes(2, CHUNK)));
            }
        }
    }

    @Test
    void chunkOverwriteRetriesFailedInvalidationOfJournalEntry() {
        byte[] first = bytes(1, CHUNK);
        byte[] second = bytes(2, CHUNK);
        Stave begun = gated(true);
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(first));
        GateDirectory.Rule failing = gate.fail(FileOp.WRITE, name -> name.endsWith(".upload"), new IOException("EIO"));
        assertThrows(StoreIOException.class, () -> upload.write(0, ByteBuffer.wrap(second)));
        gate.remove(failing);
        // The second attempt fails after the data is on disk but before the journal entry is.
        boolean[] written = {false};
        gate.rule((act, name, position, length) -> {
            written[0] |= act == FileOp.FORCE && name.endsWith(".blob");
            if (act == FileOp.WRITE && name.endsWith(".upload") && written[0]) {
                throw new IOException("EIO");
            }
        });
        assertThrows(StoreIOException.class, () -> upload.write(0, ByteBuffer.wrap(second)));
        try (Stave reopened = Engine.open(disk.afterCrash(CrashState.everything()), options, INLINE);
                BlobUpload resumed = reopened.resumeUpload(upload.id())) {
            resumed.write(0, ByteBuffer.wrap(first));
            resumed.commit();
            assertArrayEquals(first, reopened.get(KEY));
        }
        quietClose(begun);
    }

    /** Otherwise the second write's bytes would be read with the first write's length. */
    @Test
    void chunkIsAbsentAfterFailedOverwrite() {
        Stave begun = gated(true);
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        boolean[] written = {false};
        GateDirectory.Rule failing = gate.rule((act, name, position, length) -> {
            written[0] |= act == FileOp.FORCE && name.endsWith(".blob");
            if (act == FileOp.WRITE && name.endsWith(".upload") && written[0]) {
                throw new IOException("EIO");
            }
        });
        assertThrows(StoreIOException.class, () -> upload.write(0, ByteBuffer.wrap(bytes(2, 40))));
        gate.remove(failing);
        assertTrue(upload.chunks().isEmpty());
        upload.write(0, ByteBuffer.wrap(bytes(2, 40)));
        upload.commit();
        assertArrayEquals(bytes(2, 40), begun.get(KEY));
        begun.close();
    }

    /** It is unknown whether the record survives the crash. */
    @Test
    void putWithFailedFsyncLeavesOldOrNewValue() {
        Stave begun = gated(true);
        begun.put(KEY, bytes(1, 2000));
        gate.fail(
                FileOp.FORCE,
                name -> name.endsWith(".seg"),
                new ForceFailedException("a segment", new IOException("EIO")));
        assertThrows(StoreFailedException.class, () -> begun.put(KEY, bytes(2, 2000)));
        SimulatedDirectory after = disk.afterCrash(CrashState.everything());
        quietClose(begun);
        try (Stave reopened = Engine.open(after, options, INLINE)) {
            assertArrayEquals(bytes(2, 2000), reopened.get(KEY), "its record was written");
        }
    }

    @Test
    void openUploadDoesNotExpire() {
        options = options.uploadLifetime(Duration.ofHours(1));
        Stave begun = gated(true);
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        clock.advance(Duration.ofHours(2).toMillis());
        begun.beginUpload(OTHER).close();
        upload.commit();
        assertArrayEquals(bytes(1, CHUNK), begun.get(KEY));
        begun.close();
    }

    @Test
    void uploadDoesNotExpireDuringCommit() {
        options = options.uploadLifetime(Duration.ofHours(1));
        Stave begun = gated(true);
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        clock.advance(Duration.ofHours(2).toMillis());
        boolean[] done = {false};
        gate.rule((act, name, position, length) -> {
            if (act == FileOp.DELETE && name.endsWith(".upload") && !done[0]) {
                done[0] = true;
                begun.beginUpload(OTHER).close();
            }
        });
        upload.commit();
        assertTrue(done[0]);
        assertArrayEquals(bytes(1, CHUNK), begun.get(KEY));
        begun.close();
    }

    @Test
    void committedUploadWithLeftoverJournalCannotBeResumed() {
        Stave begun = gated(true);
        BlobUpload upload = begun.beginUpload(KEY);
        upload.write(0, ByteBuffer.wrap(bytes(1, CHUNK)));
        gate.fail(FileOp.DELETE, name -> name.endsWith(".upload"), new IOException("EIO"));
        upload.commit();
        assertArrayEquals(bytes(1, CHUNK), begun.get(KEY));
        try {
            begun.resumeUpload(upload.id()).abort();
        } catch (IllegalArgumentException e) {
            // Expected: there is none.
        }
        assertArrayEquals(bytes(1, CHUNK), begun.get(KEY));
        begun.close();
    }

    @Test
    void closeDoesNotHangOnFailingBeginUpload() throws Exception {
        Stave begun = gated(false);
        Thread closer = new Thread(() -> quietClose(begun));
        boolean[] armed = {true};
        gate.rule((act, name, position, length) -> {
            if (act == FileOp.FORCE_NAMES
                    && armed[0]
                    && Thread.currentThread().getName().equals("uploader")) {
                armed[0] = false;
                closer.start();
                while (!Background.isBlocked(closer) && closer.getState() != Thread.State.TERMINATED) {
                    Thread.onSpinWait();
                }
                throw new IOException("EIO");
            }
        });
        Thread uploader = new Thread(
                () -> {
                    try {
                        begun.beginUpload(KEY).close();
                    } catch (RuntimeException e) {
                        return;
                    }
                },
                "uploader");
        uploader.setDaemon(true);
        closer.setDaemon(true);
        uploader.start();
        uploader.join(TimeUnit.SECONDS.toMillis(10));
        closer.join(TimeUnit.SECONDS.toMillis(10));
        assertFalse(armed[0], "the fault was not injected");
        assertFalse(uploader.isAlive(), "beginUpload is blocked by close");
        assertFalse(closer.isAlive(), "close is blocked by beginUpload");
    }
}
