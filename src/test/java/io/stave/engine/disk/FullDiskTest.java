package io.stave.engine.disk;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.ModelValue;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a store on a full disk loses nothing, keeps running and can be emptied (I8). */
@Tag("long")
@ExtendWith(QuietLog.class)
class FullDiskTest {

    private static final Options OPTIONS = Options.defaults().segmentLength(4096);

    private final SimulatedDirectory directory = new SimulatedDirectory();

    private static Stave open(SimulatedDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE);
    }

    /** Puts until the disk is full; returns how many puts were acknowledged. */
    private static int fill(Stave store, int from) {
        for (int i = from; ; i++) {
            try {
                store.put(Keys.value(i, 8), Keys.value(i, 700));
            } catch (StoreFullException e) {
                assertTrue(i < 10_000, "the disk is not full");
                return i;
            }
        }
    }

    private static void assertHolds(Stave store, int from, int to) {
        assertEquals(to - from, store.stats().keys());
        for (int i = from; i < to; i++) {
            assertTrue(store.contains(Keys.value(i, 8)), "key " + i);
        }
    }

    @Test
    void storeWithoutItsReserveOpensOnlyForReadingAndSaysSo() {
        try (Stave store = Engine.open(new SimulatedProcess(directory), OPTIONS, INLINE)) {
            store.put(new byte[] {1}, new byte[] {2});
        }
        directory.fillDisk();

        String refusal = assertThrows(
                        StoreFullException.class, () -> Engine.open(new SimulatedProcess(directory), OPTIONS, INLINE))
                .getMessage();
        assertTrue(refusal.contains("outside the store") && !refusal.contains("delete keys"), refusal);
        try (ReadOnlyStave reader = ReadOnlyEngine.open(directory, OPTIONS, INLINE)) {
            assertEquals(2, reader.get(new byte[] {1})[0]);
        }
    }

    @Test
    void fullStoreCanBeEmptiedAndFilledAgain() {
        directory.capacity(120_000);
        try (Stave store = open(directory)) {
            int written = fill(store, 0);
            assertTrue(written > 100, "only " + written);
            for (int round = 0; round < 3; round++) {
                assertThrows(StoreFullException.class, () -> store.put(new byte[] {1}, new byte[700]));
                assertHolds(store, 0, written);
                for (int i = 0; i < written; i++) {
                    assertTrue(store.delete(Keys.value(i, 8)) > 0, "deletes succeed on a full disk");
                    if (i % 30 == 29) {
                        // About 4 KB of the reserve is for deletes.
                        store.merge();
                    }
                }
                store.merge();
                assertEquals(0, store.stats().keys());
                int again = fill(store, 0);
                assertTrue(again > written * 9 / 10, () -> "room for " + again + " after " + store.stats());
                written = again;
            }
        }
        assertEquals(List.of(), directory.leaks());
    }

    /**
     * With almost no garbage, log segments are long. A merge must not need more space because of that, or it would take
     * the reserve for deletes.
     */
    @Tag("proof")
    @Test
    void mergeLeavesSpaceForDeletesOnExternallyFilledDisk() throws IOException {
        Options options = Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());
        int length = 50_000;
        long volume = 1 << 30;
        directory.capacity(volume);
        GateDirectory large = new GateDirectory(directory);
        large.total(64L << 30);
        try (Stave store = Engine.open(large, options, INLINE)) {
            int put = 0;
            while (put < 3_000) {
                store.put(Keys.value(put, 8), new byte[length]);
                if (put++ % 12 == 0) {
                    store.put(Keys.value(put, 8), new byte[length]);
                }
            }
            directory.capacity(volume - directory.free() + (40 << 20));
            while (tryPut(store, Keys.value(put, 8), length)) {
                put++;
            }
            store.merge();
            for (int i = 0; i < put; i++) {
                assertTrue(store.delete(Keys.value(i, 8)) > 0, "deletes succeed on a full disk");
            }
        }
    }

    private static boolean tryPut(Stave store, byte[] key, int length) {
        try {
            return store.put(key, new byte[length]) > 0;
        } catch (StoreFullException e) {
            return false;
        }
    }

    /**
     * Whatever the store holds and however other processes fill the disk, deletes and merges can empty it, and it can
     * be refilled.
     */
    @Test
    void storeCanBeEmptiedOnExternallyFilledDisk() throws IOException {
        for (int seed = 0; seed < 12; seed++) {
            SimulatedDirectory disk = new SimulatedDirectory();
            disk.capacity(400_000);
            SplittableRandom random = new SplittableRandom(seed);
            int longest = random.nextBoolean() ? 40 : 3000;
            Options options = Options.defaults().segmentLength(4096L << random.nextInt(3));
            try (Stave store = Engine.open(disk, options, INLINE)) {
                for (int round = 0; round < 2; round++) {
                    List<Integer> keys = fill(store, random, longest);
                    assertTrue(keys.size() > 50, "seed " + seed + ": room for " + keys.size());
                    takeAll(disk);
                    Collections.shuffle(keys, new Random(seed));
                    keys.forEach(key -> delete(store, key));
                    assertEquals(0, store.stats().keys());
                    disk.delete("other");
                }
            }
            assertEquals(List.of(), disk.leaks());
        }
    }

    /**
     * Other processes have filled the disk, including the blocks reserved for root. Merges run in the background, and
     * deletes wait for them.
     */
    @ParameterizedTest
    @ValueSource(longs = {0, 40_000})
    void deletingKeysInALoopEmptiesAStoreOnAFullDisk(long reservedForRoot) throws IOException {
        directory.capacity(400_000);
        directory.reserveForRoot(reservedForRoot);
        try (Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), THREADED)) {
            int written = fill(store, 0);
            directory.fillDisk();
            for (int i = 0; i < written; i++) {
                assertTrue(store.delete(Keys.value(i, 8)) > 0, "deletes succeed on a full disk");
            }
            assertEquals(0, store.stats().keys());
        }
    }

    private static List<Integer> fill(Stave store, SplittableRandom random, int longest) {
        List<Integer> keys = new ArrayList<>();
        while (true) {
            try {
                store.put(Keys.value(keys.size(), 8), Keys.value(keys.size(), random.nextInt(longest)));
                keys.add(keys.size());
            } catch (StoreFullException e) {
                if (store.merge().bytesReclaimed() < 50_000) {
                    return keys;
                }
            }
        }
    }

    private static void takeAll(SimulatedDirectory disk) throws IOException {
        try (var other = disk.create("other")) {
            other.write(ByteBuffer.allocate((int) disk.usableBytes()), 0);
        }
    }

    private static void delete(Stave store, int key) {
        try {
            assertTrue(store.delete(Keys.value(key, 8)) > 0, "key " + key);
        } catch (StoreFullException e) {
            store.merge();
            assertTrue(store.delete(Keys.value(key, 8)) > 0, "key " + key + " after a merge");
        }
    }

    /** The disk runs out of space without warning, at each of many capacities. */
    @Test
    void acknowledgedWritesSurviveAtAnyDiskCapacity() throws IOException {
        for (long room = 0; room < 9000; room += 111) {
            SimulatedDirectory disk = new SimulatedDirectory();
            Map<Integer, ModelValue> acknowledged = new TreeMap<>();
            Stave store = open(disk);
            store.put(Keys.key(0), new byte[10]);
            disk.capacity((1L << 40) - disk.usableBytes() + room);
            for (int i = 0; i < 40; i++) {
                byte[] value = Keys.value(i, 300 + i);
                try {
                    acknowledged.put(i % Keys.COUNT, new ModelValue(store.put(Keys.key(i % Keys.COUNT), value), value));
                } catch (StoreFullException e) {
                    acknowledged.putIfAbsent(0, new ModelValue(1, new byte[10]));
                }
                if (i % 10 == 9) {
                    attempt(store::merge);
                }
            }
            assertEquals(acknowledged, Keys.contents(store));
            attempt(store::close);
            assertEquals(List.of(), disk.leaks(), "room " + room);
            SimulatedDirectory after = disk.afterCrash(CrashState.syncedOnly());
            after.capacity(1 << 20);
            try (Stave recovered = open(after)) {
                assertEquals(acknowledged, Keys.contents(recovered), "room " + room);
            }
        }
    }

    private static void attempt(Runnable action) {
        try {
            action.run();
        } catch (StaveException e) {
            assertFalse(String.valueOf(e.getMessage()).isBlank());
        }
    }

    @Test
    void outOfSpaceFailureLeavesNoFilesBehind() throws IOException {
        directory.capacity(60_000);
        try (Stave store = open(directory)) {
            fill(store, 0);
            directory.capacity(60_000 - directory.usableBytes());
            long files = directory.list().size();
            for (int i = 0; i < 50; i++) {
                attempt(() -> store.put(Keys.key(1), new byte[4000]));
                attempt(() -> store.delete(Keys.value(1, 8)));
                attempt(store::merge);
            }
            assertTrue(
                    directory.list().size() <= files + 2, () -> directory.log().toString());
        }
    }

    @Test
    void storeOpensWhenTheInputsOfAMergeHoldTheLastSpace() {
        Options options = Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
        SimulatedDirectory running = new SimulatedDirectory();
        SimulatedDirectory killed;
        try (Stave store = Engine.open(running, options, INLINE)) {
            store.put(Keys.key(1), new byte[3000]);
            store.put(Keys.key(1), new byte[1]);
            store.snapshot(); // keeps the inputs
            store.merge();
            killed = running.afterCrash(CrashState.everything());
        }
        killed.fillDisk();
        try (Stave store = Engine.open(killed, options, INLINE)) {
            assertEquals(1, store.get(Keys.key(1)).length);
        }
    }
}
