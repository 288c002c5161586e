package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Durability;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.function.Executable;

/** A blob that is refused, fails or meets a close leaves no file. One that is acknowledged is durable. */
final class BlobFaultDrill {

    private static final int LENGTH = 3 * SideStore.BLOB_THRESHOLD;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private BlobFaultDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, SmallVolume.KEYS)) {
            BlobFaultDrill drill = new BlobFaultDrill(run, dice, side);
            run.ledger.make(Check.BLOB_FILES, () -> {
                run.inTurn(
                                dice,
                                drill::failEachCall,
                                drill::fullDisk,
                                drill::inBatches,
                                drill::closeMeanwhile,
                                drill::duringLoad,
                                drill::misuse,
                                drill::failResume,
                                drill::uncertainCommit)
                        .run();
                drill.assertNoOtherFiles();
            });
            side.check();
        }
    }

    private void assertNoOtherFiles() {
        run.idle(Duration.ofSeconds(2));
        assertEquals(side.liveBlobs(side.files), Disks.list(side.files, ".blob"));
        assertEquals(List.of(), Disks.list(side.files, ".upload"));
        assertEquals(
                List.of(),
                side.process().held().stream()
                        .filter(name -> name.matches(".*[.](blob|upload)"))
                        .toList());
    }

    private void failEachCall() {
        side.options = side.options.segmentLength(1 << 20);
        Stave store = side.open();
        side.put(0, LENGTH);
        byte[] value = side.value(LENGTH);
        List<Runnable> writes = List.of(
                () -> side.put(0, LENGTH),
                () -> {
                    try (BlobWriter writer = store.openWriter(side.keys.key(1))) {
                        writer.write(ByteBuffer.wrap(value));
                        side.wrote(1, writer.commit(), value);
                    }
                },
                () -> store.beginUpload(side.keys.key(2)).abort());
        for (Runnable write : writes) {
            for (int call = 1; call <= 7; call++) {
                run.idle(Duration.ofSeconds(2));
                side.files.failAt(call, Fault.EIO_LATE.on(Fault.Call.CREATE, Fault.Call.WRITE));
                try {
                    write.run();
                    side.assertHolds(side.files.afterCrash(CrashState.syncedOnly()), side.versions);
                } catch (StoreIOException e) {
                    run.log(e.toString());
                }
                side.files.heal();
                assertNoOtherFiles();
            }
        }
        BlobUpload begun = store.beginUpload(side.keys.key(2));
        try (Stave crashed = side.open(side.files.afterCrash(CrashState.syncedOnly()))) {
            crashed.resumeUpload(begun.id()).abort();
        }
        begun.abort();
        undeletedJournal(value);
    }

    /** A committed upload must not be committed or aborted again. */
    private void undeletedJournal(byte[] value) {
        BlobUpload upload = side.store().beginUpload(side.keys.key(2));
        upload.write(0, ByteBuffer.wrap(value, 0, SideStore.BLOB_THRESHOLD));
        side.process().refusesToDelete = name -> name.endsWith(".upload");
        side.wrote(2, upload.commit(), Arrays.copyOf(value, SideStore.BLOB_THRESHOLD));
        assertEquals(List.of(), side.store().uploads());
        assertThrows(IllegalArgumentException.class, () -> side.store().resumeUpload(upload.id()));
        side.reopen();
    }

    /** It is refused before it takes the space of others, and fits again as soon as one is deleted. */
    private void fullDisk() {
        SmallVolume volume = new SmallVolume(run, side);
        side.options = side.options.blobThreshold(3_000);
        Stave store = side.open();
        side.put(0, 50_000);
        volume.fillUntil(30_000);
        run.idle(Duration.ofSeconds(20));
        long spare = volume.spare();
        assertThrows(StoreFullException.class, () -> side.put(1, (int) spare + 1));
        try (BlobWriter writer = store.openWriter(side.keys.key(1))) {
            assertThrows(StoreFullException.class, () -> writer.expect(spare + 1));
        }
        try (BlobWriter writer = store.openWriter(side.keys.key(1))) {
            StoreFullException refusal = assertThrows(
                    StoreFullException.class, () -> writer.write(ByteBuffer.allocate((int) spare - 2_000)));
            assertEquals(spare - volume.spare(), refusal.needed().orElseThrow(), 1_000, "what it has written so far");
            side.put(2, 2_000);
            assertThrows(IllegalStateException.class, writer::commit);
        }
        byte[] value = side.value((int) spare - 5_000);
        try (BlobWriter writer = store.openWriter(side.keys.key(1)).expect(value.length)) {
            writer.write(ByteBuffer.wrap(value));
            side.wrote(1, writer.expect(value.length).commit(), value);
        }
        reuseSpace();
    }

    /** A blob waits for a slow deletion that makes room. An announced length reserves nothing. */
    private void reuseSpace() {
        side.process().refusesToDelete = name -> {
            run.scheduler.sleep(name.endsWith(".blob") ? Duration.ofSeconds(1).toNanos() : 0);
            return false;
        };
        side.delete(0);
        side.put(3, 45_000);
        side.delete(3);
        try (BlobWriter writer = side.store().openWriter(side.keys.key(3))) {
            writer.write(ByteBuffer.allocate(10_000));
        }
        try (BlobWriter writer = side.store().openWriter(side.keys.key(3)).expect(30_000)) {
            side.put(4, (int) side.store().health().disk().spareBytes() - 10_000);
            StoreFullException refusal =
                    assertThrows(StoreFullException.class, () -> writer.write(ByteBuffer.allocate(30_000)));
            assertTrue(refusal.needed().isPresent(), () -> "a stream has filled the disk: " + refusal);
        }
    }

    /** Long values of a batch become blobs, once, and only if its conditions hold. */
    private void inBatches() {
        side.settings = side.settings.withLargeBytes(600);
        Stave store = side.open();
        long version = side.put(0, 10);
        byte[] value = side.value(601);
        Batch batch = new Batch()
                .put(side.keys.key(1), value)
                .put(side.keys.key(2), new byte[600])
                .put(side.keys.key(3), value, WriteOptions.defaults().keepExpiry(true));
        long created = run.hardware.blobsCreated();
        assertEquals(
                1,
                store.apply(batch.require(side.keys.key(0), version).require(side.keys.key(0), 0))
                        .failedCondition());
        assertEquals(created, run.hardware.blobsCreated(), "blobs are written for a known conflict");

        // The expiry that the batch finds is not the one that it has to keep, so it is encoded twice.
        side.slowDownFsyncs(Duration.ofSeconds(1));
        WriteOptions expiring =
                WriteOptions.defaults().durability(Durability.SYNC).timeToLive(Duration.ofDays(1));
        CompletableFuture<?> pending = store.putAsync(side.keys.key(3), new byte[1], expiring);
        byte[] other = side.value(700);
        BatchResult result = store.apply(new Batch()
                .put(side.keys.key(1), value)
                .put(side.keys.key(3), other, WriteOptions.defaults().keepExpiry(true))
                .put(new byte[1], new byte[600]));
        store.delete(new byte[1]);
        Simulation.join(pending);
        side.wrote(1, result.version(0), value);
        side.wrote(3, result.version(1), other);
        assertEquals(created + 2, run.hardware.blobsCreated());
        side.process().beforeSegmentSync = () -> {};

        // An append that is undone leaves no blob.
        side.process().refusesToWrite = name -> name.endsWith(".seg");
        assertThrows(StoreFullException.class, () -> side.putBatch(4, 6, 700));
        side.process().refusesToWrite = name -> false;
    }

    /** The close waits for the put, which either succeeds or deletes its file. */
    private void closeMeanwhile() {
        side.settings = side.settings.withLargeBytes(600);
        for (int i = 0; i < 12; i++) {
            Stave store = side.open();
            side.put(0, 10);
            boolean inBatch = i == 0 || dice.oneIn(2);
            long pause = i == 0 ? Duration.ofSeconds(2).toNanos() : 0;
            side.process().refusesToCreate = name -> {
                run.scheduler.sleep(name.endsWith(".blob") ? pause : 0);
                return false;
            };
            byte[] value = side.value(LENGTH);
            CompletableFuture<?> put = run.scheduler.start(() -> {
                try {
                    side.wrote(
                            1,
                            inBatch
                                    ? store.apply(new Batch().put(side.keys.key(1), value))
                                            .firstVersion()
                                    : store.put(side.keys.key(1), value),
                            value);
                } catch (StoreClosedException e) {
                    run.log("the put is too late");
                }
            });
            run.scheduler.sleep(pause / 2 + dice.upTo(3 * run.configuration.fsyncNanos()));
            store.close();
            List<String> left = Disks.list(side.files, ".blob");
            Simulation.join(put);
            side.close();
            assertEquals(side.liveBlobs(side.files), left);
        }
        side.open();
    }

    /**
     * A short process deletes the blob that it replaces, although it never loads its keydir. A reader then finds the
     * new one, and the remembered size follows each write.
     */
    private void duringLoad() {
        side.settings = side.settings.withImageKeys(2);
        side.open();
        side.putBatch(1, 20, 10);
        side.put(0, LENGTH);
        assertEquals(20, side.store().size());
        side.seal();
        run.idle(Duration.ofSeconds(20));
        for (int i = 0; i < 3; i++) {
            side.reopen();
            assertEquals(0, side.store().putIfAbsent(side.keys.key(0), new byte[LENGTH]));
            side.put(1, 10);
            side.delete(2 + i);
            assertEquals(19, side.store().size());
            side.put(20 + i, 10);
            side.put(0, LENGTH);
            assertEquals(20, side.store().size());
            try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
                assertEquals(side.versions[0], side.read(reader, 0));
            }
            side.close();
            assertEquals(side.liveBlobs(side.files), Disks.list(side.files, ".blob"));
        }
        side.open();
    }

    /** A writer counts only the bytes that are still to come, and neither it nor a closed store takes further calls. */
    private void misuse() {
        side.options = side.options.uploadLifetime(Duration.ofSeconds(Long.MAX_VALUE));
        Stave store = side.open();
        byte[] key = side.keys.key(0);
        BlobWriter writer = store.openWriter(key);
        writer.write(ByteBuffer.allocate(LENGTH));
        assertDoesNotThrow(() -> writer.stream().close());
        assertThrows(IllegalStateException.class, () -> writer.expect(LENGTH));
        BlobUpload upload = store.beginUpload(key);
        upload.close();
        side.reopen();
        side.store().resumeUpload(upload.id()).abort();
        List<Executable> calls = List.of(
                () -> store.openWriter(key),
                () -> store.beginUpload(key),
                () -> store.resumeUpload(upload.id()),
                store::uploads);
        calls.forEach(call -> assertThrows(StoreClosedException.class, call));
    }

    /** An upload that cannot be read is reported, and can be resumed later. */
    private void failResume() {
        Stave store = side.open();
        BlobUpload upload = store.beginUpload(side.keys.key(0));
        upload.close();
        String journal = BlobNames.upload(upload.id());
        side.process().unreadable.add(journal);
        assertEquals(List.of(), store.uploads());
        run.assertWarned(journal + " cannot be read");
        side.process().unreadable.clear();
        run.idle(Duration.ofSeconds(2));
        for (int call = 1; call <= 4; call++) {
            side.files.failAt(call, Fault.EIO.on(Fault.Call.OPEN));
            try {
                store.resumeUpload(upload.id()).close();
            } catch (StoreIOException e) {
                run.log(e.toString());
            }
            side.files.heal();
        }
        store.resumeUpload(upload.id()).abort();
    }

    /** The record may be in the log, so an abort must leave the blob to the next open. */
    private void uncertainCommit() {
        side.open();
        side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        BlobUpload upload = side.store().beginUpload(side.keys.key(1));
        upload.write(0, ByteBuffer.allocate(10));
        side.process().beforeSegmentSync = () -> side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE));
        side.failed = true;
        assertThrows(StoreFailedException.class, upload::commit);
        upload.abort();
        assertTrue(side.files.has(BlobNames.blob(upload.id()))
                && !side.process().held().contains(BlobNames.upload(upload.id())));
        side.reopen();
        side.store()
                .uploads()
                .forEach(left -> side.store().resumeUpload(left.id()).abort());
        side.put(1, 10);
    }
}
