package io.stave.engine.disk;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DeletionTimesTest {

    private static final long MIB = 1 << 20;
    private static final long STORE = 10_000 * MIB;

    private long usualLength = 256 * MIB;
    private long fixedNanos;
    private final DeletionTimes deletions = new DeletionTimes(() -> usualLength);

    private long deletable(long stored) {
        return SegmentSizing.deletable(deletions, stored);
    }

    private boolean delete(int times, long mebibytes, long millis) {
        boolean slow = false;
        for (int i = 0; i < times; i++) {
            long nanos = TimeUnit.MILLISECONDS.toNanos(millis);
            slow = deletions.add(mebibytes * MIB, fixedNanos + nanos, mebibytes * MIB / 8, fixedNanos + nanos / 8);
        }
        return slow;
    }

    @Test
    void fixedCostPerFileShortensNothing() {
        for (long millis : new long[] {25, 100, 1000}) {
            fixedNanos = TimeUnit.MILLISECONDS.toNanos(millis);
            assertFalse(delete(5, 8, 0));
            assertFalse(delete(5, 15, 1));
            assertFalse(delete(5, 256, 50));
            assertEquals(fixedNanos + TimeUnit.MILLISECONDS.toNanos(50), deletions.slowestNanos());
        }
    }

    @Test
    void segmentsAreNotShortenedBelowWhereTheFixedCostDominates() {
        fixedNanos = TimeUnit.MILLISECONDS.toNanos(41);
        assertTrue(delete(5, 256, 256));
        assertEquals(40 * MIB, deletable(STORE));
        assertEquals("about 256 ms per 256 MiB and 41 ms per file", deletions.describe());
        assertTrue(delete(5, 40, 40));

        fixedNanos = TimeUnit.MILLISECONDS.toNanos(200);
        assertFalse(delete(5, 256, 256));
    }

    @Test
    void segmentWithoutAUsefulHintHasTheFixedCostOfTheOthers() {
        fixedNanos = TimeUnit.MILLISECONDS.toNanos(25);
        assertFalse(delete(3, 15, 0));
        for (int i = 0; i < 5; i++) {
            assertFalse(deletions.add(15 * MIB, fixedNanos, i % 2 * 14 * MIB, fixedNanos / 2));
        }
    }

    @Test
    void fastDeletionsAndAFewOutliersChangeNothing() {
        assertFalse(delete(5, 1024, 300));
        assertFalse(delete(5, 8, 7));
        assertFalse(delete(2, 256, 900));
        assertFalse(delete(9, 1, 900));

        assertTrue(deletable(STORE) > 1024 * MIB);
        assertEquals(TimeUnit.MILLISECONDS.toNanos(900), deletions.slowestNanos());
    }

    @Test
    void slowDeletionsShortenSegmentsUntilTheDiskIsFastAgain() {
        assertTrue(delete(3, 256, 250));
        assertEquals(20 * MIB, deletable(STORE));
        assertTrue(delete(5, 20, 19), "the short segments are why these are quick");

        assertFalse(delete(3, 20, 2));
        assertTrue(deletable(STORE) > 1024 * MIB);
    }

    @Test
    void deletionsOfShortSegmentsKeepThemShortAfterAReopen() {
        assertTrue(delete(3, 20, 19));
        assertEquals(20 * MIB, deletable(STORE));
    }

    @Test
    void storeWithShortSegmentsAnywayIsLeftAlone() {
        usualLength = 32 * MIB;
        assertFalse(delete(5, 32, 30));
    }

    @Test
    void largeStoreKeepsLongSegments() {
        assertTrue(delete(3, 256, 5000));
        assertEquals(16 * MIB, deletable(STORE));
        assertEquals(256 * MIB, deletable(700 * 256 * MIB));
    }
}
