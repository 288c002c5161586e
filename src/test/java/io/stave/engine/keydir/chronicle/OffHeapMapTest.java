package io.stave.engine.keydir.chronicle;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.NeedsChronicle;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

@NeedsChronicle
class OffHeapMapTest {

    private static Probe probe(int i) {
        ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES).putInt(0, i);
        Probe probe = Probe.of(new KeySlice().at(bytes, 0, Integer.BYTES));
        probe.value.set(i, i, i);
        return probe;
    }

    @Test
    void overfullMapCanBeCopiedToALargerOne() {
        OffHeapMap map = new OffHeapMap(new MapCapacity(256, 4));
        for (int i = 0; i < 256; i++) {
            map.put(probe(i));
        }

        int i = 256;
        try {
            for (; i < 100_000; i++) {
                map.put(probe(i));
            }
        } catch (IllegalStateException e) {
            // The map is full.
        }
        assertTrue(i > 256, i + " keys");
        OffHeapMap larger = new OffHeapMap(new MapCapacity(2L * i, 4));
        assertEquals(4L * i, map.copyTo(larger, true));
        for (int j = 0; j < i; j++) {
            assertTrue(larger.get(probe(j)), "key " + j);
        }
        map.close();
        larger.close();
    }
}
