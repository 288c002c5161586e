package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.MergePlan;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.TestNanoClock;
import io.stave.engine.support.TestSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How drops are finished: what that frees, what it writes, and what it waits for. */
class PurgerTest extends DropStores {

    private static final Options KEEPING = OPTIONS.keepChanges(Duration.ofDays(1));

    @Test
    void mergeRightAfterADropErasesItsValues() throws IOException {
        try (Stave store = open()) {
            for (int i = 0; i < 100; i++) {
                store.put(key(i % 2 == 0 ? "a" : "b", i), bytes((i % 2 == 0 ? "secret" : "public").repeat(20)));
            }
            store.dropPrefix(bytes("a"));
            store.merge();

            assertEquals(50, store.stats().keys());
            assertEquals(0, store.stats().unfinishedDrops());
            for (String name : disk.list()) {
                assertFalse(new String(disk.content(name), StandardCharsets.ISO_8859_1).contains("secret"), name);
            }
        }
    }

    @Test
    void planOfAMergeCountsTheDroppedKeysThatNoSnapshotSees() {
        try (Stave store = open()) {
            store.dropPrefix(bytes("x"));
            fill(store, "a", 50, 300);
            try (Snapshot seeing = store.snapshot()) {
                fill(store, "b", 55, 300);
                store.dropRange(null, null);

                assertEquals(55 * 326, store.planMerge().reclaimableBytes(), 2000);
                assertEquals(50, keys(seeing).size());
            }
            long planned = store.planMerge().reclaimableBytes();
            long before = store.stats().space().diskBytes();
            assertEquals(105, store.stats().keys(), "a plan changes nothing");

            long reported = store.merge().bytesReclaimed();
            long freed = before - store.stats().space().diskBytes();
            assertEquals(freed, planned, 1000);
            assertEquals(freed, reported, 100);
        }
    }

    @Test
    void silentDropOfWholeSegmentsNeedsNoTombstones() {
        try (Stave store = open()) {
            fill(store, "a", 200, 300);
            long version = store.dropPrefix(bytes("a"));
            purge(store);
            assertEquals(0, store.stats().keys());
            assertEquals(0, store.stats().space().expiredBytes());

            store.merge();
            assertEquals(version + 1, store.stats().lastVersion(), "only the end of the drop was written");
            assertEquals(0, store.stats().unfinishedDrops());
        }
    }

    @Test
    void silentDropThatNoMergeFollowsGetsTombstones() {
        TestNanoClock time = new TestNanoClock();
        EngineSettings settings = TestSettings.inline(time).withDropStepKeys(8);
        try (Stave store = Engine.open(disk, OPTIONS, settings)) {
            fill(store, "a", 200, 300);
            store.dropPrefix(bytes("a"));
            purge(store);
            assertEquals(1, store.stats().unfinishedDrops());

            time.now += Purge.MAX_IDLE_MERGE_NANOS;
            purge(store);
            assertEquals(0, store.stats().unfinishedDrops());
        }
        try (Stave store = open(disk.afterCrash(CrashState.syncedOnly()), OPTIONS)) {
            assertEquals(List.of(), keys(store));
        }
    }

    @Test
    void dropThatWaitsForMergesDoesNotReadItsKeysAgain() {
        GateDirectory files = new GateDirectory(disk);
        files.resident(false); // so that hints are read with calls that it counts
        try (Stave store = Engine.open(
                files, OPTIONS, TestSettings.inline(new TestNanoClock()).withDropStepKeys(8))) {
            fill(store, "a", 200, 300);
            store.dropPrefix(bytes("a"));
            purge(store);
            int reads = files.count(FileOp.READ, name -> true);

            assertFalse(StoreInternals.purge(store));

            assertEquals(1, store.stats().unfinishedDrops());
            assertEquals(reads, files.count(FileOp.READ, name -> true));
        }
    }

    @Test
    void followerGetsADeleteForEachKeyBeforeItsVersionPassesTheDrop() {
        try (Stave store = open(disk, KEEPING)) {
            fill(store, "a", 30, 1);
            long before = store.stats().lastVersion();
            try (Changes.Cursor follower = store.changes(new byte[0]).after(before)) {
                store.dropPrefix(bytes("a"));
                int deletes = 0;
                do {
                    assertEquals(before, follower.version());
                    StoreInternals.purge(store);
                    store.sync();
                    for (Change next = follower.next(Duration.ZERO);
                            next != null;
                            next = follower.next(Duration.ZERO)) {
                        deletes += next.deleted() ? 1 : 0;
                    }
                } while (store.stats().unfinishedDrops() > 0);
                assertEquals(30, deletes);
                assertEquals(store.stats().lastVersion(), follower.version());
            }
        }
    }

    /** As when a table is replaced, again and again, by one with higher keys. */
    @Test
    void dropsEndWhileTheirRangeFillsFasterThanTheyStep() {
        try (Stave store = open(disk, KEEPING)) {
            for (int generation = 0; generation < 60; generation++) {
                Batch swap = new Batch().dropPrefix(bytes("a"));
                for (int i = 0; i < 20; i++) {
                    swap.put(key("a", generation * 20 + i), new byte[150]);
                }
                store.apply(swap);
                StoreInternals.purge(store);
            }

            assertTrue(store.stats().unfinishedDrops() < 55, store.stats().unfinishedDrops() + " of 60");
        }
    }

    @Test
    void resumedDropWritesNoTombstoneTwice() {
        try (Stave store = open(disk, KEEPING)) {
            fill(store, "a", 30, 300);
            store.dropPrefix(bytes("a"));
            store.put(bytes("b"), new byte[4000]);
            StoreInternals.purge(store);
            StoreInternals.purge(store);
        }
        try (Stave store = open(disk, KEEPING)) {
            long before = store.stats().lastVersion();
            purge(store);

            assertEquals(30 - 2 * SETTINGS.dropStepKeys() + 1, store.stats().lastVersion() - before);
        }
    }

    @Test
    void tombstonesSpareTheKeysThatWerePutAgainAmongManyNewOnes() {
        try (Stave store = open(disk, KEEPING)) {
            store.put(key("a", 0), new byte[1]);
            store.put(key("a", 99), new byte[1]);
            store.put(key("a", 100), new byte[4000]);
            store.dropPrefix(bytes("a"));
            fill(store, "a", 100, 1);
            purge(store);
            assertEquals(0, store.stats().unfinishedDrops());
        }
        try (Stave store = open(disk, KEEPING)) {
            assertEquals(100, keys(store).size());
            assertFalse(store.contains(key("a", 100)));
        }
    }

    @Test
    void followerDoesNotWaitForASnapshotThatCanSpareTheMemory() {
        try (Stave store = open(disk, KEEPING)) {
            fill(store, "a", 30, 1);
            try (Snapshot before = store.snapshot()) {
                store.dropPrefix(bytes("a"));
                purge(store);
                assertEquals(0, store.stats().unfinishedDrops());
                assertEquals(30, keys(before).size());
            }
        }
    }

    @Test
    void followerReachesTheLastVersionAfterAMergeHasRemovedTheDrop() {
        try (Stave store = open(disk, KEEPING)) {
            fill(store, "a", 30, 1);
            store.dropPrefix(bytes("a"));
            store.merge();
            try (Changes.Cursor follower = store.changes(new byte[0]).after(30)) {
                while (follower.next(Duration.ZERO) != null) {}
                assertEquals(store.stats().lastVersion(), follower.version());
            }
        }
    }

    @Test
    void followerFromBeforeASilentDropIsToldAtOnceAndAfterARestart() {
        try (Stave store = open(disk, OPTIONS.keepChanges(Duration.ZERO))) {
            fill(store, "a", 30, 1);
            long before = store.stats().lastVersion();
            try (Changes.Cursor follower = store.changes(new byte[0]).after(before)) {
                store.dropPrefix(bytes("a"));
                assertThrows(ChangesLostException.class, () -> follower.next(Duration.ZERO));
            }
            try (Stave recovered = open(disk.afterCrash(CrashState.syncedOnly()), OPTIONS)) {
                assertThrows(
                        ChangesLostException.class,
                        () -> recovered.changes(new byte[0]).after(before));
            }
        }
    }

    @Test
    void snapshotsBeforeAndAfterADropDoNotOverflow() {
        try (Stave store = open(disk, KEEPING.segmentLength(1 << 20).snapshotBytes(64 << 10))) {
            fill(store, "a", 2000, 1);
            Snapshot before = store.snapshot();
            store.dropPrefix(bytes("a"));
            try (Snapshot after = store.snapshot()) {
                purge(store);
                long spared = store.stats().snapshots().undoBytes();
                assertEquals(1, store.stats().unfinishedDrops());
                assertEquals(2000, keys(before).size());

                before.close();
                purge(store);
                assertEquals(0, store.stats().unfinishedDrops());
                assertTrue(store.stats().snapshots().undoBytes() <= spared);
                assertEquals(List.of(), keys(after));
            }
        }
    }

    @Test
    void manySmallDropsStayBoundedAndSpareALargeOneThatASnapshotSees() throws IOException {
        Options options = OPTIONS.segmentLength(1 << 16).durability(Durability.OS);
        try (Stave store = open(disk, options)) {
            fill(store, "a", 2000, 1);
            try (Snapshot before = store.snapshot()) {
                store.dropPrefix(bytes("a"));
                for (int i = 0; i < DropLimit.MAX_COUNT + 100; i++) {
                    store.put(key("b", i), new byte[1]);
                    store.dropPrefix(key("b", i));
                    assertTrue(store.stats().unfinishedDrops() <= DropLimit.MAX_COUNT);
                }
                assertTrue(store.stats().keys() > 1900);
                assertEquals(2000, keys(before).size());
            }
            store.merge();
        }
        assertEquals(List.of(), ManifestFile.read(disk).drops());
    }

    @Test
    void dropOnAFullDiskFreesItsSpace() {
        disk.capacity(1 << 20);
        try (Stave store = open(disk, KEEPING.segmentLength(1 << 16))) {
            assertThrows(StoreFullException.class, () -> fill(store, "a", 10_000, 200));

            store.dropPrefix(bytes("a"));
            store.merge();
            fill(store, "b", 2000, 200);
            assertEquals(2000, keys(store).size());
        }
    }

    @Test
    void openFinishesTheDropsOfACheckpointInTheBackground(@TempDir Path path) {
        Options options = Options.defaults().segmentLength(1 << 16).durability(Durability.OS);
        try (Stave store = Stave.open(path.resolve("store"), options.mergePolicy(MergePolicy.manual()))) {
            fill(store, "a", 5000, 200);
            try (Snapshot postpones = store.snapshot()) {
                store.dropPrefix(bytes("a"));
                assertEquals(5000, keys(postpones).size());
                store.checkpoint(path.resolve("copy"));
            }
        }
        try (Stave store = Stave.open(path.resolve("copy"), options)) {
            Background.await(
                    () -> store.stats().unfinishedDrops() == 0 && store.stats().keys() == 0);
        }
    }

    /** The plan subtracts the forecast from the live bytes of each segment. */
    @Test
    void liveBytesStayUntilAForecastHasBecomeAPlan() throws Exception {
        try (Stave store = open()) {
            fill(store, "a", 100, 100);
            store.dropPrefix(bytes("a"));
            MergePlan plan = store.planMerge();
            long live = store.stats().space().liveBytes();
            List<Background<?>> purges = new ArrayList<>();
            StoreInternals.purger(store).plan(forecast -> {
                purges.add(Background.start(() -> purge(store)).awaitWaitingIn(Purger.class));
                assertEquals(live, store.stats().space().liveBytes());
                return plan;
            });
            purges.get(0).join();
            assertEquals(0, store.stats().space().liveBytes());
        }
    }

    @Test
    void mergeIncludesTheHomeOfADropThatEndsMeanwhile() {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = open(gate, OPTIONS)) {
            fill(store, "a", 200, 100);
            store.dropPrefix(bytes("a"));
            fill(store, "b", 10, 100);
            fill(store, "b", 10, 100);
            String input = store.stats().segments().get(0).fileName();
            AtomicBoolean ended = new AtomicBoolean();
            gate.rule((operation, name, position, length) -> {
                if (operation == GateDirectory.FileOp.DELETE && name.equals(input)) {
                    assertEquals(1, store.peekStats().unfinishedDrops());
                    ended.set(assertDoesNotThrow(Background.run(StoreInternals.purger(store)::finish)::join));
                }
            });
            store.merge();
            assertTrue(ended.get());
            assertEquals(0, store.stats().space().deadBytes());
        }
    }

    @Test
    void planCountsTheKeysOfADropThatOverlapsOneAfterASnapshot() {
        try (Stave store = open()) {
            store.snapshot();
            fill(store, "a", 100, 100);
            store.dropPrefix(bytes("a"));
            store.snapshot();
            store.dropPrefix(bytes("az"));
            assertTrue(store.planMerge().reclaimableBytes() > 100 * 100);
        }
    }

    /** A rebuild skips 2^36 sequences, so that end is far above all other records. */
    @Test
    void manifestCanBeRebuiltAgainWhenOnlyTheEndOfADropWasWrittenSince() throws IOException {
        try (Stave store = open()) {
            store.put(bytes("b"), new byte[1]);
            store.dropPrefix(bytes("a"));
        }
        for (int i = 0; i < 2; i++) {
            disk.delete(ManifestFile.NAME);
            disk.delete(MergedFile.NAME);
            SimulatedRepair.run(disk, new SimulatedDirectory());
            try (Stave store = open()) {
                purge(store);
                assertEquals(List.of("b"), keys(store));
            }
        }
    }
}
