package io.stave;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.blob.Blobs;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Commits beyond the default limits, at their real sizes. The simulation has smaller ones, with faults. */
@ExtendWith(QuietLog.class)
class LargeCommitTest {

    private static final byte[] KEY = {1};
    private static final byte[] OTHER = {2};
    private static final int MIB = 1 << 20;
    private static final Options RAISED = Options.defaults().batchBytes(70 * MIB);

    private final byte[] large = new byte[Stave.MAX_VALUE_LENGTH + 1];

    @TempDir
    Path path;

    private long blobFiles() throws IOException {
        try (Stream<Path> files = Files.list(path)) {
            return files.filter(file -> file.toString().endsWith(".blob")).count();
        }
    }

    @Test
    void batchCopiesALargeValueAndCanBeAppliedAgain() throws IOException {
        large[7] = 1;
        Batch batch =
                new Batch().require(OTHER, Stave.NO_VERSION).put(KEY, large).put(OTHER, KEY);
        large[7] = 2;
        assertEquals(21 + 21 + BlobReference.LENGTH + 22, batch.bytes());
        try (Stave store = Stave.open(path)) {
            assertThrows(IllegalArgumentException.class, () -> store.applyAsync(batch));
            assertTrue(store.apply(batch).applied());
            assertFalse(store.apply(batch).applied());
            assertEquals(1, blobFiles());
            store.delete(OTHER);
            assertTrue(store.apply(batch).applied());
        }
        assertEquals(1, blobFiles());
        try (Stave store = Stave.open(path)) {
            assertEquals(1, store.get(KEY)[7]);
        }
    }

    @Test
    void transactionReadsItsLargeValueAndAConflictLeavesNoFile() throws IOException {
        int[] attempts = {0};
        try (Stave store = Stave.open(path)) {
            store.runInTransaction(tx -> {
                tx.contains(OTHER);
                large[0] = (byte) ++attempts[0];
                tx.put(KEY, large);
                assertArrayEquals(large, tx.get(KEY));
                if (attempts[0] == 1) {
                    store.put(OTHER, OTHER);
                }
            });
            assertEquals(2, store.get(KEY)[0]);
            assertEquals(1, blobFiles());
        }
    }

    @Test
    void closeBetweenTwoBlobsLeavesNoFile() throws Exception {
        GateDirectory directory = new GateDirectory(RealDirectory.create(path));
        Stave store = Engine.open(directory, Options.defaults(), THREADED);
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, name -> name.endsWith(".blob"));
        Batch batch = new Batch().put(KEY, large).put(OTHER, large);
        Background<?> commit = Background.run(() -> assertThrows(StoreClosedException.class, () -> store.apply(batch)));
        gate.awaitArrivals(1);

        Background<?> close = Background.start(store::close).awaitWaitingIn(Blobs.class);
        directory.open(gate);

        close.join();
        commit.join();
        assertEquals(0, blobFiles());
    }

    @Test
    void valueUpToSixteenMebibytesStaysInItsBatch() throws IOException {
        try (Stave store = Stave.open(path, Options.defaults().blobThreshold(1000))) {
            store.apply(new Batch().put(KEY, new byte[Stave.MAX_VALUE_LENGTH]));
            assertEquals(0, blobFiles());
        }
    }

    private static void put65Mebibytes(BiConsumer<byte[], byte[]> put) {
        byte[] value = new byte[MIB / 16];
        IntStream.range(0, 65 * 16).forEach(i -> put.accept(Codec.INTEGER.encode(i), value));
    }

    private static void assertNamesTheOption(Executable call) {
        String message = assertThrows(IllegalArgumentException.class, call).getMessage();
        assertTrue(message.contains("Options.batchBytes"), message);
    }

    @Test
    void batchNeedsBothLimitsRaisedAndOpensWithoutThem() {
        assertNamesTheOption(() -> put65Mebibytes(new Batch()::put));
        Batch batch = new Batch(1 << 30);
        put65Mebibytes(batch::put);
        try (Stave store = Stave.open(path, RAISED)) {
            store.apply(batch);
        }
        try (Stave store = Stave.open(path)) {
            assertEquals(batch.count(), store.range(null, null).count());
            assertNamesTheOption(() -> store.apply(batch));
        }
    }

    @Test
    void transactionHasTheLimitOfItsStore() {
        try (Stave store = Stave.open(path)) {
            assertNamesTheOption(() -> store.runInTransaction(tx -> put65Mebibytes(tx::put)));
        }
        try (Stave store = Stave.open(path, RAISED)) {
            store.runInTransaction(tx -> put65Mebibytes(tx::put));
            assertEquals(65 * 16, store.range(null, null).count());
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {0, Stave.MAX_BATCH_BYTES - 1, (1 << 30) + 1})
    void limitIsInRange(long bytes) {
        assertThrows(IllegalArgumentException.class, () -> Options.defaults().batchBytes(bytes));
        assertThrows(IllegalArgumentException.class, () -> new Batch(bytes));
    }
}
