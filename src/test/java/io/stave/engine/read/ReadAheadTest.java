package io.stave.engine.read;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.TypedStave;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.TransferBuffers;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntUnaryOperator;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Batched reads and cursors of a store whose records are all reported as cold. */
@DisabledOnOs(OS.WINDOWS)
class ReadAheadTest {

    private static final int KEYS = 1000;
    private static final int KEY_LENGTH = 200; // the hint has several blocks
    private static final int VALUE_LENGTH = 2500;
    private static final Options OPTIONS =
            Options.defaults().warmUp(false).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void fill() throws IOException {
        try (Stave writer = Stave.open(path, OPTIONS)) {
            IntStream.range(0, KEYS).map(ReadAheadTest::storedAt).forEach(i -> writer.put(key(i), value(i)));
        }
        directory = new GateDirectory(RealDirectory.open(path));
        directory.resident(false);
        store = Engine.open(directory, OPTIONS, THREADED);
    }

    @AfterEach
    void close() {
        store.close();
    }

    /** The key at a position in the log. The keys of one fetch in order are too far apart to share a read. */
    private static int storedAt(int position) {
        return position * 333 % KEYS;
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(KEY_LENGTH).putInt(i).array();
    }

    private static List<byte[]> keys(int count) {
        return IntStream.range(0, count).mapToObj(ReadAheadTest::key).toList();
    }

    private static byte[] value(int i) {
        return Arrays.copyOf(key(i), VALUE_LENGTH);
    }

    private void assertGetAll(IntStream numbers) {
        List<Integer> all = numbers.boxed().toList();
        assertArrayEquals(
                all.stream().map(i -> i < KEYS ? value(i) : null).toArray(),
                store.getAll(all.stream().map(ReadAheadTest::key).toList()).toArray());
    }

    private static void assertNext(Range.Cursor<Entry> cursor, int from, int to) {
        for (int i = from; i < to; i++) {
            assertArrayEquals(value(i), cursor.next().value());
        }
    }

    private Range.Cursor<Entry> scan() {
        return store.range(null, null).entries();
    }

    private int count(FileOp operation, Runnable action) {
        int before = directory.count(operation, GateDirectory::segment);
        action.run();
        return directory.count(operation, GateDirectory::segment) - before;
    }

    @Test
    void getAllReadsEachRecordOnceAndCountsEachKeyOnce() {
        assertEquals(KEYS, count(FileOp.READ, () -> assertGetAll(IntStream.range(0, KEYS + 5))));
        assertEquals(KEYS, store.stats().operations().hits());
        assertEquals(5, store.stats().operations().misses());
        assertEquals(0, count(FileOp.TOUCH, () -> assertGetAll(IntStream.of(3, KEYS, 3, 9, KEYS, 3))));
    }

    @Test
    void adjacentRecordsShareARead() {
        assertGetAll(IntStream.of(0));
        assertEquals(
                2, count(FileOp.READ, () -> assertGetAll(IntStream.range(0, 80).map(i -> storedAt(i)))));
        assertEquals(
                2, count(FileOp.READ, () -> assertGetAll(IntStream.range(0, 80).map(i -> storedAt(200 - i)))));
    }

    @Test
    void longRunIsReadWithoutAFreeBufferAndAfterAFailure() {
        Runnable run = () -> assertGetAll(IntStream.range(0, 40).map(i -> storedAt(i)));
        run.run();
        List<ByteBuffer> taken = Stream.generate(TransferBuffers.LONG::acquire)
                .takeWhile(ByteBuffer::isDirect)
                .toList();
        try {
            assertEquals(1, count(FileOp.READ, run));
        } finally {
            taken.forEach(TransferBuffers.LONG::release);
        }
        directory.fail(FileOp.READ, GateDirectory::segment, new IOException("Too many open files"));
        run.run();
    }

    @Test
    void keysFromElsewhereDoNotSplitARun() {
        assertGetAll(IntStream.of(0));
        IntStream positions = IntStream.range(0, 20).map(i -> i % 5 == 2 ? 20 * i : i);
        assertEquals(1 + 4, count(FileOp.READ, () -> assertGetAll(positions.map(ReadAheadTest::storedAt))));
    }

    @Test
    void cachedRecordsAreNotReadFromTheFile() {
        assertGetAll(IntStream.of(0));
        directory.resident(true);
        assertEquals(0, count(FileOp.READ, () -> assertGetAll(IntStream.range(0, KEYS))));
    }

    @Test
    void failedFileReadsFallBackToTheMapping() {
        directory.fail(FileOp.READ, GateDirectory::segment, new IOException("Too many open files"));
        assertGetAll(IntStream.range(0, 50));
    }

    @Test
    void batchesAndCursorsOverlapTheirReads() {
        assertGetAll(IntStream.of(0));
        ReadOverlap.assertAtLeast(10, directory, () -> assertGetAll(IntStream.range(0, 10)));
        ReadOverlap.assertAtLeast(10, directory, () -> store.prefetch(keys(10)));
        try (Snapshot snapshot = store.snapshot()) {
            for (Range range : List.of(store.range(null, null), snapshot.range(null, null))) {
                try (var cursor = range.entries()) {
                    assertNext(cursor, 0, 1);
                    ReadOverlap.assertAtLeast(4, directory, () -> assertNext(cursor, 1, KEYS));
                    assertFalse(cursor.hasNext());
                }
            }
        }
    }

    @Test
    void typedViewOfAKeySpaceOverlapsItsReads() {
        TypedStave<String, String> view = store.space("space").typed(Codec.STRING, Codec.STRING);
        view.put("a", "1");
        view.put("gap", "x".repeat(10_000));
        view.put("b", "2");
        assertEquals("1", view.get("a"));
        ReadOverlap.assertAtLeast(
                2,
                directory,
                () -> assertEquals(Arrays.asList("2", null, "1"), view.getAll(List.of("b", "absent", "a"))));
    }

    @Test
    void prefetchValidatesKeysAndRequiresAnOpenStore() {
        store.close();
        assertThrows(IllegalArgumentException.class, () -> store.prefetch(List.of(new byte[0])));
        assertThrows(StoreClosedException.class, () -> store.prefetch(keys(1)));
    }

    /** I11 and I13. */
    @Test
    void callerReadsForItselfWhileAnInterruptedCallOccupiesAllHelpers() throws Exception {
        ReadOverlap.awaitIdleHelpers();
        Gate disk = new Gate();
        Background<Boolean> stalled = Background.run(() -> {
            Thread.currentThread().interrupt();
            Set<Integer> done = ConcurrentHashMap.newKeySet();
            ParallelReads.run(100, i -> {
                disk.pass();
                done.add(i);
            });
            assertEquals(100, done.size());
            return Thread.interrupted();
        });
        try {
            disk.awaitArrivals(1 + ParallelReads.MAX_HELPERS);
            Set<Thread> readers = ConcurrentHashMap.newKeySet();
            directory.rule((operation, name, position, length) -> {
                if (operation == FileOp.READ && GateDirectory.segment(name)) {
                    readers.add(Thread.currentThread());
                }
            });
            assertGetAll(IntStream.range(0, KEYS));
            assertEquals(Set.of(Thread.currentThread()), readers);
        } finally {
            disk.open();
        }
        assertTrue(stalled.join(), "the interrupt flag is preserved");
    }

    @Test
    void shortScanReadsLittleAhead() {
        assertGetAll(IntStream.of(0));
        try (var cursor = scan()) {
            assertEquals(1, count(FileOp.READ, () -> assertNext(cursor, 0, 1)));
            assertEquals(4, count(FileOp.READ, () -> assertNext(cursor, 1, 2)));
            assertEquals(KEYS - 5, count(FileOp.READ, () -> assertNext(cursor, 2, KEYS)));
        }
    }

    @Test
    void repeatedPageSizeIsReadAtOnceAndWithoutWaste() {
        IntUnaryOperator readsOfPage = size -> count(FileOp.READ, () -> {
            try (var cursor = scan()) {
                assertNext(cursor, 0, size);
            }
        });
        assertEquals(29, readsOfPage.applyAsInt(20));
        Background.await(() -> readsOfPage.applyAsInt(20) == 20); // a garbage collection may reset the prediction
        assertTrue(readsOfPage.applyAsInt(1) <= 20);
        assertEquals(1, readsOfPage.applyAsInt(1));
    }

    @Test
    void largeValuesLimitTheWindow() {
        for (int i = 0; i < 5; i++) {
            store.put(key(i), new byte[600_000]);
        }
        store.merge(); // so that the keys come from a hint
        try (var cursor = scan()) {
            cursor.next();
            int readsPerValue = count(FileOp.READ, () -> store.get(key(0)));
            assertEquals(2 * readsPerValue, count(FileOp.READ, cursor::next));
        }
    }

    @Test
    void cursorSeesChangesToKeysThatItHasReadAhead() {
        try (var cursor = scan()) {
            assertNext(cursor, 0, 6);
            store.delete(key(6));
            store.put(key(7), value(-1)); // at about the same offset, in another segment
            assertArrayEquals(value(-1), cursor.next().value());
            store.merge();
            assertNext(cursor, 8, KEYS);
            assertFalse(cursor.hasNext());
        }
    }

    @Test
    void damageIsReportedWhenTheCursorReachesIt() throws IOException {
        File segment = path.toFile().listFiles((parent, name) -> GateDirectory.segment(name))[0];
        try (RandomAccessFile file = new RandomAccessFile(segment, "rw")) {
            file.seek(2 * VALUE_LENGTH);
            file.write(1);
        }
        int damaged = storedAt(1);
        try (var cursor = scan()) {
            assertNext(cursor, 0, damaged);
            assertThrows(CorruptionException.class, cursor::next);
            assertThrows(CorruptionException.class, cursor::next);
            assertArrayEquals(key(damaged), cursor.skipDamage());
            assertNext(cursor, damaged + 1, KEYS);
        }
        assertThrows(CorruptionException.class, () -> store.getAll(keys(damaged + 10)));
    }

    @Test
    void hintThatFailsDuringReadAheadCostsNoKey() {
        Predicate<String> hints = name -> !GateDirectory.segment(name);
        try (var cursor = scan()) {
            assertNext(cursor, 0, 1);
            int before = directory.count(FileOp.READ, hints);
            directory.fail(FileOp.READ, hints, new IOException("Input/output error"));
            assertNext(cursor, 1, KEYS);
            assertFalse(cursor.hasNext());
            assertTrue(directory.count(FileOp.READ, hints) > before);
        }
    }
}
