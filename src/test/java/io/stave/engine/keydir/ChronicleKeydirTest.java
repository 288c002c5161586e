package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.keydir.chronicle.ChronicleKeydir;
import io.stave.engine.keydir.chronicle.ChronicleKeydirFactory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests behaviour specific to the Chronicle Map keydir, which stores full keys. */
@NeedsChronicle
class ChronicleKeydirTest {

    private final List<Runnable> retired = new ArrayList<>();
    private final ChronicleKeydirFactory maker = new ChronicleKeydirFactory(retired::add);
    private final ChronicleKeydir keydir = empty(maker);
    private final Location location = new Location();

    private static ChronicleKeydir empty(KeydirFactory<ChronicleKeydir> maker) {
        return maker.filler().finish();
    }

    @AfterEach
    void free() {
        maker.close();
    }

    private static Key key(int i, int length) {
        byte[] bytes = new byte[length];
        new SplittableRandom(i).nextBytes(bytes);
        ByteBuffer.wrap(bytes).put(0, (byte) i);
        return new KeySlice().at(ByteBuffer.wrap(bytes), 0, length);
    }

    @Test
    void keysWithEqualFingerprintsStayDistinct() {
        assertFalse(keydir.put(1, 2, key(1, 20), 10, 1, 1, 0, location));
        assertFalse(keydir.put(1, 2, key(2, 20), 20, 1, 1, 0, location));
        assertFalse(keydir.find(1, 2, key(3, 20), location));
        assertFalse(keydir.find(1, 2, key(1, 19), location));
        assertTrue(keydir.remove(1, 2, key(1, 20), location));
        assertEquals(10, location.segment);
        assertTrue(keydir.find(1, 2, key(2, 20), location));
        assertEquals(20, location.segment);
        assertEquals(1, keydir.count());
    }

    /** Maps are sized for an average key length, but much longer and shorter keys must fit too. */
    @Test
    void keydirAcceptsKeysOfEveryLength() {
        int[] lengths = {1, 65_535, 7, 300, 65_535, 16, 20_000, 1, 4_000};
        for (int i = 0; i < 90; i++) {
            keydir.put(0, i, key(i, lengths[i % lengths.length]), i, i, 1, 0, location);
        }
        for (int i = 90; i < 20_000; i++) {
            keydir.put(0, i, new Fingerprints.Key(0, i), i, i, 1, 0, location);
        }
        for (int i = 0; i < 20_000; i++) {
            Key key = i < 90 ? key(i, lengths[i % lengths.length]) : new Fingerprints.Key(0, i);
            assertTrue(keydir.find(0, i, key, location), "key " + i);
        }
        // Holes of all lengths, and long keys to fill them.
        for (int i = 90; i < 20_000; i += 2) {
            assertTrue(keydir.remove(0, i, new Fingerprints.Key(0, i), location));
        }
        for (int i = 0; i < 200; i++) {
            keydir.put(0, -1 - i, key(i + 1_000, 3_000 + i), i, i, 1, 0, location);
        }
        for (int i = 0; i < 200; i++) {
            assertTrue(keydir.find(0, -1 - i, key(i + 1_000, 3_000 + i), location), "long key " + i);
        }
    }

    /** A reader may still be in an outgrown map until the owner declares it safe to free. */
    @Test
    void oldMapsAreNotFreedAfterResizeUntilReclaimed() {
        for (int i = 0; i < 5_000; i++) {
            keydir.put(0, i, new Fingerprints.Key(0, i), i, i, 1, 0, location);
        }
        assertTrue(retired.size() > 3, retired.size() + " maps were replaced by larger ones");
        retired.forEach(Runnable::run);
        retired.clear();
        for (int i = 0; i < 5_000; i++) {
            assertTrue(keydir.find(0, i, new Fingerprints.Key(0, i), location));
        }
        keydir.close();
        assertEquals(1, retired.size(), "close retires the current map");
    }

    /** Growth copies one part of the keydir, and must not block that part's readers (I11). */
    @Test
    void readsContinueWhileTheKeydirResizes() throws InterruptedException {
        int keys = 200_000;
        for (int i = 0; i < keys; i++) {
            keydir.put(0, i, new Fingerprints.Key(0, i), i, i, 1, 0, location);
        }
        int before = retired.size();
        boolean[] found = {true};
        CountDownLatch reading = new CountDownLatch(1);
        boolean[] stop = {false};
        Thread reader = new Thread(() -> {
            Location mine = new Location();
            SplittableRandom random = new SplittableRandom(1);
            while (!stopped(stop)) {
                int i = random.nextInt(keys);
                found[0] &= keydir.find(0, i, new Fingerprints.Key(0, i), mine);
                reading.countDown();
            }
        });
        reader.start();
        reading.await();
        for (int i = keys; retired.size() == before; i++) {
            keydir.put(0, i, new Fingerprints.Key(0, i), i, i, 1, 0, location);
        }
        synchronized (stop) {
            stop[0] = true;
        }
        reader.join();
        assertTrue(found[0], "a key was not found while its part was copied");
    }

    private static boolean stopped(boolean[] stop) {
        synchronized (stop) {
            return stop[0];
        }
    }

    @Test
    void oversizedReservationFailsWithoutChangingKeydir() {
        try (KeydirFiller<ChronicleKeydir> filler = maker.filler()) {
            filler.expect(1L << 44);
            RecordFeed feed = filler.feed(lost -> {});
            Error e = assertThrows(OutOfMemoryError.class, () -> feed.offer(0, 1, key(1, 10), 1, false, 1, 1, 1, 0));
            assertTrue(
                    e.getMessage().contains("not enough off-heap memory for a map of 566935683072 keys"),
                    e::getMessage);
        }
    }

    @Test
    void keydirWorksOnAnInterruptedThread() {
        Thread.currentThread().interrupt();
        keydir.put(0, 1, key(1, 10), 5, 1, 1, 0, location);
        assertTrue(keydir.find(0, 1, key(1, 10), location));
        assertTrue(Thread.interrupted());
    }

    @Test
    void keyMayBeInAnArrayOrABuffer() {
        byte[] bytes = {9, 1, 2, 3, 9};
        ByteBuffer direct = ByteBuffer.allocateDirect(5).put(bytes).flip();
        keydir.put(0, 1, new KeySlice().at(ByteBuffer.wrap(bytes), 1, 3), 5, 1, 1, 0, location);
        assertTrue(keydir.find(0, 1, new KeySlice().at(direct, 1, 3), location));
        assertFalse(keydir.find(0, 1, new KeySlice().at(direct, 1, 2), location));
        assertArrayEquals(new byte[] {9, 1, 2, 3, 9}, bytes);
    }
}
