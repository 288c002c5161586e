package io.stave.engine.query.size;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Durability;
import io.stave.KeySpace;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The table starts with the keys 0 to 999. The odd ones expire after as many milliseconds as their number. */
@ExtendWith(QuietLog.class)
class SpaceSizesTest {

    @TempDir
    Path path;

    private final TestClock clock = new TestClock(100_000);
    private GateDirectory directory;
    private Stave store;
    private TypedStave<Integer, String> table;

    @BeforeEach
    void fill() throws IOException {
        directory = new GateDirectory(RealDirectory.open(path));
        directory.resident(false);
        directory.skipSyncs();
        Options options = Options.defaults()
                .segmentLength(16 << 10)
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .clock(clock);
        store = Engine.open(directory, options, TestIndex.none(true));
        table = store.space("table").typed(Codec.INTEGER, Codec.STRING);
        for (int i = 0; i < 1000; i++) {
            table.put(i, "value", i % 2 == 0 ? WriteOptions.defaults() : expiring(i));
        }
    }

    @Test
    void writesWhileTheKeydirLoadsKeepTheSize(@TempDir Path other) throws IOException {
        try (Stave saved = Engine.open(RealDirectory.open(other), Options.defaults(), INLINE)) {
            saved.space("s").put(new byte[] {1}, new byte[1]);
            saved.space("s").put(new byte[] {2}, new byte[1]);
            StoreInternals.saveImage(saved);
        }
        try (Stave loading = Engine.open(RealDirectory.open(other), Options.defaults(), INLINE)) {
            assertTrue(StoreInternals.keydirLoad(loading).isDeferred());
            assertEquals(2, loading.space("s").size());
            loading.space("s").put(new byte[] {1}, new byte[1]);
            assertEquals(2, loading.space("s").size());
            loading.space("s").delete(new byte[] {2});
            assertEquals(1, loading.space("s").size());
        }
    }

    @AfterEach
    void closeFreesEverything() {
        store.close();
        assertEquals(0, directory.mappings());
        assertThrows(StoreClosedException.class, table::size);
    }

    private static WriteOptions expiring(long millis) {
        return WriteOptions.defaults().timeToLive(Duration.ofMillis(millis));
    }

    private void assertImmediateSize(long expected) {
        int reads = directory.count(FileOp.READ, name -> true);
        assertEquals(expected, table.size());
        assertEquals(reads, directory.count(FileOp.READ, name -> true));
    }

    @Test
    void sizeFollowsWritesWithoutReadingFiles() {
        assertEquals(1000, table.size());
        table.put(1000, "new");
        table.put(0, "replaced");
        table.delete(1);
        table.delete(2);
        table.delete(2);
        store.space("table2").put(new byte[1], new byte[1]);
        store.put("table".getBytes(UTF_8), new byte[1]);
        assertImmediateSize(999);
        table.deleteRange(null, null);
        assertImmediateSize(0);
    }

    @Test
    void expiredKeyIsSubtractedOnlyOnce() {
        assertEquals(1000, table.size());
        clock.advance(10);
        assertImmediateSize(995);
        table.put(1, "again");
        table.put(11, "permanent now");
        table.put(0, "expiring now", expiring(1));
        assertImmediateSize(996);
        clock.advance(2000);
        assertImmediateSize(501);
        store.merge();
        assertImmediateSize(501);
    }

    @Test
    void sizeAgreesWithGetsWhenTheClockIsSetBack() {
        clock.advance(100);
        assertEquals(950, table.size());
        for (int change : new int[] {100, -50, -100, 500, -400}) {
            clock.advance(change);
            assertEquals(present(), table.size());
        }
        clock.advance(300);
        store.merge();
        clock.advance(-200);
        assertEquals(present(), table.size());
    }

    @Test
    void sizeFollowsStepsOfTheClockOfAnyLength() {
        assertEquals(1000, table.size());
        Random random = new Random(1);
        NavigableMap<Long, Integer> expiries = new TreeMap<>();
        clock.advance(1000);
        long start = clock.millis();
        for (int i = 0; i < 2000; i++) {
            long millis = 1 + random.nextLong(1L << random.nextInt(34));
            table.put(1000 + i, "value", expiring(millis));
            expiries.merge(start + millis, 1, Integer::sum);
        }
        for (int i = 0; i < 300; i++) {
            long expiry = expiries.floorKey(start + 1 + random.nextLong(1L << random.nextInt(34)));
            clock.advance(expiry - random.nextInt(2) - clock.millis());
            assertImmediateSize(500
                    + expiries.tailMap(clock.millis(), false).values().stream()
                            .mapToInt(count -> count)
                            .sum());
        }
        clock.advance(1L << 60);
        assertEquals(500, table.size());
    }

    @Test
    void spacesAndTheWholeStoreCountTheSameExpiringKeysSeparately() {
        TypedStave<Integer, String> other = store.space("other").typed(Codec.INTEGER, Codec.STRING);
        other.put(1, "value", expiring(1));
        assertEquals(List.of(1000L, 1L, 1001L), sizes(other));
        table.delete(3);
        clock.advance(1);
        assertEquals(List.of(998L, 0L, 998L), sizes(other));
    }

    private List<Long> sizes(TypedStave<Integer, String> other) {
        return List.of(table.size(), other.size(), store.range(null, null).count());
    }

    @Test
    void newExpiringKeyIsCountedByAWholeStoreThatWasCountedFirst() {
        assertEquals(1000, store.range(null, null).count());
        assertEquals(1000, table.size());
        table.put(2000, "value", expiring(5000));
        assertEquals(1001, store.range(null, null).count());
        assertImmediateSize(1001);
    }

    @Test
    void smallSpaceWithAnExpiringKeyTakesLittleHeap() {
        var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
        List<KeySpace> spaces =
                IntStream.range(0, 200).mapToObj(i -> store.space("s" + i)).toList();
        spaces.forEach(space -> assertEquals(0, space.size()));
        long before = threads.getCurrentThreadAllocatedBytes();
        spaces.forEach(space -> space.put(new byte[1], new byte[1], expiring(1)));
        long each = (threads.getCurrentThreadAllocatedBytes() - before) / spaces.size();
        assertTrue(each < 20_000, each + " bytes");
    }

    /** Checks the numbers in the docs. */
    @Test
    void expiriesAreOffHeapAndInTheStatistics() {
        assertEquals(new Stats.Sizes(0, 0), store.stats().sizes());
        int mappings = directory.mappings();
        assertEquals(1000, table.size());
        assertTrue(directory.mappings() > mappings);
        Stats.Sizes sizes = store.stats().sizes();
        assertEquals(1, sizes.spaces());
        assertTrue(sizes.bytes() >= 500 * 56 && sizes.bytes() <= 500 * 70 + 8192, sizes.toString());
    }

    @Test
    void spaceBeyondTheLimitDisplacesASmallOne() {
        for (int i = 0; i < 10_000; i++) {
            assertEquals(0, store.space("s" + i).size());
        }
        assertEquals(1000, table.size());
        assertEquals(0, store.space("another").size());
        assertImmediateSize(1000);
    }

    private long present() {
        return IntStream.range(0, 1000).filter(table::contains).count();
    }

    @Test
    void writesDuringTheFirstCountAreCountedOnce() throws Exception {
        Gate gate = directory.hold(FileOp.READ, name -> name.endsWith(HintFile.SUFFIX));
        Background<Long> first = Background.run(table::size);
        try {
            gate.awaitArrivals(1);
            table.put(1000, "new");
            table.delete(0);
            table.delete(1);
            table.put(3, "permanent now");
            table.put(5, "later", expiring(5000));
            table.put(2, "expiring now", expiring(1));
        } finally {
            directory.open(gate);
        }
        assertEquals(1000, first.join());
        assertImmediateSize(999);
        clock.advance(1000);
        assertImmediateSize(501);
    }

    @Test
    void failedCountIsNotKept() {
        GateDirectory.Rule rule = directory.rule((operation, name, position, length) -> {
            if (!name.isEmpty()) {
                throw new IOException("unreadable");
            }
        });
        assertThrows(RuntimeException.class, table::size);
        directory.remove(rule);
        assertEquals(1000, table.size());
        assertImmediateSize(1000);
    }

    @Test
    void replayedCopyOfADeletedKeyIsNotCountedAsReplaced() {
        SimulatedDirectory disk = new SimulatedDirectory();
        GateDirectory gate = new GateDirectory(new SimulatedProcess(disk));
        byte[] key = {1};
        try (Stave merging = Engine.open(gate, Options.defaults(), INLINE)) {
            merging.put(key, new byte[500]);
            merging.put(key, new byte[500]);
            AtomicBoolean copied = new AtomicBoolean();
            gate.rule((operation, name, position, length) -> {
                if (operation == FileOp.FORCE && name.equals(SegmentNames.segment(2)) && !copied.getAndSet(true)) {
                    merging.delete(key);
                    StoreInternals.saveImage(merging);
                }
            });
            merging.merge();
        }
        try (Stave loading = Engine.open(disk, Options.defaults(), INLINE)) {
            assertEquals(0, loading.range(null, null).count());
            loading.put(key, new byte[1]);
            assertEquals(1, loading.range(null, null).count());
        }
    }
}
