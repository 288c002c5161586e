package io.stave.engine.recovery;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A store that serves from its keydir image while its keydir loads must behave like one that has loaded it. */
@ExtendWith(QuietLog.class)
class KeydirLoadTest {

    private static final int KEYS = 24;
    private static final int BLOB_THRESHOLD = 3000;
    private static final Options OPTIONS = Options.defaults()
            .segmentLength(4096)
            .blobThreshold(BLOB_THRESHOLD)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual());

    private final Map<Integer, ModelValue> expected = new TreeMap<>();
    private SimulatedDirectory disk = new SimulatedDirectory();
    private Random random = new Random(1);

    static LongStream seeds() {
        return LongStream.rangeClosed(1, 30);
    }

    @Tag("long")
    @ParameterizedTest
    @MethodSource("seeds")
    void writesSnapshotsAndRangesAreCorrectDuringKeydirLoad(long seed) throws IOException {
        random = new Random(seed);
        createStore();
        for (int life = 0; life < 3; life++) {
            try (Stave store = openDeferred()) {
                Map<Integer, ModelValue> before = new TreeMap<>(expected);
                try (Snapshot snapshot = store.snapshot()) {
                    do {
                        write(store, random.nextInt(6));
                        assertContents(store);
                        assertEquals(expected, range(store));
                    } while (StoreInternals.loadNextTables(store) && random.nextInt(20) > 0);
                    if (life == 1) {
                        StoreInternals.keydirLoad(store).await();
                    }
                    assertEquals(before, collect(snapshot.entriesInDiskOrder()));
                }
                if (life > 0) {
                    assertExactStatistics(store);
                    StoreInternals.saveTables(store, table -> random.nextInt(4) == 0);
                    store.merge();
                    assertContents(store);
                }
            }
            restart();
        }
    }

    /** The load unmaps each table that it has copied, as soon as no reader is left (I9). */
    @Test
    void writerCountsAsAReaderOfTheSavedTables() throws IOException {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            IntStream.range(0, KEYS).forEach(i -> store.put(key(i), new byte[1]));
            StoreInternals.saveImage(store);
        }
        restart();
        List<Boolean> entered = new ArrayList<>();
        StoreDirectory watched = watching(StoreDirectory.class, disk, "", () -> entered.add(ReaderEpoch.isEntered()));
        try (Stave store = Engine.open(watched, OPTIONS, INLINE)) {
            assertFalse(StoreInternals.keydirLoad(store).isComplete());
            entered.clear();
            for (int i = 0; i < KEYS; i++) {
                store.apply(i % 2 == 0 ? new Batch().delete(key(i)) : new Batch().put(key(i), new byte[1]));
            }
            assertEquals(Set.of(true), Set.copyOf(entered));
        }
    }

    /** Wraps a directory, its files and their mappings, and reports each access to a mapped table. */
    private static <T> T watching(Class<T> type, Object target, String name, Runnable access) {
        InvocationHandler handler = (proxy, method, arguments) -> {
            if (method.getName().equals("buffer") && name.endsWith(".table")) {
                access.run();
            }
            try {
                Object result = method.invoke(target, arguments);
                return result instanceof ReadableFile file
                        ? watching(ReadableFile.class, file, file.name(), access)
                        : result instanceof Mapping ? watching(Mapping.class, result, name, access) : result;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    @Test
    void readsAndWritesDoNotWaitForTheKeydirLoad() throws IOException {
        createStore();
        try (Stave store = openDeferred()) {
            write(store, 30);
            assertContents(store);
            assertTrue(store.health().ready());
            assertFalse(StoreInternals.keydirLoad(store).isComplete());
        }
    }

    @Test
    void mergePlanCountsGarbageInTablesNotYetLoaded() throws IOException {
        createStore();
        try (Stave store = openDeferred()) {
            assertTrue(store.planMerge().reclaimableBytes() > 0);
        }
    }

    @Test
    void readerRefreshesWhileItsKeydirLoads() throws IOException {
        createStore();
        try (Stave writer = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE);
                ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            assertContents(reader);
            for (int round = 0; round < 6; round++) {
                write(writer, 8);
                if (round % 3 == 1) {
                    writer.merge();
                }
                StoreInternals.periodicSync(writer).mark();
                reader.refresh();
                assertContents(reader);
            }
            assertEquals(expected.size(), reader.stats().keys());
        }
    }

    @Test
    void concurrentWritesAreNeverOverwrittenByTheLoader() throws IOException {
        createStore();
        for (int life = 0; life < 20; life++) {
            try (Stave store = Engine.open(disk, OPTIONS, EngineSettings.DEFAULT)) {
                for (int step = 0; step < 10; step++) {
                    write(store, 1);
                    assertContents(store);
                }
                assertEquals(expected.size(), store.stats().keys());
                assertContents(store);
            }
            restart();
        }
    }

    @Test
    void mergeAndStatsWaitForTheKeydirLoad() throws Exception {
        createStore();
        GateDirectory directory = new GateDirectory(disk);
        damageBlocks();
        Gate loader = directory.hold(FileOp.READ, name -> name.equals(HintFile.name(1)) && isLoaderThread());
        try (Stave store = Engine.open(directory, OPTIONS, EngineSettings.DEFAULT)) {
            loader.awaitArrivals(1);
            Background<MergeReport> merge = Background.run(store::merge).awaitWaiting();
            Background<Stats> stats = Background.run(store::stats).awaitWaiting();
            try {
                expected.put(0, new ModelValue(store.put(key(0), new byte[1]), new byte[1]));
                assertFalse(merge.done() || stats.done());
            } finally {
                directory.open(loader);
            }
            assertFalse(merge.join().inputs().isEmpty());
            assertEquals(expected.size(), stats.join().keys());
            assertContents(store);
        }
    }

    /** Damages every table that has keys, in a way that the open does not notice. */
    private void damageBlocks() throws IOException {
        int empty = emptyTableLength();
        for (String name : KeydirImage.files(disk)) {
            byte[] content = disk.content(name);
            if (content.length > empty) {
                disk.damage(name, flipped(content, content.length - 1));
            }
        }
    }

    private int emptyTableLength() throws IOException {
        int min = Integer.MAX_VALUE;
        for (String name : KeydirImage.files(disk)) {
            min = Math.min(min, disk.content(name).length);
        }
        return min;
    }

    private static boolean isLoaderThread() {
        String name = Thread.currentThread().getName();
        return name.startsWith("stave-keydir") || name.startsWith(SegmentLoader.THREAD);
    }

    @Test
    void closeWithoutWritesUpdatesOnlyTheManifest() throws IOException {
        createStore();
        GateDirectory directory = new GateDirectory(disk);
        List<String> written = new ArrayList<>();
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        assertContents(store);
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE) {
                written.add(name);
            }
        });
        store.close();
        assertEquals(List.of("MANIFEST.tmp"), written.stream().distinct().toList());
    }

    @Tag("long")
    @Test
    void hintCorruptAtAnyByteIsRebuiltWithoutDataLoss() throws IOException {
        createStore();
        String name = HintFile.name(newestSegment());
        byte[] intact = disk.content(name);
        for (int offset = 0; offset < intact.length; offset++) {
            SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
            copy.damage(name, flipped(intact, offset));
            try (Stave store = Engine.open(copy, OPTIONS, INLINE)) {
                assertContents(store);
                assertEquals(expected.size(), store.stats().keys());
                assertArrayEquals(intact, copy.content(name), "offset " + offset);
            }
            assertEquals(List.of(), copy.leaks());
        }
    }

    /** The tombstone is in neither a readable hint nor a readable segment, so the older put must not be served. */
    @Test
    void corruptImageHintAndSegmentStopTheStoreAndResurrectNoKey() throws IOException {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.put(key(0), new byte[10]);
        }
        restart();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.delete(key(0));
        }
        restart();
        int table;
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            table = StoreInternals.tableOf(store, key(0));
            store.put(
                    key(IntStream.iterate(1, i -> i + 1)
                            .filter(i -> StoreInternals.tableOf(store, key(i)) == table)
                            .findFirst()
                            .orElseThrow()),
                    new byte[1]);
            StoreInternals.saveImage(store);
        }
        restart();
        damageBlocks();
        long segment = newestSegment() - 1;
        for (String name : List.of(HintFile.name(segment), SegmentNames.segment(segment))) {
            disk.damage(name, flipped(disk.content(name), FileHeader.LENGTH + 10));
        }
        Stave store = openDeferred();
        assertThrows(CorruptionException.class, () -> store.get(key(0)));
        assertThrows(StaveException.class, store::merge);
        assertThrows(CorruptionException.class, () -> store.get(key(0)));
        StoreFailedException stopped = assertThrows(StoreFailedException.class, () -> store.put(key(1), new byte[1]));
        assertTrue(stopped.getMessage().contains("stave repair"), stopped::getMessage);
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void keydirFileOfAnEarlierReleaseIsIgnoredAndDeleted() throws IOException {
        createStore();
        disk.damage(StoreFiles.OLD_KEYDIR, new byte[1000]);
        try (Stave store = openDeferred()) {
            assertContents(store);
            assertTrue(store.recoveryReport().clean());
            assertFalse(disk.exists(StoreFiles.OLD_KEYDIR));
        }
    }

    @Test
    void openRejectsTruncatedSegmentAndChangesNothing() throws IOException {
        createStore();
        String name = SegmentNames.segment(1);
        disk.damage(name, Arrays.copyOf(disk.content(name), FileHeader.LENGTH));
        byte[] manifest = disk.content("MANIFEST");
        assertEquals(
                name,
                assertThrows(CorruptionException.class, this::openDeferred).file());
        assertArrayEquals(manifest, disk.content("MANIFEST"));
        assertEquals(List.of(), disk.leaks());
    }

    private void createStore() throws IOException {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            write(store, 60);
            StoreInternals.saveImage(store);
            write(store, 10);
            store.merge(List.of(store.stats().segments().get(1).id())); // segment ids no longer follow the sequences
            write(store, 30);
        }
        restart();
    }

    private void restart() {
        assertEquals(List.of(), disk.leaks());
        disk = disk.afterCrash(CrashState.syncedOnly());
    }

    private Stave openDeferred() {
        Stave store = Engine.open(disk, OPTIONS, INLINE);
        assertTrue(StoreInternals.keydirLoad(store).isDeferred());
        return store;
    }

    private long newestSegment() throws IOException {
        return disk.list().stream()
                .flatMapToLong(name -> SegmentNames.parse(name).stream())
                .max()
                .orElseThrow();
    }

    private static byte[] flipped(byte[] bytes, int offset) {
        byte[] copy = bytes.clone();
        copy[offset] ^= 0x10;
        return copy;
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private void write(Stave store, int operations) {
        for (int i = 0; i < operations; i++) {
            int number = random.nextInt(KEYS);
            byte[] key = key(number);
            byte[] value = Keys.value(random.nextInt(1000), random.nextInt(12) == 0 ? BLOB_THRESHOLD + 1 : 600);
            long version = expected.containsKey(number) ? expected.get(number).version() : Stave.NO_VERSION;
            switch (random.nextInt(5)) {
                case 0 -> {
                    assertEquals(expected.remove(number) != null, store.delete(key) != Stave.NO_VERSION);
                }
                case 1 -> {
                    assertEquals(Stave.NO_VERSION, store.compareAndSet(key, version + 1, value));
                    long next = store.compareAndSet(key, version, value);
                    assertNotEquals(Stave.NO_VERSION, next);
                    expected.put(number, new ModelValue(next, value));
                }
                case 2 -> {
                    int other = (number + 1) % KEYS;
                    Batch batch =
                            new Batch().require(key, version).put(key, value).delete(key(other));
                    expected.put(number, new ModelValue(store.apply(batch).firstVersion(), value));
                    expected.remove(other);
                }
                default -> expected.put(number, new ModelValue(store.put(key, value), value));
            }
        }
    }

    private void assertContents(StaveReader store) {
        for (int number = 0; number < KEYS; number++) {
            Entry entry = store.getEntry(key(number));
            if (expected.containsKey(number)) {
                assertEquals(expected.get(number), new ModelValue(entry.version(), entry.value()), "key " + number);
            } else {
                assertNull(entry, "key " + number);
            }
        }
    }

    /** Writes during a background load must leave the same counters as an eager load. */
    private void assertExactStatistics(Stave store) {
        store.sync();
        Stats stats = store.stats();
        try (Stave eager = Engine.open(disk.afterCrash(CrashState.everything()), OPTIONS, INLINE)) {
            assertEquals(expected.size(), stats.keys());
            assertEquals(eager.stats().space().liveBytes(), stats.space().liveBytes());
            assertEquals(eager.stats().blobs().count(), stats.blobs().count());
        }
    }

    private static Map<Integer, ModelValue> range(Stave store) {
        try (Range.Cursor<Entry> entries = store.range(null, null).entries()) {
            return collect(entries);
        }
    }

    private static Map<Integer, ModelValue> collect(Iterator<Entry> entries) {
        Map<Integer, ModelValue> found = new TreeMap<>();
        entries.forEachRemaining(entry -> assertNull(
                found.put(ByteBuffer.wrap(entry.key()).getInt(), new ModelValue(entry.version(), entry.value()))));
        return found;
    }
}
