package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.PendingUpload;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.engine.io.CrashState;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Streams and uploads values, and knows after each call which blob files must exist. */
final class BlobDrill {

    private static final int KEYS = 4;
    private static final Duration UPLOAD_LIFETIME = Duration.ofHours(1);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final int threshold;
    private final int chunk;

    private BlobDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.threshold = dice.of(512, 700, 2048);
        this.chunk = dice.of(512, 1024, 4096);
        side.options =
                side.options.blobThreshold(threshold).blobChunkLength(chunk).uploadLifetime(UPLOAD_LIFETIME);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            BlobDrill drill = new BlobDrill(run, dice, side);
            side.open();
            for (int i = 0; i < 10; i++) {
                run.ledger.make(Check.BLOB_FILES, () -> {
                    dice.<Runnable>of(
                                    drill::stream,
                                    drill::stream,
                                    drill::upload,
                                    drill::abandonUploads,
                                    drill::retry,
                                    drill::failCondition,
                                    drill::closeDuringPut,
                                    drill::pin)
                            .run();
                    run.idle(Duration.ofSeconds(2));
                    assertEquals(side.liveBlobs(side.files), Disks.list(side.files, ".blob"));
                    assertEquals(List.of(), Disks.list(side.files, ".upload"));
                    assertEquals(List.of(), side.store().uploads());
                });
                side.check();
            }
        }
    }

    private int blobFiles() {
        return Disks.list(side.files, ".blob").size();
    }

    private void stream() {
        int key = side.anyKey();
        byte[] value = side.value(dice.of(threshold, threshold + 1, chunk, 2 * chunk, dice.upTo(5 * chunk)));
        int before = blobFiles();
        run.log("stream " + value.length + " bytes");
        BlobWriter writer = side.store().openWriter(side.keys.key(key));
        if (dice.oneIn(2)) {
            writer.expect(value.length);
        }
        for (int at = 0; at < value.length; at = (int) writer.length()) {
            if (dice.oneIn(4)) {
                write(writer.stream(), value[at]);
                assertEquals(at + 1, writer.length());
            } else {
                int length = Math.min(value.length - at, dice.upTo(3 * chunk));
                assertEquals(length, writer.write(ByteBuffer.wrap(value, at, length)));
            }
        }
        if (dice.oneIn(2)) {
            writer.expect(value.length);
        }
        assertTrue(value.length > threshold || blobFiles() == before, "a short value has a file");
        assertTrue(value.length <= 2 * Math.max(threshold, chunk) || blobFiles() > before, "a long value is in memory");
        assertTrue(writer.isOpen());
        Class<? extends RuntimeException> afterwards = IllegalStateException.class;
        switch (dice.below(5)) {
            case 0 -> writer.close();
            case 2 -> {
                long replaced = side.put(key, 10);
                // The condition holds when the commit begins, and fails by the time that the blob is complete.
                CompletableFuture<?> other = run.scheduler.start(() -> side.put(key, 20));
                long version = writer.commitIf(replaced);
                Simulation.join(other);
                assertTrue(version < side.versions[key], "the condition has missed a put");
            }
            case 1 -> {
                side.close();
                assertEquals(before, blobFiles(), "a close leaves the file of an open writer");
                side.open();
                afterwards = StoreClosedException.class;
            }
            default -> {
                side.wrote(key, dice.oneIn(2) ? writer.commit() : writer.commitIf(side.versions[key]), value);
                try (BlobReader reader = side.store().openReader(side.keys.key(key))) {
                    assertEquals(value.length > threshold, reader.inBlob());
                }
                if (dice.oneIn(3)) {
                    side.reopen();
                }
            }
        }
        assertFalse(writer.isOpen());
        assertThrows(afterwards, writer::length);
    }

    private static void write(OutputStream stream, byte one) {
        try {
            stream.write(one);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** After a crash while a chunk is replaced, the upload has its old bytes or its new ones, or lacks it. */
    private void upload() {
        int key = side.anyKey();
        byte[] value = side.value(chunk + dice.upTo(chunk));
        ByteBuffer first = ByteBuffer.wrap(value, 0, chunk);
        run.log("upload " + value.length + " bytes, and replace a chunk");
        BlobUpload upload = side.store().beginUpload(side.keys.key(key));
        upload.write(1, ByteBuffer.wrap(value, chunk, value.length - chunk));
        upload.write(0, first);
        long changes = run.hardware.changes();
        upload.write(0, first);
        assertEquals(changes, run.hardware.changes(), "equal bytes are written again");
        PendingUpload listed = side.store().uploads().get(0);
        assertEquals(
                List.of(upload.id(), 2L, (long) value.length),
                List.of(listed.id(), (long) listed.chunks(), listed.bytes()));
        byte[] other = side.value(chunk);
        side.store().sync();
        side.process().dieAfter(dice.below(10));
        try {
            upload.write(0, ByteBuffer.wrap(other));
        } catch (StaveException e) {
            assertTrue(side.process().isDead(), e::toString);
        }
        cutPower();
        try (BlobUpload resumed = side.store().resumeUpload(upload.id())) {
            assertTrue(resumed.chunks().contains(1));
            assertArrayEquals(side.keys.key(key), resumed.key());
            assertEquals(chunk, resumed.chunkLength());
            if (!resumed.chunks().contains(0)) {
                resumed.write(0, first);
            }
            if (dice.oneIn(4)) {
                resumed.abort();
            } else {
                long version = dice.oneIn(2) ? resumed.commit() : resumed.commitIf(side.versions[key], SideStore.SYNC);
                if (!Arrays.equals(value, side.store().get(side.keys.key(key)))) {
                    System.arraycopy(other, 0, value, 0, chunk);
                }
                side.wrote(key, version, value);
            }
            assertThrows(IllegalStateException.class, resumed::commit);
            assertThrows(IllegalStateException.class, resumed::chunks);
            assertThrows(IllegalStateException.class, () -> resumed.write(0, first));
        }
        if (dice.oneIn(2)) {
            cutPower();
        }
        assertThrows(IllegalArgumentException.class, () -> side.store().resumeUpload(upload.id()));
    }

    private void cutPower() {
        side.kill();
        side.files = side.files.afterCrash(CrashState.random(dice.seed()));
        side.open();
    }

    /** Only an upload that is both old and closed is deleted, by the next upload or open. */
    private void abandonUploads() {
        run.log("abandon uploads");
        BlobUpload old = side.store().beginUpload(new byte[1]);
        BlobUpload open = side.store().beginUpload(new byte[2]);
        old.close();
        run.scheduler.shiftClock(UPLOAD_LIFETIME.toMillis() / 2);
        BlobUpload young = side.store().beginUpload(new byte[3]);
        young.close();
        assertEquals(3, side.store().uploads().size());
        run.scheduler.shiftClock(UPLOAD_LIFETIME.toMillis() / 2 + 1000);
        boolean reopens = dice.oneIn(2);
        if (reopens) {
            side.reopen();
        } else {
            side.store().beginUpload(new byte[4]).abort();
        }
        assertEquals(
                reopens ? List.of(young.id()) : List.of(open.id(), young.id()),
                side.store().uploads().stream().map(PendingUpload::id).toList());
        open.abort();
        side.store().resumeUpload(young.id()).abort();
    }

    /** The blob of an attempt that conflicts is not left behind. */
    private void retry() {
        run.log("put a blob in a transaction that conflicts once");
        byte[] value = side.value(threshold + 1);
        AtomicInteger attempts = new AtomicInteger();
        side.store().runInTransaction(transaction -> {
            var unused = transaction.get(side.keys.key(0));
            if (attempts.incrementAndGet() == 1) {
                side.put(0, 10);
            }
            transaction.put(side.keys.key(1), value);
        });
        assertEquals(2, attempts.get());
        side.wrote(1, side.store().getEntry(side.keys.key(1)).version(), value);
    }

    /** A condition that has already failed costs no blob. One that fails later leaves none. */
    private void failCondition() {
        byte[] value = side.value(threshold + 1);
        long current = side.put(0, 10);
        run.idle(Duration.ofSeconds(2));
        long changes = run.hardware.changes();
        assertEquals(0, side.store().putIfAbsent(side.keys.key(0), value));
        assertEquals(changes, run.hardware.changes(), "a blob is written");
        side.close();
        side.settings = side.settings.withLargeBytes(threshold);
        side.open();
        side.process().refusesToCreate = name -> {
            if (name.endsWith(".blob") && side.versions[0] == current) {
                side.put(0, 10);
            }
            return false;
        };
        assertFalse(side.store()
                .apply(new Batch().require(side.keys.key(0), current).put(side.keys.key(1), value))
                .applied());
    }

    /** The close waits, so that the put commits or deletes its file. */
    private void closeDuringPut() {
        byte[] value = side.value(3 * chunk + threshold);
        Stave store = side.store();
        boolean[] begun = {false};
        side.process().refusesToWrite = name -> {
            if (name.endsWith(".blob") && !begun[0]) {
                begun[0] = true;
                run.scheduler.sleep(Duration.ofSeconds(1).toNanos());
            }
            return false;
        };
        CompletableFuture<?> put = run.scheduler.start(() -> {
            try {
                side.wrote(0, store.put(side.keys.key(0), value), value);
            } catch (StoreClosedException e) {
                run.log("the close has won");
            }
        });
        run.scheduler.await(() -> begun[0]);
        side.close();
        List<String> left = Disks.list(side.files, ".blob");
        Simulation.join(put);
        assertEquals(left, Disks.list(side.files, ".blob"), "a file changes after the close");
        assertThrows(StoreClosedException.class, () -> store.openWriter(new byte[1]));
        assertThrows(StoreClosedException.class, () -> store.beginUpload(new byte[1]));
        side.open();
    }

    private void pin() {
        run.log("replace a blob that a snapshot has");
        int key = side.anyKey();
        long version = side.put(key, threshold + 1);
        try (Snapshot snapshot = side.store().snapshot()) {
            side.put(key, 10);
            run.idle(Duration.ofSeconds(2));
            assertEquals(version, side.read(snapshot, key));
            assertEquals(threshold + 1, side.stats().blobs().pinnedBytes());
        }
    }
}
