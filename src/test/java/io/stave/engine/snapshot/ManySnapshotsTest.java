package io.stave.engine.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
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
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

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
    private final Stave store = Engine.open(directory, OPTIONS, true);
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
        try (var entries = snapshot.entries()) {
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
