package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.io.CrashState;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An open snapshot delays only the keys of a drop that it sees. */
class SnapshotDropsTest extends DropStores {

    private static final int SEGMENT = 4096;

    private static long diskBytes(Stave store) {
        return store.stats().space().diskBytes();
    }

    /** With followers, the snapshot has no memory to spare. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void dropOfKeysThatNoSnapshotSeesIsFinished(boolean followers) {
        try (Stave store = open(
                disk, OPTIONS.keepChanges(Duration.ofDays(followers ? 1 : 0)).snapshotBytes(64 << 10))) {
            fill(store, "hot", 400, 1);
            try (Snapshot report = store.snapshot()) {
                fill(store, "hot", 400, 1);
                for (int round = 0; round < 6; round++) {
                    fill(store, "scratch", round % 2 == 0 ? 1 : 30, 1);
                    store.dropPrefix(bytes("scratch"));
                    store.merge();

                    assertEquals(0, store.stats().unfinishedDrops());
                }
                assertEquals(400, keys(report).size());
            }
        }
    }

    @Test
    void keysThatAnEarlierDropHidesFromTheSnapshotDelayNothing() {
        try (Stave store = open()) {
            fill(store, "a", 30, 1);
            store.dropRange(key("a", 10), null);
            store.deleteRange(null, key("a", 10));
            try (Snapshot empty = store.snapshot()) {
                store.dropPrefix(bytes("a"));
                store.merge();

                assertEquals(0, store.stats().unfinishedDrops());
                assertEquals(List.of(), keys(empty));
            }
        }
    }

    @Test
    void logThatIsTruncatedUnderASnapshotKeepsOnlyWhatThatSees() {
        try (Stave store = open()) {
            fill(store, "log00-", 40, 100);
            try (Snapshot transfer = store.snapshot()) {
                for (int round = 10; round < 30; round++) {
                    fill(store, "log" + round + "-", 40, 100);
                    store.dropRange(null, bytes("log" + round + "."));
                    store.merge();
                }

                assertEquals(1, store.stats().unfinishedDrops());
                assertEquals(40, store.stats().keys());
                assertEquals(0, transfer.undoBytes());
                assertTrue(diskBytes(store) < 4 * SEGMENT, diskBytes(store) + " bytes");
                assertEquals(40, keys(transfer).size());
            }
            store.merge();
            assertEquals(0, store.stats().unfinishedDrops());
            assertNoKeyReturns();
        }
    }

    @Test
    void postponedDropContinuesWhenTheLastSnapshotThatSawItsKeysIsClosed() {
        try (Stave store = open();
                Snapshot before = store.snapshot()) {
            fill(store, "a", 30, 1);
            Snapshot seeing = store.snapshot();
            fill(store, "b", 30, 1);
            store.dropRange(null, null);
            store.merge();
            assertEquals(30, store.stats().keys());
            assertEquals(30, keys(seeing).size());

            seeing.close();
            store.merge();

            assertEquals(0, store.stats().unfinishedDrops());
            assertEquals(List.of(), keys(before));
            assertNoKeyReturns();
        }
    }

    @Test
    void garbageThatPostponedDropsKeepIsBoundedAndLargeOnesAreSpared() {
        try (Stave store = open()) {
            fill(store, "large", 300, 1);
            fill(store, "small", 30, 1);
            try (Snapshot report = store.snapshot()) {
                store.dropPrefix(bytes("large"));
                for (int round = 0; round < 30; round++) {
                    fill(store, "hot", 8, 380);
                    store.dropPrefix(key("small", round));
                    store.merge();

                    long garbage = store.stats().space().deadBytes();
                    assertTrue(garbage <= (WaitPolicy.MAX_DELAYED_SEGMENTS + 1) * SEGMENT, garbage + " bytes");
                }
                assertTrue(store.stats().keys() >= 300);
                assertEquals(330, keys(report).size());
            }
        }
    }

    @Test
    void pinnedBytesShowTheDelayedSpaceOnce() {
        try (Stave store = open()) {
            fill(store, "a", 100, 300);
            long dropped = store.stats().space().liveBytes();
            Snapshot before = store.snapshot();
            for (int swap = 0; swap < 3; swap++) {
                store.dropPrefix(bytes("a"));
                purge(store);
                fill(store, "a" + swap + "-", 20, 1);
            }
            try (Snapshot after = store.snapshot()) {
                long pinned = before.pinnedBytes();

                assertTrue(pinned >= dropped && pinned <= dropped + SEGMENT, pinned + " for " + dropped);
                assertEquals(pinned, store.stats().space().pinnedBytes());
                assertEquals(0, after.pinnedBytes());
                before.close();
                assertEquals(0, store.stats().space().pinnedBytes());
            }
        }
    }

    @Test
    void droppedBlobThatASnapshotSeesIsPinned() {
        try (Stave store = open(disk, OPTIONS.blobThreshold(400))) {
            store.put(bytes("a"), new byte[5000]);
            Snapshot before = store.snapshot();
            store.dropPrefix(bytes("a"));
            purge(store);
            assertEquals(5000, store.stats().blobs().pinnedBytes());

            before.close();
            assertEquals(0, store.stats().blobs().pinnedBytes());
        }
    }

    private void assertNoKeyReturns() {
        try (Stave recovered = open(disk.afterCrash(CrashState.everything()), OPTIONS)) {
            assertEquals(List.of(), keys(recovered));
        }
    }
}
