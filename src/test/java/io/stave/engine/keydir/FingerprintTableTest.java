package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.TestDepth;
import io.stave.engine.support.Background;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FingerprintTableTest {

    private record Id(long high, int low, long tag) {}

    private static final Comparator<Id> ORDER =
            Comparator.comparingLong(Id::high).thenComparingInt(Id::low).thenComparingLong(Id::tag);

    /** Counts the memory, and never frees it under a reader. */
    private static final class Counted implements TableMemory {
        long used;
        int largest;
        int allocationsLeft = Integer.MAX_VALUE;

        @Override
        public ByteBuffer allocate(int bytes) {
            if (allocationsLeft-- <= 0) {
                throw new OutOfMemoryError("injected");
            }
            used += bytes;
            largest = Math.max(largest, bytes);
            return ByteBuffer.allocate(bytes);
        }

        @Override
        public void retire(ByteBuffer table) {
            used -= table.capacity();
        }
    }

    private final Counted memory = new Counted();
    private final FingerprintTable.Found found = new FingerprintTable.Found();
    private long minKeptValue = Long.MIN_VALUE;
    private final FingerprintTable table = new FingerprintTable(memory, (tag, value) -> value >= minKeptValue, 0);

    @AfterEach
    void closeFreesEverything() {
        table.close();
        assertEquals(0, memory.used);
    }

    private static long high(int key) {
        return new SplittableRandom(key).nextLong();
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 300, 30_000})
    void behavesLikeASortedMap(int keys) {
        Random random = new Random(keys);
        TreeMap<Id, Long> model = new TreeMap<>(ORDER);
        int steps = TestDepth.repetitions(keys > 300 ? 150_000 : 30_000, 150_000);
        for (int i = 0; i < steps; i++) {
            Id id = new Id(high(random.nextInt(keys)), random.nextInt(2) - 1, random.nextInt(1 + 30_000 / keys) - 1);
            boolean growing = i < steps / 5 * 3;
            Id next = model.ceilingKey(id);
            if (random.nextInt(10) < (growing ? 8 : 1)) {
                table.put(id.high, id.low, id.tag, i);
                model.put(id, (long) i);
            } else if (next != null) {
                table.remove(next.high, next.low, next.tag);
                model.remove(next);
            }
            Map.Entry<Id, Long> expected = model.ceilingEntry(id);
            boolean present = expected != null && expected.getKey().high == id.high && expected.getKey().low == id.low;
            assertEquals(present, table.find(id.high, id.low, id.tag, found));
            assertTrue(!present || (found.tag == expected.getKey().tag && found.value == expected.getValue()));
            assertEquals(model.size(), table.count());
        }
        model.forEach((id, value) -> assertTrue(table.find(id.high, id.low, id.tag, found) && found.value == value));
    }

    @Test
    void putIfAbsentLooksOnlyAtTagsFromTheMinimumOn() {
        assertTrue(table.putIfAbsent(high(1), 0, 10, 15, 1));
        assertFalse(table.putIfAbsent(high(1), 0, 10, 12, 2));
        assertTrue(table.putIfAbsent(high(1), 0, 20, 22, 3));
        assertTrue(table.find(high(1), 0, 10, found) && found.value == 1);
        assertEquals(2, table.count());
    }

    /** Checks the numbers in the docs. */
    @Test
    void quickGrowthTakesABoundedAmountOfExtraMemory() {
        FingerprintTable quick = new FingerprintTable(memory, FingerprintTable.Filter.ALL, 2 << 20);
        for (int i = 1; i <= 300_000; i++) {
            quick.put(high(i), 0, 0, i);
            assertTrue(quick.bytes() <= (long) FingerprintTable.MAX_ENTRY_BYTES * i + (2 << 20), i + " entries");
            assertTrue(quick.bytes() - memory.used <= 1 << 20, i + " entries");
        }
        quick.close();
    }

    /** Checks the numbers in the docs. */
    @Test
    void entryTakesFewBytesAndNoChangeCopiesMoreThanABucket() {
        for (int i = 1; i <= 300_000; i++) {
            table.put(high(i), 0, 0, i);
            assertTrue(table.bytes() <= (long) FingerprintTable.MAX_ENTRY_BYTES * i + 8192, "with " + i + " entries");
        }
        assertEquals(memory.used, table.bytes());
        assertTrue(memory.largest <= FingerprintTable.MAX_BUCKET_BYTES, memory.largest + " bytes");
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 1, -1, Long.MAX_VALUE})
    void keyWithMoreVersionsThanFitInABucketKeepsThemAll(long high) {
        for (int i = 0; i < 12_000; i++) {
            table.put(high, 0, 2L * i, i);
            table.put(high(i), 1, 0, i);
        }
        for (int i = 0; i < 12_000; i++) {
            assertTrue(table.find(high, 0, 2L * i - 1, found) && found.value == i);
            assertTrue(table.find(high(i), 1, 0, found) && found.value == i);
        }
    }

    @Test
    void purgeDropsWhatTheFilterRejectsAndReturnsTheMemory() {
        for (int i = 0; i < 50_000; i++) {
            table.put(high(i), 0, 0, i);
        }
        minKeptValue = 49_000;
        for (long position = table.purge(0); position != 0; ) {
            position = table.purge(position);
        }
        assertEquals(1000, table.count());
        assertTrue(table.bytes() < 100_000, table.bytes() + " bytes");
        assertFalse(table.find(high(48_999), 0, 0, found));
        assertTrue(table.find(high(49_000), 0, 0, found));
    }

    @Test
    void failedAllocationLosesNothing() {
        for (int i = 0; i < 20_000; i++) {
            for (int allowed = 0; !tryPut(i, allowed); allowed++) {
                assertEquals(i, table.count());
            }
        }
        for (int i = 0; i < 20_000; i++) {
            assertTrue(table.find(high(i), 0, 0, found));
        }
    }

    private boolean tryPut(int key, int allocations) {
        memory.allocationsLeft = allocations;
        try {
            table.put(high(key), 0, 0, key);
            return true;
        } catch (OutOfMemoryError e) {
            return false;
        }
    }

    @Test
    void readerFindsEveryEntryWhileOthersShiftAroundIt() throws Exception {
        table.put(Long.MAX_VALUE, 0, 0, 7);
        AtomicBoolean done = new AtomicBoolean();
        Background<Boolean> reader = Background.start(() -> {
            while (!done.get()) {
                assertTrue(table.find(Long.MAX_VALUE, 0, 0, found));
                assertEquals(7, found.value);
            }
        });
        for (int i = 0; i < 400_000 && !reader.done(); i++) {
            table.put(Long.MAX_VALUE - 1, 0, i % 8, i);
            table.remove(Long.MAX_VALUE - 1, 0, (i + 4) % 8);
        }
        done.set(true);
        reader.join();
    }
}
