package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** An upload that meets a fault or a close keeps only intact chunks, and leaves no file open. */
final class UploadDrill {

    private static final int CHUNK = SideStore.BLOB_THRESHOLD;

    private final Simulation run;
    private final SideStore side;
    private final byte[] key;

    private UploadDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.key = side.keys.key(0);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, 2)) {
            UploadDrill drill = new UploadDrill(run, side);
            side.options = side.options.uploadLifetime(Duration.ofHours(1));
            side.open();
            side.putAll(10);
            run.idle(Duration.ofSeconds(3));
            run.ledger.make(Check.UPLOAD, () -> {
                drill.failReplacement();
                drill.abort();
                drill.loseJournal();
                drill.refuseWrongVersions();
                run.inTurn(dice, drill::closeDuringBegin, drill::beginAfterClose, drill::failBegin, drill::stop)
                        .run();
            });
            side.check();
        }
    }

    private void assertNoOpenFile() {
        assertEquals(
                List.of(),
                side.process().held().stream()
                        .filter(name -> name.matches(".*[.](blob|upload)"))
                        .toList());
    }

    /** A chunk whose bytes are overwritten is missing until the new ones are acknowledged. */
    private void failReplacement() {
        BlobUpload upload = side.store().beginUpload(key);
        upload.write(0, ByteBuffer.wrap(side.value(CHUNK)));
        boolean[] overwritten = {false};
        side.process().refusesToWrite = name -> {
            overwritten[0] |= name.endsWith(".blob");
            return overwritten[0] && name.endsWith(".upload");
        };
        byte[] value = side.value(CHUNK);
        assertThrows(StoreFullException.class, () -> upload.write(0, ByteBuffer.wrap(value)));
        side.process().refusesToWrite = name -> false;
        upload.close();
        try (BlobUpload resumed = side.store().resumeUpload(upload.id())) {
            assertEquals(Set.of(), resumed.chunks());
            resumed.write(0, ByteBuffer.wrap(value));
            assertEquals(0, resumed.commitIf(side.versions[1], SYNC));
            side.wrote(0, resumed.commitIf(side.versions[0], SYNC), value);
        }
        assertEquals(List.of(), Disks.list(side.files, ".upload"));
        side.check();
    }

    /** An abort is durable, and final even if the journal cannot be deleted. */
    private void abort() {
        side.store().beginUpload(key).abort();
        assertEquals(List.of(), Disks.list(side.files.afterCrash(CrashState.syncedOnly()), ".upload"));
        BlobUpload upload = side.store().beginUpload(key);
        side.process().refusesToDelete = name -> name.endsWith(".upload");
        upload.abort();
        assertEquals(List.of(), side.store().uploads());
        side.reopen();
    }

    /** Another program deletes the journal while it is read. */
    private void loseJournal() {
        BlobUpload upload = side.store().beginUpload(key);
        upload.close();
        String journal = BlobNames.upload(upload.id());
        side.process().onRead = name -> Disks.deleteIf(name.equals(journal), side.files, journal);
        assertThrows(IllegalArgumentException.class, () -> side.store().resumeUpload(upload.id()));
        assertNoOpenFile();
    }

    /** A negative version is a wrong argument, which ends no writer. */
    private void refuseWrongVersions() {
        assertThrows(IllegalArgumentException.class, () -> side.store().compareAndSet(key, -1, key));
        byte[] value = side.value(3 * CHUNK);
        try (BlobWriter writer = side.store().openWriter(key)) {
            writer.write(ByteBuffer.wrap(value));
            assertThrows(IllegalArgumentException.class, () -> writer.commitIf(-1));
            side.wrote(0, writer.commit(), value);
        }
    }

    /** The caller gets no upload that it could close, so the store has to. */
    private void closeDuringBegin() {
        Stave store = side.store();
        side.process().refusesToCreate = name -> {
            if (name.endsWith(".upload")) {
                Simulation.join(run.scheduler.start(store::close));
            }
            return false;
        };
        assertThrows(StoreClosedException.class, () -> store.beginUpload(key));
        side.reopen();
    }

    /** A closed store deletes no expired upload, which by then may belong to another process. */
    private void beginAfterClose() {
        Stave store = side.store();
        store.beginUpload(key).close();
        side.close();
        run.scheduler.shiftClock(Duration.ofHours(2).toMillis());
        Map<String, ByteBuffer> before = Disks.contents(side.files);
        assertThrows(StoreClosedException.class, () -> store.beginUpload(key));
        assertEquals(before, Disks.contents(side.files));
        side.open();
    }

    /** The heap runs out while the journal is created, or the fsync of the directory fails. */
    private void failBegin() {
        side.process().refusesToCreate = name -> {
            if (name.endsWith(".upload")) {
                throw new OutOfMemoryError(ErrorDrill.INJECTED);
            }
            return false;
        };
        assertThrows(OutOfMemoryError.class, () -> side.store().beginUpload(key));
        assertNoOpenFile();
        side.process().refusesToCreate = name -> {
            if (name.endsWith(".upload")) {
                side.files.failFrom(1, Fault.EIO.on(Fault.Call.FORCE_NAMES));
            }
            return false;
        };
        assertThrows(StoreFailedException.class, () -> side.store().beginUpload(key));
        assertNoOpenFile();
        side.files.heal();
        side.reopen();
    }

    /** The failed fsync of a chunk stops the store, also for a stream and a write that have already begun (I8). */
    private void stop() {
        Stave store = side.store();
        BlobUpload upload = store.beginUpload(key);
        BlobWriter writer = store.openWriter(key);
        writer.write(ByteBuffer.allocate(3 * CHUNK));
        run.idle(Duration.ofSeconds(5));
        boolean[] syncing = {false};
        boolean[] stopped = {false};
        side.process().beforeSegmentSync = () -> {
            syncing[0] = true;
            run.scheduler.await(() -> stopped[0]);
        };
        CompletableFuture<?> ahead = side.putAsync(1, 10, SYNC);
        run.scheduler.await(() -> syncing[0]);
        CompletableFuture<?> queued = side.putAsync(0, 10, WriteOptions.defaults());
        side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE));
        try {
            assertThrows(StoreFailedException.class, () -> upload.write(0, ByteBuffer.allocate(CHUNK)));
        } finally {
            stopped[0] = true;
        }
        assertThrows(StoreFailedException.class, () -> writer.write(ByteBuffer.allocate(3 * CHUNK)));
        Simulation.join(ahead);
        assertThrows(StoreFailedException.class, () -> Simulation.join(queued));
    }
}
