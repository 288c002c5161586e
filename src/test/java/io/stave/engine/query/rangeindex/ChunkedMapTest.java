package io.stave.engine.query.rangeindex;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChunkedMapTest {

    private static final byte[] ALPHABET = {0, 1, 127, -128, -1};

    /** The map grows and shrinks twice. Keys often have the same abbreviation, or are prefixes of each other. */
    @ParameterizedTest
    @ValueSource(ints = {0, 7, 300})
    void behavesLikeASortedMap(int sharedBytes) {
        Random random = new Random(sharedBytes);
        ChunkedMap<Integer> map = new ChunkedMap<>();
        NavigableMap<byte[], Integer> model = new TreeMap<>(Arrays::compareUnsigned);
        for (int step = 0; step < 12_000; step++) {
            byte[] key = key(random, sharedBytes);
            if (random.nextInt(10) < (step / 3000 % 2 == 0 ? 8 : 1)) {
                assertEquals(model.put(key, step), map.set(key, step));
            } else {
                byte[] present = model.ceilingKey(key);
                byte[] removed = present == null ? key : present;
                assertEquals(model.remove(removed), map.set(removed, null));
            }
            byte[] probe = key(random, sharedBytes);
            assertEquals(value(model.floorEntry(probe)), map.last(probe, true));
            assertEquals(value(model.lowerEntry(probe)), map.last(probe, false));
            assertEquals(value(model.higherEntry(probe)), map.firstAfter(probe));
            assertEquals(value(model.lastEntry()), map.last(null, false));
            assertEquals(value(model.firstEntry()), map.firstAfter(null));
        }
    }

    private static Integer value(Map.Entry<byte[], Integer> entry) {
        return entry == null ? null : entry.getValue();
    }

    private static byte[] key(Random random, int sharedBytes) {
        int start = random.nextInt(20) == 0 ? 0 : sharedBytes;
        byte[] key = new byte[start + random.nextInt(8)];
        for (int i = start; i < key.length; i++) {
            key[i] = ALPHABET[random.nextInt(ALPHABET.length)];
        }
        return key;
    }
}
