package io.stave.engine.readonly;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.common.KeydirMemory;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay.Result;
import io.stave.engine.segments.Segment;
import io.stave.engine.support.LogFile;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests the overlay that holds the changes of a refresh until they are in the keydir. */
class RefreshOverlayTest {

    private record Key(long high, int low) {}

    private final RefreshOverlay overlay =
            new RefreshOverlay(new KeydirMemory(new SimulatedDirectory(), Runnable::run));
    private static final KeySlice NO_KEY = new KeySlice();

    private final Location location = new Location();

    private long sequence;

    private void put(long high, int low, int segment, int offset, int length, int flags) {
        overlay.offer(high, low, ++sequence, segment, Location.pack(offset, length, flags));
    }

    private void delete(long high, int low) {
        overlay.offer(high, low, ++sequence, 0, RefreshOverlay.DELETED);
    }

    private static String text(Location at) {
        return at.toString();
    }

    @Test
    void overlayReportsKeysItDoesNotHoldAsUnknown() {
        assertEquals(Result.UNKNOWN, overlay.find(1, 2, location));
        put(1, 2, 3, 100, 50, Location.EXPIRY);
        assertEquals(Result.UNKNOWN, overlay.find(1, 3, location));
        assertEquals(Result.UNKNOWN, overlay.find(2, 2, location));
        assertEquals(Result.PRESENT, overlay.find(1, 2, location));
        assertEquals("segment 3, offset 100, length 50, flags 1", text(location));
        delete(1, 2);
        assertEquals(Result.ABSENT, overlay.find(1, 2, location));
        assertEquals(1, overlay.count());
    }

    @Test
    void overlayBehavesLikeAMapWhileGrowing() {
        Random random = new Random(7);
        Map<Key, String> expected = new HashMap<>();
        for (int i = 1; i <= 20_000; i++) {
            Key key = new Key(random.nextInt(4_000) * 0x9E3779B97F4A7C15L, random.nextInt(2));
            if (random.nextInt(4) == 0) {
                delete(key.high, key.low);
                expected.put(key, "");
            } else {
                put(key.high, key.low, i, 2 * i, 3 * i, i % 2);
                expected.put(key, "segment " + i + ", offset " + 2 * i + ", length " + 3 * i + ", flags " + i % 2);
            }
        }
        assertEquals(expected.size(), overlay.count());
        expected.forEach((key, at) -> {
            Result found = overlay.find(key.high, key.low, location);
            assertEquals(at, found == Result.ABSENT ? "" : text(location));
        });
        Map<Key, String> shown = new HashMap<>();
        overlay.forEach((high, low, at) -> shown.put(new Key(high, low), at == null ? "" : text(at)));
        assertEquals(expected, shown);
    }

    /** Readers see the same before, during and after the copy to the keydir. */
    @Test
    void flushingOverlayToKeydirDoesNotChangeReadResults() {
        SimulatedDirectory directory = new SimulatedDirectory();
        CompactKeydir keydir = new CompactKeydir(new KeydirMemory(directory, Runnable::run));
        Segment one = segment(1);
        Segment two = segment(2);
        LiveSegments segments = new LiveSegments(List.of(one, two));
        for (int i = 1; i <= 100; i++) {
            keydir.put(i, 0, 1, 100 + i, 10, 0, location);
            one.addLive(10);
        }
        for (int i = 50; i <= 150; i++) {
            if (i % 3 == 0) {
                delete(i, 0);
            } else {
                put(i, 0, 2, 1000 + i, 20, 0);
            }
        }
        ReadPath.View through = new ReadPath.View(overlay, keydir, segments, Drops.NONE);
        ReadPath.View without = new ReadPath.View(null, keydir, segments, Drops.NONE);
        String before = contents(through);
        overlay.applyTo(keydir, segments);
        assertEquals(before, contents(through));
        assertEquals(before, contents(without));
        assertTrue(before.contains("149: segment 2, offset 1149"));
        assertEquals(49 * 10, one.liveBytes());
        assertEquals(67 * 20, two.liveBytes());
    }

    private static Segment segment(int id) {
        Mapping none = null;
        return Segment.synced(new SimulatedDirectory(), LogFile.STORE, id, none, 10_000, 1, 1);
    }

    private String contents(ReadPath.View view) {
        StringBuilder contents = new StringBuilder();
        for (int i = 0; i <= 160; i++) {
            contents.append(i)
                    .append(": ")
                    .append(view.find(i, 0, NO_KEY, location) ? text(location) : "absent")
                    .append('\n');
        }
        return contents.toString();
    }
}
