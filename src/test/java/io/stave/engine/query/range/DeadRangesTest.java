package io.stave.engine.query.range;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.engine.query.range.DeadRanges.Span;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class DeadRangesTest {

    private static byte[] key(int number) {
        return Codec.INTEGER.encode(number);
    }

    private static long sequenceAt(DeadRanges ranges, int number) {
        Span span = ranges.get(ranges.firstFrom(key(number)));
        return span != null && span.contains(key(number)) ? span.sequence() : 0;
    }

    @Test
    void overlappingDeletedRangesKeepTheHighestSequence() {
        Random random = new Random(1);
        DeadRanges ranges = DeadRanges.NONE;
        long[] expected = new long[50];
        for (int round = 0; round < 2000; round++) {
            int from = random.nextInt(50);
            int to = random.nextInt(55);
            long sequence = 1 + round / 4 + random.nextInt(10);
            ranges = ranges.with(new Span(key(from), to >= 50 ? null : key(to), sequence, 0, 1));
            for (int i = 0; i < 50; i++) {
                expected[i] = Math.max(expected[i], i >= from && i < to ? sequence : 0);
                assertEquals(expected[i], sequenceAt(ranges, i));
            }
        }
    }

    @Tag("long")
    @Test
    void deletedRangeCacheIsBoundedAndKeepsTheLargestRanges() {
        DeadRanges ranges = DeadRanges.NONE.with(new Span(key(-2), key(-1), 7, 0, 1_000_000));
        for (int i = 0; i < 50_000; i++) {
            ranges = ranges.with(new Span(key(2 * i), key(2 * i + 1), 7, 0, 32));
            assertTrue(ranges.bytes() <= DeadRanges.MAX_BYTES);
        }
        assertEquals(7, sequenceAt(ranges, -2));
    }
}
