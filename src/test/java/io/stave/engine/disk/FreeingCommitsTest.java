package io.stave.engine.disk;

import static io.stave.engine.disk.SmallDisk.AUTOMATIC;
import static io.stave.engine.disk.SmallDisk.MANUAL;
import static io.stave.engine.disk.SmallDisk.VALUE;
import static io.stave.engine.disk.SmallDisk.batch;
import static io.stave.engine.disk.SmallDisk.fill;
import static io.stave.engine.disk.SmallDisk.key;
import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Compression;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that commits with puts can empty a full disk, and that merges make room for them unasked (I8). */
@ExtendWith(QuietLog.class)
class FreeingCommitsTest {

    private static final byte[] COUNTER = key(-1);
    private static final int MOVED = 1 << 20;

    private final SimulatedDirectory disk = SmallDisk.of(2 << 20);

    /** Leaves no room for the smallest put, and returns the number of long values. */
    private static int fillCompletely(Stave store) {
        int values = fill(store, 0, 1);
        topUp(store);
        return values;
    }

    private static int fillWith(Stave store, Supplier<byte[]> values) {
        for (int i = 0; ; i++) {
            try {
                store.put(key(i), values.get());
            } catch (StoreFullException e) {
                return i;
            }
        }
    }

    private static void topUp(Stave store) {
        int[] next = {2};
        for (byte[] value : List.of(VALUE, new byte[0])) {
            assertThrows(StoreFullException.class, () -> {
                while (true) {
                    store.put(key(-next[0]++), value);
                }
            });
        }
    }

    @Test
    void competingWorkersDrainAQueue() throws Exception {
        try (Stave store = Engine.open(disk, AUTOMATIC, THREADED)) {
            int jobs = fillCompletely(store);
            Background<Integer> other = Background.run(() -> drain(store, jobs));
            assertEquals(jobs, drain(store, jobs) + other.join());
        }
    }

    /** Leases all jobs before it completes any, so that only merges make room. */
    private static int drain(Stave store, int jobs) {
        List<Integer> leased = new ArrayList<>();
        for (int i = 0; i < jobs; i++) {
            int job = i;
            boolean won = store.transaction(tx -> {
                byte[] payload = tx.get(key(job));
                if (payload != null) {
                    tx.delete(key(job));
                    tx.put(key(MOVED + job), payload);
                }
                return payload != null;
            });
            if (won) {
                leased.add(job);
            }
        }
        leased.forEach(job -> store.apply(new Batch().delete(key(MOVED + job)).put(COUNTER, key(job))));
        return leased.size();
    }

    @ParameterizedTest
    @ValueSource(ints = {60_000, 150_000, 400_000, 520_000})
    void jobsThatAreLongerThanTheShareForDeletesAreDrained(int length) throws Exception {
        try (Stave store = Engine.open(SmallDisk.of(16 << 20), AUTOMATIC, THREADED)) {
            int jobs = fillWith(store, () -> new byte[length]);
            topUp(store);
            Background<Integer> other = Background.run(() -> drain(store, jobs));
            assertEquals(jobs, drain(store, jobs) + other.join());
        }
    }

    @Test
    void longValueIsMovedAgainFromTheActiveSegment() {
        try (Stave store = Engine.open(SmallDisk.of(16 << 20), AUTOMATIC, THREADED)) {
            fillWith(store, () -> new byte[480_000]);
            topUp(store);
            for (int from = 0, to = MOVED; to < MOVED + 3; from = to++) {
                assertTrue(store.apply(new Batch().delete(key(from)).put(key(to), new byte[480_000]))
                        .applied());
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void longMoveBorrowsNothingThatNoMergeWouldReturn(boolean linked) {
        SimulatedDirectory large = SmallDisk.of(16 << 20);
        StoreDirectory directory = overriding(large, "isLinked", real -> linked);
        try (Stave store = Engine.open(directory, linked ? AUTOMATIC : MANUAL, THREADED)) {
            fillWith(store, () -> new byte[240_000]);
            topUp(store);
            Batch move = new Batch().delete(key(0)).put(key(MOVED), new byte[240_000]);
            assertThrows(StoreFullException.class, () -> store.apply(move));
            assertTrue(store.delete(key(0)) > 0);
        }
    }

    /** Merges and other writers can use up the space between the reading of the admission and that of the leader. */
    @Test
    void moveSucceedsIfOnlyTheAdmissionFindsRoomForPuts() {
        long[] vanishing = {0};
        StoreDirectory directory =
                overriding(disk, "usableBytes", real -> (long) real + (isAdmitting() ? vanishing[0] : 0));
        try (Stave store = Engine.open(directory, MANUAL, INLINE)) {
            fillCompletely(store);
            vanishing[0] = 1 << 20;

            assertTrue(store.apply(new Batch().delete(key(0)).put(key(MOVED), VALUE))
                    .applied());
            assertThrows(StoreFullException.class, () -> store.put(key(0), VALUE));
        }
    }

    /** The operating system's refusal uses up the only retry, so that retry must not count the move as a put. */
    @Test
    void moveSucceedsIfTheReadingAfterAFailedAppendIsTooHigh() {
        boolean[] failsNext = {false};
        long[] vanishing = {0};
        StoreDirectory directory = overriding(disk, "usableBytes", real -> {
            if (isAdmitting()) {
                return (long) real + vanishing[0];
            }
            if (failsNext[0]) {
                failsNext[0] = false;
                vanishing[0] = 1 << 20;
                throw new NoSpaceException("segment", null);
            }
            return real;
        });
        try (Stave store = Engine.open(directory, MANUAL, INLINE)) {
            fillCompletely(store);
            failsNext[0] = true;

            assertTrue(store.apply(new Batch().delete(key(0)).put(key(MOVED), VALUE))
                    .applied());
            assertFalse(failsNext[0], "no append has failed");
        }
    }

    /** A short request takes no reading of its own if another writer's has assured it of room. */
    @Test
    void moveSucceedsIfAnotherWritersReadingIsTooHigh() {
        long[] vanishing = {0};
        Queue<Runnable> duringRefusal = new ArrayDeque<>();
        StoreDirectory roomy =
                overriding(disk, "usableBytes", real -> (long) real + (isAdmitting() ? vanishing[0] : 0));
        // The leader looks for a quarantine while it words its refusal.
        StoreDirectory directory = overriding(roomy, "exists", real -> {
            if (!duringRefusal.isEmpty()) {
                duringRefusal.remove().run();
            }
            return real;
        });
        try (Stave store = Engine.open(directory, MANUAL, INLINE)) {
            fillCompletely(store);
            vanishing[0] = 1 << 20;
            List<CompletableFuture<Long>> others = new ArrayList<>();
            duringRefusal.add(() -> others.add(store.putAsync(COUNTER, VALUE)));

            assertTrue(store.apply(new Batch().delete(key(0)).put(key(MOVED), VALUE))
                    .applied());
            assertThrows(CompletionException.class, others.get(0)::join);
        }
    }

    private interface Rewrite {
        Object of(Object result) throws IOException;
    }

    /** Returns a directory that rewrites the results of one method. */
    private static StoreDirectory overriding(StoreDirectory real, String name, Rewrite rewrite) {
        return (StoreDirectory) Proxy.newProxyInstance(
                StoreDirectory.class.getClassLoader(),
                new Class<?>[] {StoreDirectory.class},
                (proxy, method, arguments) -> {
                    try {
                        Object result = method.invoke(real, arguments);
                        return method.getName().equals(name) ? rewrite.of(result) : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    private static boolean isAdmitting() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getClassName().endsWith(".SpaceAdmission")));
    }

    @Test
    void compressedJobsAreMovedAndShortened() {
        Random random = new Random(1);
        Supplier<byte[]> halfRandom = () -> {
            byte[] value = new byte[2000];
            random.nextBytes(value);
            return Arrays.copyOf(value, 4000);
        };
        try (Stave store = Engine.open(disk, MANUAL.compression(Compression.ZSTD), INLINE)) {
            for (int i = 0; i < 200; i++) {
                store.put(key(i), halfRandom.get());
            }
            store.merge();
            assertTrue(store.stats().space().liveBytes() < 200 * 3000, "the values are not compressed");
            fill(store, 1000, 1);
            topUp(store);

            assertTrue(store.apply(new Batch().delete(key(0)).put(key(MOVED), halfRandom.get()))
                    .applied());
            assertTrue(store.put(key(1), new byte[3000]) > 0);
            assertThrows(StoreFullException.class, () -> store.put(key(2), new byte[5000]));
        }
    }

    @Test
    void shortValueReplacesABlob() {
        try (Stave store = Engine.open(disk, MANUAL.blobThreshold(50_000), INLINE)) {
            store.put(key(MOVED), new byte[100_000]);
            fillCompletely(store);
            assertTrue(store.put(key(MOVED), new byte[1000]) > 0);
        }
    }

    @Test
    void dropMayLeaveAMarker() {
        try (Stave store = Engine.open(disk, MANUAL, INLINE)) {
            fillCompletely(store);
            assertTrue(store.apply(new Batch().dropRange(key(0), key(9)).put(COUNTER, key(9)))
                    .applied());
        }
    }

    @Test
    void garbageInTheActiveSegmentIsReclaimed() {
        try (Stave store = Engine.open(disk, AUTOMATIC, THREADED)) {
            fillCompletely(store);
            for (int i = 0; i < 20; i++) {
                store.apply(new Batch().delete(key(i * MOVED)).put(key((i + 1) * MOVED), VALUE));
            }
        }
    }

    @Test
    void refusedPutStartsAMergeOfTheActiveSegment() {
        try (Stave store = Engine.open(disk, AUTOMATIC, THREADED)) {
            store.put(key(0), new byte[50_000]);
            store.delete(key(0));
            int length = (int) store.health().disk().spareBytes() + 20_000;
            assertThrows(StoreFullException.class, () -> store.put(key(1), new byte[length]));
            Background.await(() -> store.health().disk().spareBytes() > length);
        }
    }

    @Test
    void onlyCommitsThatDoNotGrowTheLiveDataAreAdmitted() {
        try (Stave store = Engine.open(disk, MANUAL, INLINE)) {
            fillCompletely(store);
            List<Batch> growing = List.of(
                    batch(0, 1),
                    batch(MOVED, 1).delete(key(2 * MOVED)),
                    batch(MOVED, 2).delete(key(0)).delete(key(0)),
                    new Batch().delete(key(0)).put(key(MOVED), new byte[VALUE.length + 1]));
            growing.forEach(batch -> assertThrows(StoreFullException.class, () -> store.apply(batch)));

            assertTrue(store.put(key(0), new byte[100]) > 0);
            assertTrue(store.applyAsync(new Batch().delete(key(1)).put(COUNTER, key(1)))
                    .join()
                    .applied());
            assertTrue(store.apply(new Batch().dropRange(key(2), key(9)).put(COUNTER, key(9)))
                    .applied());
        }
    }

    @Test
    void deletesKeepRoomWhileNoMergeRuns() {
        try (Stave store = Engine.open(disk, MANUAL, INLINE)) {
            int values = fillCompletely(store);
            assertThrows(StoreFullException.class, () -> {
                for (int i = 0; i < values; i++) {
                    store.put(key(i), new byte[1000]);
                }
            });
            for (int i = 0; i < values; i++) {
                assertTrue(store.delete(key(i)) > 0);
            }
        }
    }
}
