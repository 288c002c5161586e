package io.stave.engine.query.snapshot;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.SnapshotOverflowException;
import io.stave.Stave;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What it costs to open a snapshot, and to have many open. */
@ExtendWith(QuietLog.class)
class ManySnapshotsTest {

    private static final Options OPTIONS = Options.defaults()
            .segmentLength(1 << 20)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .snapshotBytes(1 << 20);

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, OPTIONS, INLINE);
    private final TypedStave<Integer, Integer> table = store.space("t").typed(Codec.INTEGER, Codec.INTEGER);

    @AfterEach
    void assertNoLeaks() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private void put(int from, int to, int value) {
        Batch batch = new Batch();
        for (int i = from; i < to; i++) {
            batch.put(table, i, value);
        }
        store.apply(batch);
    }

    private long undoBytes() {
        return store.stats().snapshots().undoBytes();
    }

    @Test
    void snapshotDoesNotWaitForAnFsyncAndLacksItsWrites() throws Exception {
        table.put(1, 1);
        Gate sync = directory.hold(FileOp.FORCE, GateDirectory::segment);
        Batch batch = new Batch().put(table, 1, 2).put(table, 2, 2);
        Background<?> writer = Background.start(
                () -> store.apply(batch, WriteOptions.defaults().durability(Durability.SYNC)));
        Snapshot snapshot;
        try {
            sync.awaitArrivals(1);
            snapshot = Background.run(store::snapshot).join();
        } finally {
            directory.open(sync);
        }
        writer.join();
        assertEquals(1, table.in(snapshot).get(1));
        assertEquals(1, table.in(snapshot).range(null, null).count());
        try (var entries = snapshot.entriesInDiskOrder()) {
            assertEquals(1, entries.stream().count());
        }
    }

    @Test
    void overwriteIsRecordedOnceForAllSnapshots() {
        put(0, 5000, 1);
        long ofOne;
        try (Snapshot only = store.snapshot()) {
            put(0, 5000, 2);
            ofOne = only.undoBytes();
        }
        List<Snapshot> snapshots = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            snapshots.add(store.snapshot());
        }
        put(0, 5000, 3);
        assertTrue(undoBytes() > 0 && undoBytes() < 2 * ofOne, undoBytes() + " bytes, and for one " + ofOne);
        for (int i : new int[] {99, 0, 50}) {
            snapshots.get(i).close();
        }
        assertEquals(2, table.in(snapshots.get(1)).get(4999));
        assertEquals(2, table.in(snapshots.get(98)).get(0));
        snapshots.forEach(Snapshot::close);
        assertEquals(0, undoBytes());
    }

    @Test
    void shortSnapshotsDoNotMakeALongOneOverflow() {
        put(0, 1000, 0);
        try (Snapshot longLived = store.snapshot()) {
            for (int round = 1; round <= 60; round++) {
                try (Snapshot brief = store.snapshot()) {
                    put(0, 2000, round);
                    assertEquals(round - 1, table.in(brief).get(0));
                }
            }
            assertEquals(0, table.in(longLived).get(999));
            assertNull(table.in(longLived).get(1000));
            assertTrue(undoBytes() < 100_000, undoBytes() + " bytes");
        }
    }

    @Test
    void oldSnapshotOverflowsEvenIfLaterOnesHoldItsEntries() {
        put(0, 40_000, 0);
        Snapshot forgotten = store.snapshot();
        Snapshot last = null;
        for (int from = 0; from < 40_000; from += 4000) {
            last = store.snapshot();
            put(from, from + 4000, 1);
        }
        assertThrows(SnapshotOverflowException.class, () -> table.in(forgotten).get(0));
        assertEquals(0, table.in(last).get(39_999));
    }

    @Test
    void snapshotBetweenOthersOverflowsAlone() {
        Snapshot ofEmptyStore = store.snapshot();
        put(0, 40_000, 0);
        Snapshot middle = store.snapshot();
        put(0, 20_000, 1);
        Snapshot newest = store.snapshot();
        put(20_000, 40_000, 1);
        assertThrows(SnapshotOverflowException.class, () -> table.in(middle).get(0));
        assertNull(table.in(ofEmptyStore).get(0));
        assertEquals(0, table.in(newest).get(39_999));
    }

    @Test
    void closingSnapshotsNewestFirstCopiesNothing() {
        put(0, 20_000, 0);
        List<Snapshot> snapshots = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            snapshots.add(store.snapshot());
        }
        put(0, 20_000, 1);
        int allocations = directory.count(FileOp.ALLOCATE, name -> true);
        for (int i = 99; i > 0; i--) {
            snapshots.get(i).close();
        }
        assertEquals(allocations, directory.count(FileOp.ALLOCATE, name -> true));
        assertEquals(0, table.in(snapshots.get(0)).get(19_999));
        snapshots.get(0).close();
    }

    @Test
    void entriesOfAClosedSnapshotAreFreedWhileOthersStayOpen() {
        put(0, 20_000, 0);
        Snapshot first = store.snapshot();
        put(0, 20_000, 1);
        try (Snapshot second = store.snapshot()) {
            put(0, 10, 2);
            assertTrue(undoBytes() > 500_000 && second.undoBytes() < 1000, second.undoBytes() + " bytes");
            first.close();
            assertTrue(undoBytes() < 20_000, undoBytes() + " bytes");
            assertEquals(1, table.in(second).get(9));
        }
    }

    @Test
    void writerThatReadsAMergedRecordKeepsNoSnapshotFromOpeningOrClosing() throws Exception {
        put(0, 100, 0);
        put(0, 100, 1);
        Snapshot beforeMerge = store.snapshot();
        assertFalse(store.merge().isEmpty());
        Gate read = directory.hold(FileOp.TOUCH, GateDirectory::segment);
        Background<Long> writer = Background.run(() -> table.put(1, 2));
        Snapshot duringRead;
        try {
            read.awaitArrivals(1);
            duringRead = Background.run(store::snapshot).join();
            Background.start(() -> store.snapshot().close()).join();
        } finally {
            directory.open(read);
        }
        writer.join();
        assertEquals(1, table.in(beforeMerge).get(1));
        assertEquals(1, table.in(duringRead).get(1));
    }

    /** An undo entry has room for the length of a short record only. */
    @Test
    void overwrittenRecordsOfAnyLengthAreRead() {
        byte[] key = {1};
        for (int length : new int[] {65_513, 65_514, 65_515, 500_000}) {
            store.put(key, new byte[length]);
            try (Snapshot snapshot = store.snapshot()) {
                store.delete(key);
                assertEquals(length, snapshot.get(key).length);
                store.merge();
                assertTrue(snapshot.contains(key));
                assertEquals(length, snapshot.get(key).length);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void snapshotsThatAreClosedInAnyOrderKeepTheirContents(int seed) {
        record Opened(Snapshot snapshot, Map<Integer, Integer> contents) {}
        Random random = new Random(seed);
        Map<Integer, Integer> current = new HashMap<>();
        List<Opened> open = new ArrayList<>();
        for (int step = 0; step < 1500; step++) {
            for (int writes = random.nextInt(20); writes > 0; writes--) {
                int key = random.nextInt(random.nextBoolean() ? 5 : 400);
                if (random.nextInt(4) == 0) {
                    table.delete(key);
                    current.remove(key);
                } else {
                    table.put(key, step);
                    current.put(key, step);
                }
            }
            if (random.nextInt(100) == 0) {
                store.merge();
            }
            if (open.isEmpty() || random.nextInt(10) < (step / 300 % 2 == 0 ? 8 : 2)) {
                open.add(new Opened(store.snapshot(), Map.copyOf(current)));
                continue;
            }
            Opened closing = open.remove(random.nextInt(open.size()));
            for (int key = 0; key < 400; key += 1 + key / 10) {
                assertEquals(
                        closing.contents.get(key), table.in(closing.snapshot).get(key), "key " + key);
            }
            closing.snapshot.close();
        }
    }

    @Test
    void everySnapshotIsTracedAfterALeakWithoutATrace() {
        OpenTraces traces = new OpenTraces();
        assertNotNull(traces.capture());
        int taken = 0;
        while (traces.capture() != null) {
            assertTrue(++taken < 1000 * OpenTraces.MAX_PER_SECOND, "traces are not limited");
        }
        traces.missed();
        for (int i = 0; i < 2 * OpenTraces.MAX_PER_SECOND; i++) {
            assertNotNull(traces.capture());
        }
    }
}
