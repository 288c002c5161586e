package io.stave.engine.query.range;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestIndex;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares scans with a model. The number of hints that a cold scan reads shows whether it used the view. */
@ExtendWith(QuietLog.class)
class SortedViewTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(32 << 10).durability(Durability.OS).mergePolicy(MergePolicy.manual());
    private static final byte[] ALPHABET = {0, 1, 2, 127, -128, -1};
    private static final byte[] PROBE = {2, 1, 2, 1};

    /** Fills about 70 segments. */
    private static final int WRITES = 8000;

    @TempDir
    Path path;

    private final Random random = new Random(0);
    private final NavigableMap<byte[], byte[]> model = new TreeMap<>(Arrays::compareUnsigned);
    private GateDirectory directory;
    private Stave store;

    private void fill(boolean inline) throws IOException {
        fill(inline, WRITES);
    }

    private void fill(boolean inline, int writes) throws IOException {
        directory = new GateDirectory(RealDirectory.open(path));
        directory.resident(false);
        store = Engine.open(directory, OPTIONS, TestIndex.none(inline));
        write(writes);
    }

    @AfterEach
    void closeFreesEverything() {
        if (store != null) {
            store.close();
            assertEquals(0, directory.mappings());
        }
    }

    /** Keys often repeat or are prefixes of each other. Some differ only around the length of the longest anchor. */
    private byte[] key() {
        int shared = random.nextInt(20) > 0 ? 0 : random.nextInt(20) > 0 ? 252 : 5000;
        byte[] key = new byte[shared + 3 + random.nextInt(4)];
        for (int i = 0; i < key.length; i++) {
            key[i] = i < shared ? 100 : ALPHABET[random.nextInt(ALPHABET.length)];
        }
        return key;
    }

    private void write(int count) {
        for (int i = 0; i < count; i++) {
            byte[] key = key();
            if (random.nextInt(8) == 0) {
                delete(key);
            } else {
                byte[] value = new byte[270];
                random.nextBytes(value);
                store.put(key, value);
                model.put(key, value);
            }
        }
    }

    private void delete(byte[] key) {
        store.delete(key);
        model.remove(key);
    }

    private static boolean usesView(ReadView reader, GateDirectory files) {
        return hintsRead(reader, files) < 40;
    }

    private static int hintsRead(ReadView reader, GateDirectory files) {
        Thread scanner = Thread.currentThread();
        Set<String> read = new HashSet<>();
        GateDirectory.Rule rule = files.rule((operation, name, position, length) -> {
            if (Thread.currentThread() == scanner && operation == FileOp.READ && name.endsWith(HintFile.SUFFIX)) {
                read.add(name);
            }
        });
        try (Range.Cursor<byte[]> keys = reader.range(PROBE, null).keys()) {
            assertTrue(keys.hasNext());
        }
        files.remove(rule);
        assertFalse(read.isEmpty());
        return read.size();
    }

    private static void scanUntilBuilt(ReadView reader, GateDirectory files) {
        for (int scans = 0; !usesView(reader, files); scans++) {
            assertTrue(scans < 1000, "no view was built");
        }
    }

    private void assertScans(ReadView reader, NavigableMap<byte[], byte[]> all) {
        for (int i = 0; i < 150; i++) {
            byte[] from = random.nextInt(10) == 0 ? new byte[0] : key();
            byte[] to = from;
            for (int keys = random.nextInt(60); keys > 0 && to != null; keys--) {
                to = all.higherKey(to);
            }
            to = random.nextInt(5) == 0 ? null : to;
            var expected = to == null ? all.tailMap(from, true) : all.subMap(from, true, to, false);
            Range range = reader.range(from.length == 0 ? null : from, to == null || to.length > 0 ? to : new byte[1]);
            if (random.nextBoolean()) {
                range = range.descending();
                expected = expected.descendingMap();
            }
            try (Range.Cursor<Entry> cursor = range.entries()) {
                assertNext(expected.entrySet().iterator(), cursor, random.nextInt(250));
            }
        }
    }

    private static void assertNext(Iterator<Map.Entry<byte[], byte[]>> expected, Range.Cursor<Entry> cursor, int max) {
        for (int i = 0; i < max && expected.hasNext(); i++) {
            Map.Entry<byte[], byte[]> next = expected.next();
            Entry entry = cursor.next();
            assertArrayEquals(next.getKey(), entry.key());
            assertArrayEquals(next.getValue(), entry.value());
        }
        assertEquals(expected.hasNext(), cursor.hasNext());
    }

    @Test
    void storeWithAboutTwentySegmentsGetsAView() throws IOException {
        fill(true, WRITES / 4);
        int withoutView = hintsRead(store, directory);
        for (int scans = 0; hintsRead(store, directory) >= withoutView; scans++) {
            assertTrue(scans < 2000, "no view was built");
        }
        assertScans(store, model);
    }

    @Tag("long")
    @ParameterizedTest
    @ValueSource(longs = {1, 2})
    void scansMatchTheModel(long seed) throws IOException {
        random.setSeed(seed);
        fill(true);
        assertFalse(usesView(store, directory));
        scanUntilBuilt(store, directory);
        assertScans(store, model);
        NavigableMap<byte[], byte[]> old = new TreeMap<>(model);
        try (Snapshot snapshot = store.snapshot();
                Range.Cursor<Entry> acrossRebuild = snapshot.range(null, null).entries()) {
            assertTrue(usesView(snapshot, directory));
            var rest = old.entrySet().iterator();
            assertNext(rest, acrossRebuild, 1);

            write(WRITES * 3 / 4);
            List.copyOf(model.subMap(new byte[] {1}, new byte[] {1, -1}).keySet())
                    .forEach(this::delete);
            assertFalse(usesView(store, directory));
            assertScans(store, model);
            scanUntilBuilt(store, directory);
            assertScans(store, model);
            assertNext(rest, acrossRebuild, Integer.MAX_VALUE);

            store.merge();
            assertScans(snapshot, old);
            assertScans(store, model);
        }
    }

    @Test
    void cursorSurvivesMergeOfDeferredRuns() throws IOException {
        fill(true);
        scanUntilBuilt(store, directory);
        try (Range.Cursor<Entry> cursor = store.range(null, null).entries()) {
            var rest = model.entrySet().iterator();
            assertNext(rest, cursor, 1);
            store.merge();
            assertNext(rest, cursor, Integer.MAX_VALUE);
        }
    }

    /** The scan starts with dead keys and has sought only new runs when it reaches a live one. */
    @Test
    void deferredRunsAreNotRecordedAsDead() throws IOException {
        fill(true);
        for (byte i = 0; i < 120; i++) {
            store.put(new byte[] {50, i}, new byte[1]);
            if (i < 80) {
                store.delete(new byte[] {50, i});
            }
        }
        write(300);
        scanUntilBuilt(store, directory);
        try (Range.Cursor<byte[]> keys = store.range(new byte[] {50, 40}, null).keys()) {
            assertArrayEquals(new byte[] {50, 80}, keys.next());
        }
        try (Range.Cursor<Entry> cursor = store.range(new byte[] {51}, null).entries()) {
            assertNext(model.tailMap(new byte[] {51}).entrySet().iterator(), cursor, Integer.MAX_VALUE);
        }
    }

    @Test
    void readOnlyStoreBuildsItsOwnView() throws IOException {
        fill(true);
        store.sync();
        GateDirectory files = new GateDirectory(ReadOnlyDirectory.open(path));
        files.resident(false);
        try (ReadOnlyStave reader = ReadOnlyEngine.open(files, OPTIONS, INLINE)) {
            scanUntilBuilt(reader, files);
            write(500);
            store.close();
            reader.refresh();
            assertScans(reader, model);
        }
        assertEquals(0, files.mappings());
    }

    /** The damage is in the first slice, which only the build reads. */
    @Tag("long")
    @Test
    void hintDamagedBeforeOrAfterTheBuildHidesNoKey() throws IOException {
        fill(true);
        assertFalse(usesView(store, directory));
        damageHint(1);
        scanUntilBuilt(store, directory);
        damageHint(2);
        assertScans(store, model);
    }

    private void damageHint(long id) throws IOException {
        try (RandomAccessFile file =
                new RandomAccessFile(path.resolve(HintFile.name(id)).toFile(), "rw")) {
            file.seek(150);
            file.writeLong(0x5555_5555_5555_5555L);
        }
    }

    @Test
    void buildWithoutMemoryIsRetriedLater() throws IOException {
        fill(true);
        AtomicInteger chunks = new AtomicInteger();
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.ALLOCATE && chunks.incrementAndGet() == 2) {
                throw new IOException("no memory");
            }
        });
        scanUntilBuilt(store, directory);
        assertTrue(chunks.get() > 2);
        assertScans(store, model);
    }

    @Test
    void closeCancelsTheBuild() throws Exception {
        fill(false);
        GateDirectory.Gate gate = directory.hold(
                FileOp.ALLOCATE, name -> Thread.currentThread().getName().equals("stave-view"));
        Thread closer = new Thread(store::close);
        try {
            Background.await(() -> !usesView(store, directory) && gate.arrived() > 0);
            closer.start();
            Background.await(() -> Arrays.toString(closer.getStackTrace()).contains("SortedViews.replace"));
        } finally {
            gate.open();
        }
        closer.join();
        assertEquals(1, gate.arrived());
    }

    @Test
    void tableEncodesEveryGap() throws IOException {
        try (RealDirectory memory = RealDirectory.open(path)) {
            ViewIntervals table = new ViewIntervals();
            for (int gap = 0; gap < 800; gap++) {
                BitSet runs = new BitSet();
                runs.set(gap);
                runs.set(2 * gap);
                table.append(new byte[gap % 256], runs, () -> memory.allocate(4096));
                BitSet decoded = new BitSet();
                table.runs(gap, decoded);
                assertEquals(runs, decoded);
            }
            table.free();
            assertFalse(table.tryRetain());
        }
    }
}
