package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.TestNanoClock;
import io.stave.engine.support.TestSettings;
import io.stave.internal.Bounds;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Drops that overlap share their work, and none of their keys returns for that. */
class DelegationTest extends DropStores {

    private static final int DROPS = 40;
    private static final int KEYS_PER_DROP = 3;

    @ParameterizedTest
    @ValueSource(strings = {"at once", "later", "after a reopen"})
    void truncationsOfALogGiveEachKeyOneTombstone(String finished) {
        Stave store = open();
        fill(store, "a", DROPS * KEYS_PER_DROP, 1);
        for (int i = 1; i <= DROPS; i++) {
            store.dropRange(null, key("a", i * KEYS_PER_DROP));
            if (finished.equals("at once")) {
                assertTrue(StoreInternals.purge(store));
                assertEquals(0, store.stats().unfinishedDrops(), "one step reaches the new keys");
            }
        }
        if (finished.equals("after a reopen")) {
            store.close();
            store = open();
        }
        long before = store.stats().lastVersion();
        store.merge();

        assertEquals(0, store.stats().unfinishedDrops());
        assertTrue(store.stats().lastVersion() - before <= DROPS * (KEYS_PER_DROP + 1));
        store.close();
        assertNoKeyReturns();
    }

    @Test
    void dropsThatArriveDuringAWalkShareTheNextOne() {
        int ofOne = readsToFinish(1);
        int ofMany = readsToFinish(20);

        assertTrue(ofOne > 0 && ofMany < 2 * ofOne, ofMany + " reads, and " + ofOne + " for one drop");
    }

    /** Each drop arrives after one more step, and has keys of its own to release. */
    private static int readsToFinish(int drops) {
        GateDirectory files = new GateDirectory(new SimulatedDirectory());
        files.resident(false); // so that hints are read with calls that it counts
        try (Stave store = Engine.open(files, OPTIONS, SETTINGS)) {
            fill(store, "a", 400, 1);
            endSegment(store);
            int before = files.count(FileOp.READ, name -> name.endsWith(".hint"));
            for (int i = 0; i < drops; i++) {
                fill(store, "a" + i + "-", 10, 1);
                store.dropPrefix(bytes("a"));
                StoreInternals.purge(store);
            }
            purge(store);
            assertEquals(1, store.stats().keys());
            return files.count(FileOp.READ, name -> name.endsWith(".hint")) - before;
        }
    }

    @Test
    void releasedPutDoesNotUncoverTheOneThatItsDelegatePassedOver() {
        TestNanoClock time = new TestNanoClock();
        EngineSettings settings = TestSettings.inline(time).withDropStepKeys(8);
        try (Stave store = Engine.open(disk, OPTIONS, settings)) {
            fill(store, "a", 30, 1);
            endSegment(store);
            long first = store.dropPrefix(bytes("a"));
            fill(store, "a", 30, 300);
            endSegment(store);
            purge(store);
            time.now += Purge.MAX_IDLE_MERGE_NANOS;
            purge(store);
            assertEquals(0, store.stats().unfinishedDrops());
            assertEquals(0, store.stats().space().tombstoneBytes(), "the newer puts shadow the older ones");

            long second = store.dropPrefix(bytes("a"));
            purge(store);
            store.merge(store.stats().segments().stream()
                    .filter(segment -> segment.maxVersion() >= first && segment.maxVersion() < second)
                    .map(SegmentStats::id)
                    .toList());
            purge(store);
            time.now += Purge.MAX_IDLE_MERGE_NANOS;
            purge(store);
            assertEquals(0, store.stats().unfinishedDrops());
        }
        assertNoKeyReturns();
    }

    /** A saved keydir may lack keys that they have released. */
    @Test
    void dropsOfAnEarlierOpenGetNoDelegate() {
        Delegation delegation = new Delegation(10);
        Drop first = drop("c", 1);
        delegation.begun(first);
        delegation.begun(drop("d", 12));

        assertNull(delegation.find(bytes("a"), drop("d", 2)));
        assertEquals(first, delegation.find(bytes("a"), drop("e", 11)));
    }

    @Test
    void coveredDropEndsOnlyAfterItsDelegateAndIsNotHeldUpByAPostponedOne() {
        try (Stave store = open()) {
            fill(store, "a", 60, 1);
            store.dropRange(null, key("a", 3));
            try (Snapshot between = store.snapshot()) {
                store.dropRange(null, key("a", 6));
                store.dropRange(null, key("a", 60));
                purge(store);
                assertEquals(2, store.stats().unfinishedDrops());
                assertEquals(57, keys(between).size());
            }
            StoreInternals.purge(store);
            StoreInternals.purge(store);
            assertEquals(2, store.stats().unfinishedDrops());
            store.merge();
            assertEquals(0, store.stats().unfinishedDrops());
        }
        assertNoKeyReturns();
    }

    private static Drop drop(String end, long sequence) {
        return new Drop(Bounds.between(null, bytes(end)), true, sequence, 1, 0);
    }

    private static void endSegment(Stave store) {
        store.put(bytes("b"), new byte[4000]);
    }

    private void assertNoKeyReturns() {
        try (Stave store = open(disk.afterCrash(CrashState.syncedOnly()), OPTIONS)) {
            assertEquals(
                    List.of(),
                    keys(store).stream().filter(key -> key.startsWith("a")).toList());
        }
    }
}
