package io.stave.engine.query.rangeindex;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** One test for each rule of the range index. The store starts with the keys 0, 10, …, 9990, in many segments. */
@ExtendWith(QuietLog.class)
class RangeIndexTest {

    private static final int END = 10_000;
    private static final byte[] VALUE = new byte[100];
    private static final WriteOptions BRIEF = WriteOptions.defaults().timeToLive(Duration.ofMillis(10));

    @TempDir
    Path path;

    private final TestClock clock = new TestClock(1000);
    private final IndexMemory memory = new IndexMemory(1 << 20);
    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void fill() throws IOException {
        directory = new GateDirectory(RealDirectory.create(path.resolve("first")));
        directory.resident(false);
        store = filled(directory, memory);
    }

    private Stave filled(GateDirectory files, IndexMemory budget) {
        return filled(files, TestIndex.eager(true, budget));
    }

    private Stave filled(GateDirectory files, EngineSettings settings) {
        Options options = Options.defaults()
                .segmentLength(16 << 10)
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .clock(clock);
        files.skipSyncs();
        Stave opened = Engine.open(files, options, settings);
        for (int i = 0; i < END / 10; i++) {
            opened.put(key(i * 7919 % (END / 10) * 10), VALUE);
        }
        return opened;
    }

    private Stave another(String name, IndexMemory budget) throws IOException {
        return filled(new GateDirectory(RealDirectory.create(path.resolve(name))), budget);
    }

    @AfterEach
    void closeReturnsTheMemory() {
        store.close();
        assertTrue(memory.tryAdd(memory.limit()));
        assertFalse(memory.tryAdd(1));
    }

    private static byte[] key(int number) {
        return Codec.INTEGER.encode(number);
    }

    private static List<Integer> keys(ReadView view, int from, int to) {
        try (Range.Cursor<byte[]> keys = view.range(key(from), key(to)).keys()) {
            return keys.stream().map(Codec.INTEGER::decode).toList();
        }
    }

    private static void index(Stave scanned, int from, int to) {
        for (int i = 0; i < 3; i++) {
            assertEquals((to - from) / 10, keys(scanned, from, to).size());
        }
    }

    private static long indexBytes(Stave of) {
        return of.stats().rangeIndex().bytes();
    }

    private int fileAccesses() {
        return directory.count(FileOp.READ, name -> true) + directory.count(FileOp.TOUCH, name -> !name.isEmpty());
    }

    @Test
    void storeThatScansAtMostOnceHasNoIndex() {
        assertEquals(0, indexBytes(store));
        assertEquals(END / 10, keys(store, 0, END).size());
        assertEquals(0, indexBytes(store));
    }

    @Test
    void indexedScanReadsNoFileEvenAfterWritesAndMerges() {
        index(store, 100, 300);
        store.put(key(105), VALUE);
        store.delete(key(120));
        store.merge();
        int accesses = fileAccesses();
        assertEquals(List.of(100, 105, 110, 130), keys(store, 100, 140));
        try (Snapshot snapshot = store.snapshot()) {
            assertEquals(List.of(100, 105, 110, 130), keys(snapshot, 100, 140));
        }
        assertEquals(4, store.range(key(100), key(140)).descending().count());
        assertEquals(accesses, fileAccesses());
    }

    /** Holds a publication when the keydir or an undo log grows. */
    private Gate holdPublication() {
        Gate gate = new Gate();
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.ALLOCATE
                    && StackWalker.getInstance().walk(frames -> frames.anyMatch(RangeIndexTest::isPublication))) {
                gate.pass();
            }
        });
        return gate;
    }

    private static boolean isPublication(StackWalker.StackFrame frame) {
        return frame.getMethodName().equals("publishEach");
    }

    private static boolean isFilling() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("readLeaves")));
    }

    private static IntStream manyNewKeys() {
        return IntStream.range(END, END + 40_000);
    }

    @Test
    void scanSeesAWholeBatchAsSoonAsGetsDoAndDoesNotWait() throws Exception {
        index(store, 100, 200);
        Batch batch = new Batch().delete(key(110));
        manyNewKeys().forEach(number -> batch.put(key(number), new byte[0]));
        batch.put(key(105), VALUE).delete(key(120));
        Gate gate = holdPublication();
        Background<?> writer = Background.start(() -> store.apply(batch));
        try {
            gate.awaitArrivals(1);
            assertTrue(store.contains(key(105)));
            assertEquals(List.of(100, 105, 130), keys(store, 100, 140));
        } finally {
            gate.open();
        }
        writer.join();
    }

    @Test
    void scanInAGapDoesNotWaitForAWriter() throws Exception {
        store.close();
        directory = new GateDirectory(RealDirectory.create(path.resolve("threaded")));
        store = filled(directory, TestIndex.eager(false, memory));
        Batch batch = new Batch();
        manyNewKeys().forEach(number -> batch.put(key(number), new byte[0]));
        Gate gate = holdPublication();
        Background<?> writer = Background.start(() -> store.apply(batch));
        try {
            gate.awaitArrivals(1);
            index(store, 5000, 5100);
        } finally {
            gate.open();
        }
        writer.join();
        Background.await(() -> indexBytes(store) > 0);
    }

    @Test
    void scanAgreesWithGetsUntilAWriteIsVisible() throws Exception {
        index(store, 100, 200);
        Snapshot undoing = store.snapshot();
        Gate sync = directory.hold(FileOp.FORCE, GateDirectory::segment);
        Background<?> leader = Background.start(store::sync);
        sync.awaitArrivals(1);
        Gate gate = holdPublication();
        List<CompletableFuture<?>> writes = new ArrayList<>();
        for (int i = 1000; i < 3000; i += 10) {
            writes.add(store.putAsync(key(i), new byte[0]));
        }
        writes.add(store.putAsync(key(105), VALUE));
        writes.add(store.deleteAsync(key(110)));
        writes.add(store.putAsync(key(120), VALUE, BRIEF));
        clock.advance(10);
        try {
            directory.open(sync);
            gate.awaitArrivals(1);
            assertFalse(store.contains(key(105)));
            assertEquals(List.of(100, 110, 120, 130), keys(store, 100, 140));
        } finally {
            gate.open();
        }
        leader.join();
        undoing.close();
        writes.forEach(CompletableFuture::join);
        assertEquals(List.of(100, 105, 130), keys(store, 100, 140));
    }

    @Test
    void fillCatchesUpWithTheWritesDuringItsScan() throws Exception {
        assertEquals(List.of(9000), keys(store, 9000, 9010));
        Gate gate = directory.hold(FileOp.READ, name -> name.equals(HintFile.name(1)) && isFilling());
        Background<?> scan = Background.run(() -> keys(store, 100, 140));
        try {
            gate.awaitArrivals(1);
            store.put(key(105), VALUE);
            store.delete(key(110));
        } finally {
            directory.open(gate);
        }
        scan.join();
        int accesses = fileAccesses();
        assertEquals(List.of(100, 105, 120, 130), keys(store, 100, 140));
        assertEquals(accesses, fileAccesses());
    }

    @Test
    void snapshotSeesNoChangeOfItsLeaves() {
        index(store, 100, 200);
        try (Snapshot snapshot = store.snapshot()) {
            store.put(key(105), VALUE);
            assertEquals(List.of(100, 110, 120), keys(snapshot, 100, 130));
            store.delete(key(110));
            assertEquals(List.of(100, 110, 120), keys(snapshot, 100, 130));
        }
    }

    @Test
    void snapshotDoesNotUseLeavesThatWereFilledAfterIt() {
        try (Snapshot snapshot = store.snapshot()) {
            store.delete(key(110));
            store.put(key(115), VALUE);
            index(store, 100, 200);
            assertEquals(List.of(100, 110, 120), keys(snapshot, 100, 130));
        }
    }

    @Test
    void snapshotKeepsAKeyThatALaterScanDroppedAsExpired() {
        store.put(key(110), VALUE, BRIEF);
        index(store, 100, 200);
        try (Snapshot snapshot = store.snapshot()) {
            clock.advance(10);
            assertEquals(List.of(100, 120), keys(store, 100, 130));
            assertEquals(List.of(100, 110, 120), keys(snapshot, 100, 130));
        }
    }

    @Test
    void snapshotKeepsAKeyThatAMergeDroppedBeforeTheFill() {
        store.put(key(110), VALUE, BRIEF);
        try (Snapshot snapshot = store.snapshot()) {
            clock.advance(10);
            store.merge();
            for (int i = 0; i < 3; i++) {
                assertEquals(List.of(100, 120), keys(store, 100, 130));
            }
            assertEquals(List.of(100, 110, 120), keys(snapshot, 100, 130));
        }
    }

    @Test
    void expiredKeyThatIsPutAgainStaysAndIsNotInEarlierSnapshots() {
        store.put(key(110), VALUE, BRIEF);
        index(store, 100, 200);
        clock.advance(10);
        assertEquals(List.of(100, 120), keys(store, 100, 130));
        try (Snapshot snapshot = store.snapshot()) {
            store.put(key(110), VALUE);
            assertEquals(List.of(100, 120), keys(snapshot, 100, 130));
        }
        store.merge();
        assertEquals(List.of(100, 110, 120), keys(store, 100, 130));
    }

    @Test
    void cursorSeesADeleteAfterTheLastLeafWasEvicted() {
        index(store, 0, 30);
        try (Range.Cursor<byte[]> keys = store.range(key(0), key(30)).keys()) {
            assertEquals(0, Codec.INTEGER.decode(keys.next()));
            long rest = memory.limit() - indexBytes(store);
            assertTrue(memory.tryAdd(rest));
            while (indexBytes(store) > 0) {
                memory.evict();
            }
            memory.tryAdd(-rest);
            store.delete(key(10));
            assertEquals(20, Codec.INTEGER.decode(keys.next()));
        }
    }

    /** Opens a cursor that has returned the key 0, and has read the next few entries ahead. */
    private Range.Cursor<Entry> readingAhead(ReadView view) {
        directory.resident(true);
        for (int i = 0; i < 200; i++) {
            assertEquals(3, view.range(key(0), key(30)).first(10).size());
        }
        Range.Cursor<Entry> entries = view.range(key(0), key(30)).entries();
        assertEquals(0, Codec.INTEGER.decode(entries.next().key()));
        return entries;
    }

    @Test
    void entriesThatWereReadAheadAreNotReadAgain() {
        try (Range.Cursor<Entry> entries = readingAhead(store)) {
            int accesses = fileAccesses();
            long hits = store.stats().operations().hits();
            assertEquals(2, entries.stream().count());
            assertEquals(accesses, fileAccesses());
            assertEquals(hits + 2, store.stats().operations().hits());
        }
    }

    @Test
    void cursorSeesWritesAndExpiryAfterItHasReadAhead() {
        try (Range.Cursor<Entry> entries = readingAhead(store)) {
            long version = store.put(key(10), VALUE, BRIEF);
            assertEquals(version, entries.next().version());
        }
        try (Range.Cursor<Entry> entries = readingAhead(store)) {
            clock.advance(10);
            assertEquals(20, Codec.INTEGER.decode(entries.next().key()));
        }
    }

    @Test
    void snapshotDoesNotReadAheadPastItsVersion() {
        directory.resident(true);
        index(store, 0, 30);
        long version = store.put(key(10), VALUE);
        try (Snapshot snapshot = store.snapshot()) {
            store.put(key(10), VALUE);
            try (Range.Cursor<Entry> entries = readingAhead(snapshot)) {
                assertEquals(version, entries.next().version());
            }
        }
    }

    @Test
    void snapshotGetAllDoesNotReadAheadPastItsVersionOrTime() {
        directory.resident(true);
        store.put(key(30), VALUE, BRIEF);
        clock.advance(10);
        List<byte[]> wanted = IntStream.range(0, 40).mapToObj(i -> key(10 * i)).toList();
        wanted.stream().skip(4).forEach(key -> store.put(key, key));
        try (Snapshot snapshot = store.snapshot()) {
            store.put(key(10), new byte[1]);
            store.delete(key(20));
            List<byte[]> values = snapshot.getAll(wanted);
            assertArrayEquals(
                    new byte[][] {VALUE, VALUE, VALUE, null},
                    values.subList(0, 4).toArray());
            assertArrayEquals(
                    wanted.subList(4, 40).toArray(), values.subList(4, 40).toArray());
        }
    }

    private static List<Long> versions(ReadView view, int from, int to) {
        return view.range(key(from), key(to)).first(END).stream()
                .map(Entry::version)
                .toList();
    }

    /** Indexes a range, and then lets its leaves learn the locations. */
    private void locate(int from, int to) {
        directory.resident(true);
        index(store, from, to);
        long keysOnly = indexBytes(store);
        for (int i = 0; i < 5; i++) {
            versions(store, from, to);
        }
        assertTrue(indexBytes(store) > keysOnly);
    }

    @Test
    void overwriteOfALocatedKeyIsSeenByLaterReadersOnly() {
        locate(0, 30);
        List<Long> before = versions(store, 0, 30);
        try (Snapshot earlier = store.snapshot()) {
            long version = store.put(key(10), VALUE);
            try (Snapshot later = store.snapshot()) {
                assertEquals(version, versions(later, 0, 30).get(1));
            }
            assertEquals(version, versions(store, 0, 30).get(1));
            assertEquals(before, versions(earlier, 0, 30));
        }
    }

    @Test
    void locatedKeysAreReadFromTheOutputsOfAMerge() {
        store.put(key(5000), VALUE);
        locate(0, 300);
        List<Long> before = versions(store, 0, 300);
        store.merge();
        assertEquals(before, versions(store, 0, 300));
        assertEquals(before, versions(store, 0, 300));
    }

    @Test
    void locationThatAWriteHasOutdatedIsNotRemembered() {
        locate(0, 30);
        RangeIndex index = StoreInternals.rangeIndex(store);
        // These are the steps of a scan, with a write before the last one.
        long stamp = index.stamp();
        Leaf leaf = Objects.requireNonNull(index.find(key(10), false));
        int position = leaf.countBefore(key(10));
        Location[] found = {new Location()};
        assertTrue(Objects.requireNonNull(leaf.locations()).get(position, found[0]));
        long version = store.put(key(10), VALUE);
        index.remember(leaf, stamp, position, 1, found, 1);

        assertEquals(version, versions(store, 0, 30).get(1));
    }

    @Test
    void evictionTakesLocationsBeforeKeys() {
        locate(0, 1000);
        long located = indexBytes(store);
        long others = memory.limit() - memory.limit() / 16 - located + 1000;
        memory.tryAdd(others);
        assertTrue(memory.evict());
        versions(store, 0, 1000);
        assertTrue(indexBytes(store) < located - 1000, "the locations came back");
        memory.tryAdd(-others);
        int accesses = fileAccesses();
        assertEquals(100, keys(store, 0, 1000).size());
        assertEquals(accesses, fileAccesses());
    }

    @Test
    void scansReadAheadAgainOnceTheirRecordsAreCached() {
        assertEquals(END / 10, versions(store, 0, END).size());
        directory.resident(true);
        for (int i = 0; i < 1000; i++) {
            assertEquals(VALUE.length, store.get(key(0)).length);
        }
        locate(0, 30);
    }

    @Test
    void leafThatIsOnlyWrittenIsDropped() {
        index(store, 100, 110);
        long bytes = indexBytes(store);
        for (int i = 0; i < 200; i++) {
            store.put(key(105), VALUE);
            store.delete(key(105));
        }
        assertTrue(indexBytes(store) < bytes);
        assertEquals(List.of(100, 110), keys(store, 100, 120));
    }

    @Test
    void indexIsDroppedWhenScansHaveStopped() {
        index(store, 100, 200);
        for (int round = 0; round < 70; round++) {
            Batch batch = new Batch();
            manyNewKeys().limit(1000).forEach(number -> batch.put(key(number), new byte[0]));
            store.apply(batch);
            assertTrue(round > 60 || indexBytes(store) > 0);
        }
        assertEquals(0, indexBytes(store));
    }

    @Test
    void expiredKeysThatNoScanPassesDoNotAccumulate() {
        long early = 0;
        for (int i = END; i < END + 2000; i++) {
            store.put(key(i), VALUE, BRIEF);
            clock.advance(9);
            assertEquals(List.of(i), keys(store, i, Integer.MAX_VALUE));
            early = i == END + 100 ? indexBytes(store) : early;
        }
        assertTrue(early > 0 && indexBytes(store) < 3 * early, indexBytes(store) + " bytes after " + early);
    }

    @Test
    void consumedQueueLeavesNoEmptyLeavesBehind() {
        index(store, 0, END);
        for (int i = 0; i < END; i += 10) {
            assertEquals(
                    i, Codec.INTEGER.decode(store.range(key(0), null).first().key()));
            store.delete(key(i));
        }
        assertTrue(indexBytes(store) < 1000, indexBytes(store) + " bytes");
    }

    @Test
    void indexThatIsNotReadForSecondsIsDroppedWhenMemoryIsNeeded() throws IOException {
        AtomicLong nanos = new AtomicLong();
        EngineSettings settings = INLINE.withIndex(new IndexSettings(memory, 8, nanos::get));
        try (Stave idle = filled(new GateDirectory(RealDirectory.create(path.resolve("idle"))), settings)) {
            index(idle, 0, 1000);
            memory.evict();
            nanos.addAndGet(RangeIndex.IDLE_NANOS);
            index(idle, 0, 10);
            memory.evict();
            nanos.addAndGet(RangeIndex.IDLE_NANOS - 1);
            memory.evict();
            assertTrue(indexBytes(idle) > 0);
            nanos.incrementAndGet();
            memory.evict();
            assertEquals(0, indexBytes(idle));
        }
    }

    @Test
    void storesShareOneBudgetAndAnIdleOneYields() throws IOException {
        IndexMemory small = new IndexMemory(20_000);
        try (Stave idle = another("idle", small);
                Stave busy = another("busy", small)) {
            index(idle, 0, END);
            assertTrue(indexBytes(idle) > 15_000 && indexBytes(idle) <= 20_000, indexBytes(idle) + " bytes");
            for (int from = 0; from < END; from += 100) {
                index(busy, from, from + 100);
                assertTrue(indexBytes(idle) + indexBytes(busy) <= 20_000);
            }
            assertTrue(indexBytes(busy) > 5000, indexBytes(busy) + " bytes");
            for (int i = 0; i < END; i++) {
                busy.put(key(i), new byte[0]);
                assertEquals(List.of(i), keys(busy, i, i + 1));
                assertTrue(indexBytes(idle) + indexBytes(busy) <= 21_000);
            }
        }
    }
}
