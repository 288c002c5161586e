package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreLockedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;
import java.util.List;

/** Calls that the store must refuse with the documented exception. Later steps show that they have changed nothing. */
final class Misuse {

    private final Simulation run;
    private final Dice dice;
    private final int key;

    Misuse(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
        this.key = run.anyKey(dice);
    }

    void any() {
        Runnable misuse = dice.of(
                this::openTwice,
                this::useWriter,
                this::useUpload,
                this::writeInsideTransaction,
                this::checkpointOverOtherData);
        run.ledger.make(Check.REFUSAL, misuse);
    }

    /** An injected fault may come first. */
    private static <E extends RuntimeException> E refused(Class<E> type, Runnable call) {
        try {
            call.run();
        } catch (RuntimeException e) {
            if (e instanceof StaveException && !type.isInstance(e)) {
                throw e;
            }
            return assertInstanceOf(type, e);
        }
        return fail("expected " + type.getSimpleName());
    }

    private void openTwice() {
        run.log("open the store in a second process");
        run.host.heal();
        SimulatedDirectory disk = run.host.disk();
        ProcessDirectory second = run.host.access(disk);
        if (!run.host.needsRestart()) {
            StoreLockedException locked = refused(
                    StoreLockedException.class, () -> Engine.open(second, run.host.options(), run.host.settings()));
            assertTrue(locked.pid().isPresent() || run.host.faults.hindrance() != null, "the owner is not named");
            assertEquals(List.of(), second.held());
        }
    }

    /** The destination is another store, its checkpoint, or what is left of either without a MANIFEST. */
    private void checkpointOverOtherData() {
        run.log("take a checkpoint into a directory with other data");
        SimulatedDirectory files = new SimulatedDirectory();
        SimulatedDirectory checkpoint = new SimulatedDirectory();
        try (Stave other = Engine.open(run.host.access(files), Configuration.plainOptions(), run.host.settings())) {
            other.put(run.keys.key(key), new byte[1]);
            StoreInternals.checkpoint(other, run.host.access(checkpoint));
        }
        SimulatedDirectory target = dice.of(files, checkpoint);
        boolean lacksManifest = dice.oneIn(2);
        if (lacksManifest) {
            Disks.delete(target, ManifestFile.NAME);
        }
        String segment = Disks.list(target, ".seg").get(0);
        byte[] content = Disks.read(target, segment);
        Class<? extends RuntimeException> type =
                lacksManifest ? CorruptionException.class : IllegalArgumentException.class;
        refused(type, () -> StoreInternals.checkpoint(run.host.store(), run.host.access(target)));
        assertArrayEquals(content, Disks.read(target, segment));
    }

    private void useWriter() {
        run.log("misuse a writer");
        ByteBuffer bytes = ByteBuffer.allocate(dice.upTo(2000));
        BlobWriter writer = run.store().openWriter(run.keys.key(key), WriteOptions.defaults());
        try (writer) {
            assertEquals(bytes.capacity(), writer.write(bytes));
            assertEquals(bytes.capacity(), writer.length());
            refused(IllegalArgumentException.class, () -> writer.expect(bytes.capacity() - 1));
            writer.expect(bytes.capacity() + 1L);
            refused(IllegalStateException.class, writer::commit);
        }
        refused(IllegalStateException.class, () -> writer.write(bytes.clear()));
        refused(IllegalStateException.class, () -> writer.expect(1 << 20));
        refused(IllegalStateException.class, writer::commit);
    }

    private void useUpload() {
        run.log("misuse an upload");
        BlobUpload upload = run.store().beginUpload(run.keys.key(key));
        try (upload) {
            int length = upload.chunkLength();
            refused(IllegalStateException.class, () -> run.store().resumeUpload(upload.id()));
            refused(IllegalArgumentException.class, () -> upload.write(0, ByteBuffer.allocate(0)));
            refused(IllegalArgumentException.class, () -> upload.write(0, ByteBuffer.allocate(length + 1)));
            refused(IllegalArgumentException.class, () -> upload.write(-1, ByteBuffer.allocate(1)));
            upload.write(1, ByteBuffer.allocate(length));
            refused(IllegalStateException.class, () -> upload.commit(WriteOptions.defaults()));
            upload.write(0, ByteBuffer.allocate(length - 1));
            refused(IllegalStateException.class, () -> upload.commit(WriteOptions.defaults()));
            upload.abort();
        }
        refused(IllegalStateException.class, upload::chunks);
        refused(IllegalArgumentException.class, () -> run.store().resumeUpload(upload.id()));
    }

    /** The function invalidates its own read. Its first direct write is applied, and the second refused. */
    private void writeInsideTransaction() {
        if (run.host.faults.hindrance() != null || run.includesDiskErrors() || run.configuration.observed()) {
            useWriter();
            return;
        }
        run.log("write directly to the store in a transaction");
        run.host.heal();
        int[] attempts = {0};
        refused(
                IllegalStateException.class,
                () -> run.store().runInTransaction(transaction -> {
                    assertTrue(++attempts[0] <= 2, "a function invalidates itself again and again");
                    byte[] unused = transaction.get(run.keys.key(key));
                    Effect.Put put = run.workload.put(key, new byte[] {1}, Value.NO_EXPIRY);
                    Writes.make(run, dice, writes -> writes.putOne(put));
                    transaction.delete(run.keys.key(key));
                }));
        assertEquals(2, attempts[0]);
    }
}
