package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.ChangesLostException;
import io.stave.DiskRoom;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.CrashState;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.TestNanoClock;
import io.stave.engine.support.TestSettings;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A drop and a merge free a full disk, whenever the merge comes. The tombstones alone would not fit. */
class FullDiskDropsTest extends DropStores {

    private static final Options SMALL = OPTIONS.segmentLength(32 << 10).durability(Durability.OS);
    private static final Options KEEPING = SMALL.keepChanges(Duration.ofDays(1));

    private final TestNanoClock time = new TestNanoClock();
    private final EngineSettings settings = TestSettings.inline(time).withDropStepKeys(64);

    @BeforeEach
    void limitTheDisk() {
        disk.capacity(512 << 10);
    }

    private Stave open(Options options) {
        return Engine.open(new SimulatedProcess(disk), options, settings);
    }

    /** Returns the number of keys that fit. */
    private static int fillDisk(Stave store, String prefix, int length) {
        int keys = 0;
        try {
            for (; ; keys += 10) {
                Batch batch = new Batch();
                for (int i = 0; i < 10; i++) {
                    batch.put(key(prefix, keys + i), new byte[length]);
                }
                store.apply(batch);
            }
        } catch (StoreFullException e) {
            return keys;
        }
    }

    private void pause(Stave store) {
        purge(store);
        time.now += Purge.MAX_MERGE_NANOS;
        purge(store);
    }

    private static void assertMergeFreesTheDisk(Stave store, int keysLeft) {
        store.merge();

        assertEquals(0, store.stats().unfinishedDrops());
        assertEquals(keysLeft, store.range(null, null).count());
        fill(store, "z", 100, 100);
    }

    @Test
    void idleStoreKeepsTheSpaceForDeletes() {
        try (Stave store = open(SMALL)) {
            fillDisk(store, "a", 20);
            long version = store.dropPrefix(bytes("a"));
            pause(store);

            assertTrue(store.stats().lastVersion() - version <= 64, "tombstones were written");
            assertEquals(DiskRoom.Level.LOW, store.health().disk().level());
            assertMergeFreesTheDisk(store, 0);
        }
    }

    @Test
    void mergeWorksAfterAPauseAndARestart() {
        try (Stave store = open(SMALL)) {
            fillDisk(store, "a", 20);
            store.dropPrefix(bytes("a"));
            pause(store);
        }
        try (Stave store = open(SMALL)) {
            pause(store);
            assertMergeFreesTheDisk(store, 0);
        }
    }

    @Test
    void mergeWorksAfterManySmallDrops() {
        try (Stave store = open(SMALL)) {
            int keys = fillDisk(store, "a", 20);
            Batch drops = new Batch();
            for (int i = 0; i < keys; i += 40) {
                drops.dropRange(key("a", i), key("a", i + 40));
            }
            store.apply(drops);
            pause(store);

            assertMergeFreesTheDisk(store, 0);
        }
    }

    @Test
    void dropThatFollowersNeedGivesThemUpWhenItsTombstonesDoNotFit() {
        try (Stave store = open(KEEPING)) {
            fill(store, "a", 3000, 20);
            long before = store.stats().lastVersion();
            store.dropPrefix(bytes("a"));
            assertEquals(0, store.changes(new byte[0]).since());
            int kept = fillDisk(store, "b", 500);
            pause(store);

            // A later merge would remove the released keys without a trace.
            try (Stave recovered = open(disk.afterCrash(CrashState.everything()), KEEPING)) {
                assertThrows(
                        ChangesLostException.class,
                        () -> recovered.changes(new byte[0]).after(before));
            }
            assertMergeFreesTheDisk(store, kept);
        }
    }

    @Test
    void dropOfTheNewestKeysDoesNotShareTheirSegment() {
        try (Stave store = open(SMALL.segmentLength(64 << 10))) {
            store.dropPrefix(bytes("x")); // the first drop starts a segment anyway
            int kept = fillDisk(store, "a", 400) - 240;
            store.deleteRange(key("a", kept), null);
            store.merge();
            fillDisk(store, "b", 0);
            store.dropPrefix(bytes("b"));
            pause(store);

            assertMergeFreesTheDisk(store, kept);
        }
    }

    /** Each MANIFEST lists them, so they need several times the space of their records. */
    @ParameterizedTest
    @ValueSource(ints = {100, 150, 250, 350})
    void dropsLeaveRoomForTheManifestOfTheNextOpen(int count) {
        String prefix = "p".repeat(300);
        try (Stave store = open(SMALL)) {
            Batch drops = new Batch();
            for (int i = 0; i < count; i++) {
                drops.dropRange(key(prefix, i), key(prefix, i + 1));
            }
            if (count > 150) {
                assertThrows(StoreFullException.class, () -> store.apply(drops));
            } else {
                store.apply(drops);
            }
            fillDisk(store, "a", 100);
        }
        try (Stave store = open(SMALL)) {
            store.dropPrefix(bytes("a"));
            assertMergeFreesTheDisk(store, 0);
        }
    }

    @Test
    void mergeWorksIfTheEndOfADropDoesNotFit() {
        try (Stave store = open(SMALL)) {
            fillDisk(store, "a", 20);
            Batch drops = new Batch().dropPrefix(bytes("a"));
            for (int i = 0; i < 20; i++) {
                drops.dropPrefix(key("none", i));
            }
            store.apply(drops);
            assertThrows(StoreFullException.class, () -> {
                while (true) {
                    store.apply(new Batch().delete(bytes("x")));
                }
            });

            assertMergeFreesTheDisk(store, 0);
        }
    }
}
