package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.agrona.collections.Int2IntHashMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SavedTableTest {

    private static final int KNOWN = 1;
    private static final int GONE = 2;
    private static final int NEW = 3;
    private static final int ACTIVE = 4;
    private static final long WATERMARK = 100;

    /** Fingerprints share their high words, and for odd seeds crowd the end of the table, which overflows. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6})
    void lookupsAndTheCopyFollowTheReplayRule(int seed) throws IOException {
        Random random = new Random(seed);
        long[] highs = random.longs(seed * 100L, seed % 2 == 0 ? 1 : 15L << 52, 1L << 56)
                .toArray();
        int[] expected = new int[3 * highs.length]; // the segment, or 0
        HeapMemory memory = new HeapMemory();
        Location at = new Location();
        long[] liveBytes = new long[ACTIVE + 1];
        try (CompactKeydir old = new CompactKeydir(memory);
                CompactFiller filler = new CompactFiller(memory)) {
            CompactFeed feed = filler.feed(lost -> {});
            for (int key = 0; key < expected.length; key++) {
                int slot = random.nextInt(3);
                if (slot != 0) {
                    old.put(highs[key / 3], key, slot, key, 1, 0, at);
                }
                expected[key] = slot == KNOWN ? KNOWN : 0;
                if (random.nextBoolean()) {
                    long sequence = WATERMARK + random.nextInt(2);
                    boolean tombstone = random.nextInt(4) == 0;
                    feed.offer(highs[key / 3], key, sequence, tombstone, NEW, key, 1, 0);
                    liveBytes[NEW] += tombstone ? 0 : 1;
                    if (sequence > WATERMARK || slot == GONE) {
                        expected[key] = tombstone ? 0 : NEW;
                    }
                }
            }
            feed.flush();
            AtomicBoolean restoring = new AtomicBoolean();
            Runnable write = () -> {
                int key = random.nextInt(expected.length);
                expected[key] = random.nextBoolean() ? ACTIVE : 0;
                liveBytes[expected[key]]++;
                if (expected[key] == 0
                        ? filler.keydir().remove(highs[key / 3], key, at)
                        : filler.keydir().put(highs[key / 3], key, ACTIVE, key, 1, 0, at)) {
                    liveBytes[at.segment]--;
                }
            };
            filler.stripe(0)
                    .backWith(
                            save(old, () -> {
                                if (restoring.get()) { // Writers on other threads must not wait for the copy.
                                    assertTimeoutPreemptively(
                                            Duration.ofMinutes(1),
                                            () -> IntStream.range(0, 5).forEach(i -> write.run()));
                                }
                            }),
                            () -> {});
            assertArrayEquals(expected, segments(filler.keydir(), highs));
            restoring.set(true);

            filler.stripe(0).restore((segment, bytes) -> liveBytes[(int) segment] += bytes);
            assertArrayEquals(expected, segments(filler.keydir(), highs));
            for (int segment : List.of(KNOWN, GONE, NEW, ACTIVE)) {
                assertEquals(
                        Arrays.stream(expected).filter(each -> each == segment).count(), liveBytes[segment]);
            }
        }
        assertEquals(0, memory.bytes());
    }

    private static SavedTable save(CompactKeydir keydir, Runnable beforeRead) {
        ByteBuffer slots = ByteBuffer.allocate((int) keydir.tableBytes(0) + SavedTable.BLOCK_LENGTH);
        TableShape shape = keydir.copyTable(0, slots);
        int payload = SavedTable.BLOCK_SLOTS * TableShape.SLOT;
        Int2IntHashMap indexes = new Int2IntHashMap(-1);
        indexes.put(KNOWN, 0);
        indexes.put(NEW, 1);
        return new SavedTable(
                (index, into) -> {
                    beforeRead.run();
                    slots.get(index * payload, into, 0, payload);
                },
                shape,
                WATERMARK,
                indexes,
                new boolean[] {true, false});
    }

    private static int[] segments(CompactKeydir keydir, long[] highs) {
        Location at = new Location();
        return IntStream.range(0, 3 * highs.length)
                .map(key -> keydir.find(highs[key / 3], key, at) && at.offset == key ? at.segment : 0)
                .toArray();
    }
}
