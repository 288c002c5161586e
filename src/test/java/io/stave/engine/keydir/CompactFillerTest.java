package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class CompactFillerTest {

    private final HeapMemory memory = new HeapMemory();
    private final CompactFiller filler = new CompactFiller(memory);
    private final Location superseded = new Location();
    private final Location location = new Location();

    @Test
    void keydirLoadKeepsTheNewerOfTwoPuts() {
        assertFalse(offer(1, 5, false, 10));
        assertTrue(offer(1, 6, false, 11));
        assertEquals(10, superseded.segment);
        assertTrue(filler.finish().find(1, 0, location));
        assertEquals(11, location.segment);
    }

    @Test
    void keydirLoadKeepsNewerPutEvenIfOlderArrivesLast() {
        offer(1, 6, false, 11);
        assertTrue(offer(1, 5, false, 10));
        assertEquals(10, superseded.segment);
        assertEquals(100, superseded.length);
        assertTrue(filler.finish().find(1, 0, location));
        assertEquals(11, location.segment);
    }

    @Test
    void deletedKeyStaysDeletedInAnyRecordOrder() {
        offer(1, 5, false, 10);
        assertTrue(offer(1, 6, true, 11), "the put is superseded");
        assertEquals(10, superseded.segment);
        assertTrue(offer(1, 4, false, 12), "an older put that arrives late is superseded too");
        assertEquals(12, superseded.segment);
        assertFalse(offer(1, 3, true, 13), "an older tombstone is not reported");
        assertFalse(filler.finish().find(1, 0, location));
    }

    @Test
    void putAfterTombstoneIsLiveAndMarksNoRecordDead() {
        assertFalse(offer(1, 5, true, 10));
        assertFalse(offer(1, 6, false, 11));
        CompactKeydir keydir = filler.finish();
        assertTrue(keydir.find(1, 0, location));
        assertEquals(1, keydir.count());
    }

    @Test
    void keydirLoadPrefersDuplicateInTheLaterSegment() {
        offer(1, 5, false, 10);
        assertTrue(offer(1, 5, false, 11));
        assertEquals(10, superseded.segment);
        assertTrue(offer(1, 5, false, 9));
        assertEquals(9, superseded.segment);
        assertFalse(offer(1, 5, false, 11), "the same record again");
        assertTrue(filler.finish().find(1, 0, location));
        assertEquals(11, location.segment);
    }

    @Test
    void finishedLoadFreesMemoryOfSequencesAndTombstones() {
        CompactFeed feed = filler.feed(lost -> {});
        for (int i = 0; i < 300_000; i++) {
            feed.offer(Fingerprints.mix(i), i, i, i % 3 == 0, 1, i, 1, 0);
        }
        feed.flush();
        long loading = memory.bytes();
        CompactKeydir keydir = filler.finish();
        assertEquals(200_000, keydir.count());
        assertEquals(keydir.bytes(), memory.bytes());
        assertTrue(
                memory.bytes() <= loading * 24 / 32 + 256 * TableSizing.PAGE,
                loading + " bytes shrank to " + memory.bytes());
        keydir.close();
        assertEquals(0, memory.bytes());
    }

    @Test
    void keydirShrinksAfterLoadingMostlyTombstones() {
        CompactFeed feed = filler.feed(lost -> {});
        for (int i = 0; i < 300_000; i++) {
            feed.offer(Fingerprints.mix(i), i, i, i % 100 != 0, 1, i, 1, 0);
        }
        feed.flush();
        CompactKeydir keydir = filler.finish();
        assertEquals(3_000, keydir.count());
        assertTrue(keydir.bytes() < 73 * keydir.count(), keydir.bytes() + " bytes");
    }

    /** After loading, the keydir must use no more memory than if it had grown incrementally. */
    @Test
    void excessMemoryIsReleasedIfKeyCountWasOverestimated() {
        filler.expect(1_000_000);
        CompactFeed feed = filler.feed(lost -> {});
        for (int i = 0; i < 300_000; i++) {
            feed.offer(Fingerprints.mix(i), i, i, false, 1, i, 1, 0);
        }
        feed.flush();
        assertTrue(memory.bytes() > 90 * 300_000, memory.bytes() + " bytes while loading");
        CompactKeydir keydir = filler.finish();
        assertTrue(keydir.bytes() < 36 * keydir.count(), keydir.bytes() + " bytes");
        assertEquals(keydir.bytes(), memory.bytes());
        keydir.close();
    }

    @Test
    void accurateKeyCountEstimateAvoidsResizing() {
        filler.expect(300_000);
        memory.refuseAfter(2 * 256); // a table and its sequences for each stripe, and never another
        CompactFeed feed = filler.feed(lost -> {});
        for (int i = 0; i < 300_000; i++) {
            feed.offer(Fingerprints.mix(i), i, i, false, 1, i, 1, 0);
        }
        feed.flush();
        memory.refuseAfter(Integer.MAX_VALUE);
        assertEquals(300_000, filler.finish().count());
    }

    @Test
    void finishedKeydirLoaderRejectsEveryCall() {
        offer(1, 5, false, 10);
        filler.finish();
        assertThrows(IllegalStateException.class, () -> offer(1, 6, false, 11));
        assertThrows(IllegalStateException.class, filler::finish);
        filler.close();
        assertThrows(IllegalArgumentException.class, () -> offer(1, -1, false, 11));
    }

    @Test
    void abortedLoadReleasesItsMemory() {
        CompactFeed feed = filler.feed(lost -> {});
        for (int i = 0; i < 300_000; i++) {
            feed.offer(Fingerprints.mix(i), i, i, false, 1, i, 1, 0);
        }
        feed.flush();
        assertTrue(memory.bytes() > 0);
        filler.close();
        assertEquals(0, memory.bytes());
        assertThrows(IllegalStateException.class, filler::finish);
    }

    @Test
    void closeAfterOutOfMemoryInFinishReleasesEverything() {
        CompactFeed feed = filler.feed(lost -> {});
        for (int i = 0; i < 300_000; i++) {
            feed.offer(Fingerprints.mix(i), i, i, i % 3 == 0, 1, i, 1, 0);
        }
        feed.flush();
        memory.refuseAfter(100);
        assertThrows(HeapMemory.Refused.class, filler::finish);

        filler.close();
        assertEquals(0, memory.bytes());
    }

    /** Offers a record without batching. Returns whether a put lost; if so, its location is in {@link #superseded}. */
    private boolean offer(long high, long sequence, boolean tombstone, int segment) {
        boolean[] putLost = {false};
        CompactFeed feed = filler.feed(lost -> {
            superseded.set(lost.segment, Location.pack(lost.offset, lost.length, lost.flags));
            putLost[0] = true;
        });
        feed.offer(high, 0, sequence, tombstone, segment, 7, 100, 0);
        feed.flush();
        return putLost[0];
    }
}
