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
    private final DeletionTimes deletions = new DeletionTimes(() -> usualLength);

    private long deletable(long stored) {
        return SegmentSizing.deletable(deletions, stored);
    }

    private boolean delete(int times, long mebibytes, long millis) {
        boolean slow = false;
        for (int i = 0; i < times; i++) {
            slow = deletions.add(mebibytes * MIB, TimeUnit.MILLISECONDS.toNanos(millis));
        }
        return slow;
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
