package io.stave.engine.format.segment;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.ScanResult.Stop;
import io.stave.engine.format.segment.SegmentImage.Seen;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tuple;
import net.jqwik.api.arbitraries.StringArbitrary;
import net.jqwik.api.constraints.IntRange;

/**
 * Property tests: whatever happens to a segment's bytes, a scan returns only a prefix of the written batches (I4, I5).
 */
class SegmentScannerProperties {

    /** One appender operation. */
    record Step(RecordKind kind, int flags, long expiry, String key, String value) {}

    @Provide
    Arbitrary<List<Step>> steps() {
        StringArbitrary text = Arbitraries.strings().withCharRange('\0', '\u00FF');
        Arbitrary<Step> step = Combinators.combine(
                        Arbitraries.frequency(
                                Tuple.of(5, RecordKind.PUT),
                                Tuple.of(2, RecordKind.TOMBSTONE),
                                Tuple.of(1, RecordKind.BLOB),
                                Tuple.of(2, RecordKind.SYNC_MARKER)),
                        Arbitraries.integers().between(0, 3),
                        Arbitraries.longs(),
                        text.ofMinLength(1).ofMaxLength(12),
                        text.ofMaxLength(40))
                .as(Step::new);
        return step.list().ofMaxSize(8);
    }

    /**
     * Builds a segment from the steps. Sync markers go only between batches, and cover positions at which an fsync
     * could have occurred.
     */
    private static SegmentImage image(List<Step> steps) {
        SegmentImage image = new SegmentImage();
        boolean inBatch = false;
        for (Step step : steps) {
            if (step.kind == RecordKind.SYNC_MARKER) {
                if (!inBatch) {
                    image.syncMarker(image.end());
                }
                continue;
            }
            boolean tombstone = step.kind == RecordKind.TOMBSTONE;
            int flags = tombstone ? step.flags & RecordFormat.CONTINUES : step.flags;
            long next = image.records.size() + 1L;
            image.add(step.kind, flags, next, step.expiry, step.key, tombstone ? "" : step.value);
            inBatch = (flags & RecordFormat.CONTINUES) != 0;
        }
        return image;
    }

    @Property(tries = 500)
    void recordsAreReturnedInWriteOrder(@ForAll("steps") List<Step> steps, @ForAll @IntRange(max = 100) int zeros)
            throws IOException {
        SegmentImage image = image(steps);
        boolean unfinished = !image.records.isEmpty()
                && image.records.get(image.records.size() - 1).continues();
        byte[] file = Arrays.copyOf(image.toBytes(), image.end() + zeros);
        List<Seen> seen = new ArrayList<>();
        ScanResult result = image.scan(file, seen);

        assertEquals(image.completeBelow(Long.MAX_VALUE), seen);
        assertEquals(unfinished ? Stop.UNFINISHED_BATCH : zeros == 0 ? Stop.LIMIT : Stop.ZEROS, result.stop());
        assertEquals(image.end(), result.stoppedAt());
        assertEquals(image.synced(), result.synced());
        assertEquals(seen.size(), result.records());
        assertEquals(seen.isEmpty() ? Long.MAX_VALUE : 1, result.minSequence());
        assertEquals(seen.isEmpty() ? 0 : seen.get(seen.size() - 1).sequence(), result.maxSequence());
        if (!unfinished) {
            assertEquals(image.end(), result.end());
            assertEquals(image.digest.value(), result.digest());
        }
    }

    @Property(tries = 60)
    void everyTruncationYieldsAPrefixOfBatches(@ForAll("steps") List<Step> steps) throws IOException {
        SegmentImage image = image(steps);
        byte[] whole = image.toBytes();
        for (int length = SegmentHeader.LENGTH; length < whole.length; length++) {
            byte[] cut = Arrays.copyOf(whole, length);
            assertPrefix(image, cut, length, true);
            // The same cut in a pre-extended file, where zeros follow instead of the end of the file.
            byte[] ahead = Arrays.copyOf(cut, whole.length + 40);
            int sound = Arrays.mismatch(ahead, 0, whole.length, whole, 0, whole.length);
            assertPrefix(image, ahead, sound < 0 ? whole.length : sound, true);
            assertPrefix(image, cut, length, false);
        }
    }

    @Property(tries = 40)
    void everyBitFlipYieldsAPrefixOfBatches(@ForAll("steps") List<Step> steps) throws IOException {
        SegmentImage image = image(steps);
        byte[] bytes = image.toBytes();
        for (int bit = 8 * SegmentHeader.LENGTH; bit < 8 * bytes.length; bit++) {
            bytes[bit >> 3] ^= (byte) (1 << (bit & 7));
            ScanResult result = assertPrefix(image, bytes, bit >> 3, bit % 2 == 0);
            assertEquals(Stop.DAMAGE, result.stop(), () -> result.toString());
            assertFalse(result.clean());
            bytes[bit >> 3] ^= (byte) (1 << (bit & 7));
        }
    }

    /** A crash may keep any subset of the unsynced sectors. Here they have 16 bytes, and each is old (zeros) or new. */
    @Property(tries = 300)
    void anySubsetOfSectorsYieldsAPrefixOfBatches(@ForAll("steps") List<Step> steps, @ForAll Random random)
            throws IOException {
        SegmentImage image = image(steps);
        byte[] bytes = image.toBytes();
        int firstLost = bytes.length;
        for (int at = SegmentHeader.LENGTH; at < bytes.length; at += 16) {
            int end = Math.min(at + 16, bytes.length);
            if (random.nextInt(4) == 0) {
                for (int i = at; i < end; i++) {
                    firstLost = bytes[i] != 0 ? Math.min(firstLost, i) : firstLost;
                    bytes[i] = 0;
                }
            }
        }
        assertPrefix(image, bytes, firstLost, true);
    }

    @Property(tries = 300)
    void scanNeverReturnsRandomBytesAfterTheLog(@ForAll("steps") List<Step> steps, @ForAll byte[] noise)
            throws IOException {
        SegmentImage image = image(steps);
        int end = image.end();
        byte[] file = image.raw(noise).toBytes();
        ScanResult result = assertPrefix(image, file, end, true);
        assertTrue(result.end() <= end);
    }

    /**
     * Given bytes that are intact below {@code sound}, asserts that the scan returns exactly the batches that end there
     * or earlier.
     */
    private static ScanResult assertPrefix(SegmentImage image, byte[] file, int sound, boolean increasing)
            throws IOException {
        List<Seen> seen = new ArrayList<>();
        ScanResult result = image.scan(file, file.length, increasing, seen);
        assertEquals(image.completeBelow(sound), seen, () -> "intact up to " + sound + ": " + result);
        assertTrue(result.end() <= sound, () -> "intact up to " + sound + ": " + result);
        assertTrue(result.end() <= result.stoppedAt());
        assertTrue(result.synced() <= result.end());
        // The accepted prefix is a valid segment: recovery truncates there, and a rescan finds the same records (I10).
        List<Seen> again = new ArrayList<>();
        ScanResult cut = image.scan(Arrays.copyOf(file, (int) result.end()), again);
        assertEquals(seen, again);
        assertEquals(Stop.LIMIT, cut.stop());
        assertEquals(result.end(), cut.end());
        assertEquals(result.digest(), cut.digest());
        assertEquals(result.records(), cut.records());
        assertEquals(result.maxSequence(), cut.maxSequence());
        return result;
    }
}
