package io.stave.engine.query.rangeindex;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.keydir.Location;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LeafLocationsTest {

    private final Location found = new Location();

    private static Location at(int segment, int offset, int length, int flags) {
        Location at = new Location();
        at.set(segment, Location.pack(offset, length, flags));
        return at;
    }

    @ParameterizedTest
    @CsvSource({
        "1, 1, 84, 24",
        "5, 2097156, 2147483647, 2047",
        "3000000, 902848, 84, 24",
        "2147483647, -2147483648, 99, 100"
    })
    void locationNearTheFirstSegmentIsKept(int first, int segment, int offset, int length) {
        LeafLocations locations = new LeafLocations(1, first);
        locations.set(0, at(segment, offset, length, 0));
        assertTrue(locations.get(0, found));
        assertEquals(at(segment, offset, length, 0).toString(), found.toString());
    }

    @ParameterizedTest
    @CsvSource({"5097152, 100, 0", "902847, 100, 0", "3000000, 2048, 0", "3000000, 100, 1", "3000000, 100, 2"})
    void locationThatDoesNotFitStaysUnknown(int segment, int length, int flags) {
        LeafLocations locations = new LeafLocations(1, 3_000_000);
        locations.set(0, at(segment, 84, length, flags));
        assertFalse(locations.get(0, found));
    }

    @Test
    void locationsMoveWithTheirKeys() {
        LeafLocations locations = new LeafLocations(2, 1);
        locations.set(0, at(1, 100, 30, 0));
        locations.set(1, at(1, 200, 30, 0));
        LeafLocations changed = locations.inserted(1).without(0);
        assertFalse(changed.get(0, found));
        assertTrue(changed.get(1, found));
        assertEquals(200, found.offset);
    }
}
