package io.stave.engine.cache;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The cache on its own. Its bytes are checked here without the checksum that a store adds. */
class RecordCacheTest implements RecordCache.Host {

    private static final int MIB = 1 << 20;
    private static final int LENGTH = 240;

    /** Half of what 1 MiB holds. */
    private static final int HOT = 2000;

    private final GateDirectory directory = new GateDirectory(new SimulatedDirectory());
    private final SplittableRandom random = new SplittableRandom(1);
    private final List<Long> reports = new ArrayList<>();
    private Runnable beforeAllocation = () -> {};
    private long capacity = Long.MAX_VALUE;
    private long available = Long.MAX_VALUE;
    private long allocated;
    private RecordCache cache;

    @Override
    public Mapping allocate(long bytes) {
        beforeAllocation.run();
        allocated += bytes;
        return directory.allocate(bytes);
    }

    @Override
    public void outOfMemory(long bytes, @Nullable Throwable cause) {
        reports.add(bytes);
    }

    private void create(long limit) {
        cache = new RecordCache(null, limit, capacity, () -> available - allocated);
    }

    @AfterEach
    void limitHeldAndAllMemoryIsReturned() {
        assertEquals(allocated, cache.bytes());
        assertTrue(allocated <= cache.limit());
        cache.release();
        assertEquals(0, directory.mappings());
    }

    private static long hash(long key) {
        return new SplittableRandom(key).nextLong();
    }

    private static byte[] record(long label, int length) {
        byte[] record = new byte[length];
        Arrays.fill(record, (byte) hash(label));
        return record;
    }

    /** Reads as a store does, and returns whether it was a hit. */
    private boolean read(long key, long label, int length) {
        byte[] found = new byte[length];
        if (!cache.get(hash(key), label, found, length)) {
            cache.add(hash(key), label, record(label, length), this);
            return false;
        }
        assertArrayEquals(record(label, length), found);
        return true;
    }

    private double hitRatio(int reads, int length, LongSupplier keys) {
        int hits = 0;
        for (int i = 0; i < reads; i++) {
            long key = keys.getAsLong();
            hits += read(key, key, length) ? 1 : 0;
        }
        return (double) hits / reads;
    }

    private void heatUp(long first) {
        hitRatio(12 * HOT, LENGTH, () -> first + random.nextInt(HOT));
    }

    private void assertCached(double share, long first) {
        long cached = IntStream.range(0, HOT)
                .filter(i -> cache.contains(hash(first + i), first + i))
                .count();
        assertTrue(cached >= share * HOT, cached + " of " + HOT);
    }

    @Test
    void entryIsFoundOnlyUnderItsLabelAndLength() {
        create(MIB);
        assertFalse(read(1, 10, 100));
        assertTrue(read(1, 10, 100));
        assertFalse(cache.get(hash(1), 10, new byte[101], 101));
        assertFalse(cache.get(hash(2), 10, new byte[100], 100));
        assertFalse(read(1, 11, 100));
        assertFalse(cache.contains(hash(1), 10));
        assertFalse(read(1, 12, 300));
        assertTrue(read(1, 12, 300));
    }

    @ParameterizedTest
    @ValueSource(ints = {4096, 5000, 100_000, MIB, 40 * MIB})
    void recordsOfAnyLengthAreReturnedAsTheyWere(int limit) {
        create(limit);
        int longest = Math.min(limit / 8, RecordCache.MAX_RECORD + 1000);
        long[] labels = new long[8 * limit / longest];
        int hits = 0;
        for (int i = 0; i < 20_000; i++) {
            int key = random.nextInt(1 + random.nextInt(labels.length));
            if (labels[key] == 0 || random.nextInt(10) == 0) {
                labels[key] = i + 1;
            }
            hits += read(key, labels[key], (int) (1 + (hash(labels[key]) >>> 1) % (longest >> labels[key] % 3)))
                    ? 1
                    : 0;
        }
        assertTrue(hits > 1000, hits + " hits");
    }

    @Test
    void memoryGrowsWithUse() {
        create(1024 * MIB);
        assertEquals(0, allocated);
        heatUp(0);
        assertTrue(allocated <= 16 * MIB, allocated + " bytes");
    }

    @Test
    void hotSetSurvivesAScanAndUniformReads() {
        create(MIB);
        heatUp(0);
        long[] next = {HOT};
        hitRatio(50 * HOT, LENGTH, () -> next[0]++);
        assertCached(0.99, 0);
        hitRatio(8 * HOT, LENGTH, () -> random.nextInt(20 * HOT));
        assertCached(0.99, 0);
    }

    @Test
    void hotSetThatShiftsIsFollowedAmongColdReads() {
        create(MIB);
        for (int round = 1; round <= 4; round++) {
            long first = (long) round * HOT;
            hitRatio(20 * HOT, LENGTH, () -> random.nextBoolean() ? first + random.nextInt(HOT) : random.nextLong());
            assertCached(0.95, first);
        }
    }

    @Test
    void replacedRecordsKeepTheirPlaceButGainNone() {
        create(MIB);
        heatUp(0);
        hitRatio(HOT / 2, LENGTH, random::nextLong);
        read(-1, -1, LENGTH);
        for (int length : List.of(LENGTH, LENGTH - 50)) {
            IntStream.range(-1, HOT).forEach(key -> cache.replace(hash(key), key, record(key, length), this));
        }
        hitRatio(10 * HOT, LENGTH, random::nextLong);
        assertCached(0.99, 0);
        assertFalse(cache.containsKey(hash(-1)));
    }

    /** The index takes a fifth of the memory for the shortest records, and must return it. */
    @Test
    void memoryFollowsAChangingMixOfLengths() {
        create(MIB);
        long first = 0;
        for (int length : List.of(2000, 40, 2000)) {
            int keys = (length == 40 ? 65 : 80) * MIB / 100 / Chunk.size(length);
            long from = first += MIB;
            hitRatio(20 * Math.max(keys, 2000), length, () -> from + random.nextInt(keys));
            assertTrue(hitRatio(keys, length, () -> from + random.nextInt(keys)) > 0.97, length + " bytes");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"container", "mapping", "heap"})
    void cacheWorksWithTheMemoryThatItGetsAndGrowsLater(String limitedBy) {
        create(4 * MIB);
        available = limitedBy.equals("container") ? MIB : Long.MAX_VALUE;
        beforeAllocation = () -> {
            if (allocated >= MIB && limitedBy.equals("heap")) {
                throw new OutOfMemoryError("injected");
            } else if (allocated >= MIB && limitedBy.equals("mapping")) {
                throw new UncheckedIOException(new IOException("injected"));
            }
        };
        hitRatio(5 * HOT, LENGTH, random::nextLong);
        heatUp(0);
        assertCached(0.95, 0);
        assertEquals(MIB, allocated);
        assertEquals(List.of((long) MIB), reports);
        available = Long.MAX_VALUE;
        beforeAllocation = () -> {};
        hitRatio(5000, 30_000, random::nextLong);
        assertEquals(4 * MIB, allocated);
    }

    @Test
    void limitFarAboveTheMemoryOfTheMachineCostsNoHits() {
        capacity = 2 * MIB;
        available = MIB;
        create(1L << 40);
        heatUp(0);
        assertCached(0.95, 0);
    }

    @Test
    void shardStartsAfreshAfterAnErrorInAChange() {
        create(MIB);
        read(-1, -1, LENGTH);
        beforeAllocation = () -> {
            throw new InternalError("injected");
        };
        assertThrows(InternalError.class, () -> heatUp(0));
        beforeAllocation = () -> {};
        heatUp(0);
        assertFalse(cache.containsKey(hash(-1)));
        assertCached(0.99, 0);
    }

    /** Long records in few chunks, so that a chunk is often reused or an entry overwritten during a copy. */
    @ParameterizedTest
    @ValueSource(ints = {4, 100})
    void concurrentReadsSeeOnlyTheirOwnBytes(int keys) throws Exception {
        create(8192);
        Callable<Integer> reader = () -> {
            SplittableRandom own = new SplittableRandom(Thread.currentThread().getId());
            int hits = 0;
            for (int i = 0; i < 400_000; i++) {
                int key = own.nextInt(keys);
                hits += read(key, 2L * key + own.nextInt(2), (i >> 14) % 4 == 0 ? 8 : 480) ? 1 : 0;
            }
            return hits;
        };
        ExecutorService threads = Executors.newFixedThreadPool(4);
        try {
            for (Future<Integer> hits : threads.invokeAll(List.of(reader, reader, reader, reader))) {
                assertTrue(hits.get() > 0);
            }
        } finally {
            threads.shutdown();
        }
    }
}
