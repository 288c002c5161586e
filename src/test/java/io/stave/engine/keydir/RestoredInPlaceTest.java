package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreIOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A keydir that uses tables where they lie, in memory that is not its own, and copies each before it changes it. */
class RestoredInPlaceTest {

    private static final int[] STRIPES = {3, 77, 200};
    private static final int KEYS = 2_000;

    private final HeapMemory memory = new HeapMemory();
    private final Location location = new Location();
    private final List<ByteBuffer> lent = new ArrayList<>();
    private final List<ByteBuffer> freed = Collections.synchronizedList(new ArrayList<>());
    private CompactKeydir keydir = new CompactKeydir(memory);

    private static long high(int stripe, int i) {
        return (long) stripe << 56 | Fingerprints.mix(i) >>> 8;
    }

    @BeforeEach
    void restore() {
        for (int stripe : STRIPES) {
            for (int i = 0; i < KEYS; i++) {
                assertFalse(keydir.put(high(stripe, i), i, stripe, i, 100, 0, location));
            }
        }
        CompactKeydir restored = restored(memory);
        keydir.close();
        keydir = restored;
        assertEquals(0, memory.bytes());
    }

    private CompactKeydir restored(HeapMemory others) {
        int before = lent.size();
        CompactKeydir restored = InPlace.of(keydir, others, lent::add, bytes -> {
            freed.add(bytes);
            HeapMemory.spoil(bytes);
        });
        assertEquals(before + STRIPES.length, lent.size());
        return restored;
    }

    @AfterEach
    void everythingIsGivenBack() {
        keydir.close();
        assertEquals(lent.size(), freed.size());
        assertEquals(0, memory.bytes());
    }

    private void verify(int stripe, int from) {
        for (int i = 0; i < KEYS; i++) {
            assertEquals(i >= from, keydir.find(high(stripe, i), i, location));
            if (i >= from) {
                assertEquals(stripe, location.segment);
                assertEquals(i, location.offset);
            }
        }
    }

    private void verifyAll() {
        for (int stripe : STRIPES) {
            verify(stripe, 0);
        }
        assertEquals(STRIPES.length * KEYS, keydir.count());
    }

    @Test
    void reads() {
        verifyAll();
        assertEquals(List.of(), freed);
        assertEquals(0, memory.bytes());
    }

    @Test
    void copiesATableBeforeItChangesIt() {
        assertTrue(keydir.remove(high(77, 0), 0, location));
        assertEquals(List.of(lent.get(1)), freed);
        verify(3, 0);
        verify(77, 1);
        verify(200, 0);
        assertTrue(keydir.replace(high(3, 9), 9, new KeyRange(), 3, 9, 3, 9));
        assertEquals(List.of(lent.get(1), lent.get(0)), freed);
        assertFalse(keydir.put(high(200, KEYS), KEYS, 200, KEYS, 100, 0, location));
        assertEquals(3, freed.size());
        verify(3, 0);
        verify(200, 0);
        assertFalse(keydir.copyNextPart());
    }

    @Test
    void copiesWhatIsLeftPartByPart() {
        assertTrue(keydir.removeIf(high(77, 0), 0, new KeyRange(), 77, 0, location));
        assertFalse(keydir.put(high(77, 0), 0, 77, 0, 100, 0, location));
        for (int left = 2; left > 0; left--) {
            assertTrue(keydir.hasPartsInPlace());
            assertTrue(keydir.copyNextPart());
            assertEquals(4 - left, freed.size());
            verifyAll();
        }
        assertFalse(keydir.hasPartsInPlace());
        assertFalse(keydir.copyNextPart());
        assertFalse(keydir.copyNextPart());
        assertEquals(keydir.bytes(), memory.bytes());
        verifyAll();
    }

    @Test
    void staysAsItWasWhereThereIsNoMemory() {
        memory.refuseAfter(0);
        assertThrows(HeapMemory.Refused.class, () -> keydir.copyNextPart());
        assertThrows(HeapMemory.Refused.class, () -> keydir.put(high(3, KEYS), KEYS, 3, KEYS, 100, 0, location));
        verifyAll();
        assertEquals(List.of(), freed);
        memory.refuseAfter(Integer.MAX_VALUE);
        assertTrue(keydir.copyNextPart());
        assertEquals(List.of(lent.get(0)), freed);
        verifyAll();
    }

    /** As where the disk fails: the platform leaves out what it cannot read, and may say so when it is too late. */
    @Test
    void neverTakesOverWhatHasChanged() {
        lent.get(0).putLong(TableShape.SLOT * 100, 0);
        assertThrows(UncheckedIOException.class, () -> keydir.copyNextPart());
        assertThrows(UncheckedIOException.class, () -> keydir.put(high(3, KEYS), KEYS, 3, KEYS, 100, 0, location));
        assertThrows(UncheckedIOException.class, () -> keydir.forEach(Location.BLOB, at -> {}));
        assertFalse(keydir.canHave(3, 0));
        assertTrue(keydir.hasPartsInPlace());
        assertEquals(0, memory.bytes());
        verify(77, 0);
    }

    /** A page that the disk cannot read again may look like anything: here like empty slots, or like larger keys. */
    @ParameterizedTest
    @ValueSource(longs = {0, Long.MAX_VALUE})
    void keyInAPageThatCannotBeReadIsNeverAbsent(long garbage) {
        int page = 3 * TableShape.PAGE;
        for (int at = page; at < page + TableShape.PAGE; at += Long.BYTES) {
            lent.get(1).putLong(at, garbage);
        }
        int unreadable = 0;
        for (int i = 0; i < KEYS; i++) {
            try {
                assertTrue(keydir.find(high(77, i), i, location), "key " + i);
            } catch (StoreIOException e) {
                unreadable++;
            }
        }
        assertTrue(unreadable >= 50, unreadable + " keys");
        assertThrows(StoreIOException.class, () -> keydir.find(high(77, KEYS), KEYS, location));
        verify(3, 0);
        verify(200, 0);
    }

    @Test
    void aMissCopiesItsPartAndAHitNone() {
        verifyAll();
        assertEquals(List.of(), freed);
        assertFalse(keydir.find(high(77, KEYS), KEYS, location));
        assertEquals(List.of(lent.get(1)), freed);
        assertFalse(keydir.find(high(77, KEYS), KEYS, location));
        assertFalse(keydir.find(high(5, 0), 0, location));
        assertEquals(1, freed.size());
        verifyAll();
    }

    /** Each time with fresh tables, which are spoilt as soon as no reader can be in them. */
    @Test
    void copiesBesideReadersAndAWriter() throws Exception {
        ExecutorService pool = Executors.newFixedThreadPool(3);
        try {
            for (int round = 0; round < 60; round++) {
                EpochMemory epochs = new EpochMemory(2);
                CompactKeydir shared = restored(epochs);
                CountDownLatch begun = new CountDownLatch(3);
                AtomicBoolean stop = new AtomicBoolean();
                List<Future<?>> threads = new ArrayList<>();
                for (int reader = 0; reader < 2; reader++) {
                    int number = reader;
                    threads.add(pool.submit(() -> {
                        Location found = new Location();
                        begun.countDown();
                        for (int i = 0; !stop.get(); i = (i + 1) % KEYS) {
                            epochs.enter(number);
                            boolean there = shared.find(high(77, i), i, found);
                            epochs.exit(number);
                            assertTrue(
                                    there && found.offset % KEYS == i, "key " + i + ": " + there + ", " + found.offset);
                        }
                    }));
                }
                threads.add(pool.submit(() -> {
                    Location replaced = new Location();
                    begun.countDown();
                    for (int i = 0; !stop.get(); i = (i + 1) % KEYS) {
                        assertTrue(shared.put(high(77, i), i, 77, i + KEYS, 100, 0, replaced));
                        assertEquals(i, replaced.offset % KEYS);
                    }
                }));
                begun.await();
                while (shared.copyNextPart()) {
                    assertEquals(STRIPES.length * KEYS, shared.count());
                }
                stop.set(true);
                for (Future<?> thread : threads) {
                    thread.get();
                }
                shared.close();
                assertEquals(2 * STRIPES.length, epochs.spoiled());
            }
        } finally {
            pool.shutdownNow();
        }
    }

    @Test
    void isWrittenDownWithoutACopy() {
        CompactRestorer again = new CompactRestorer(memory);
        assertEquals(new TableImage(0, 0, 0), keydir.part(0));
        assertEquals(lent.get(2), keydir.bytes(200));
        assertEquals(0, memory.bytes());
        assertThrows(
                IllegalArgumentException.class,
                () -> again.use(1, new TableImage(KEYS, KEYS, 1), ByteBuffer.allocate(0), 0, () -> {}));
        again.close();
    }
}
