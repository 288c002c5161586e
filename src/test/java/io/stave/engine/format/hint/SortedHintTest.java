package io.stave.engine.format.hint;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.ref.Reference;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a sorted hint can be iterated from any key, in both directions, in unsigned byte order. */
class SortedHintTest {

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final Random random = new Random(7);

    /** Keys, and the sequences of their records. */
    private final TreeMap<byte[], Long> keys = new TreeMap<>(Arrays::compareUnsigned);

    /** Returns keys with long common prefixes and few distinct bytes; some are long. */
    private byte[] anyKey() {
        int length = random.nextInt(50) == 0 ? 3000 : 1 + random.nextInt(24);
        byte[] key = new byte[length];
        Arrays.fill(key, (byte) 'k');
        for (int i = random.nextInt(length); i < length; i++) {
            key[i] = new byte[] {0, 1, 'k', (byte) 0x80, (byte) 0xFF}[random.nextInt(5)];
        }
        return key;
    }

    private void write() throws IOException {
        try (HintWriter writer = HintWriter.create(
                directory,
                HintEntry.STORE,
                HintEntry.SEGMENT,
                HintEntry.SEGMENT_LENGTH,
                HintEntry.DIGEST,
                false,
                100)) {
            List<byte[]> shuffled = new ArrayList<>(keys.keySet());
            Collections.shuffle(shuffled, random);
            for (byte[] key : shuffled) {
                long sequence = keys.get(key);
                writer.add(
                        new TestEntry(RecordKind.PUT, 0, sequence, 64, 70_000, 0, ByteBuffer.wrap(key), 0, key.length),
                        sequence);
            }
            writer.finish();
        }
    }

    private SortedHint open() throws BadHintException {
        return Objects.requireNonNull(SortedHint.open(HintEntry.open(directory), directory));
    }

    private void assertShows(NavigableMap<byte[], Long> expected, HintIterator walk, HintCursor first)
            throws BadHintException {
        HintCursor entry = first;
        Iterator<byte[]> some = expected.keySet().iterator();
        for (int i = 0; i < 300 && some.hasNext(); i++) {
            byte[] key = some.next();
            assertArrayEquals(key, entry.key());
            assertEquals(keys.get(key), entry.sequence());
            entry = walk.next();
        }
        if (!some.hasNext()) {
            assertNull(entry);
        }
    }

    /** Returns keys that differ only just before or after the end of the prefix stored in the index. */
    private byte[] anyLongKey() {
        byte[] key = new byte[HintIndex.MAX_FENCE_KEY - 3 + random.nextInt(500)];
        Arrays.fill(key, (byte) 'k');
        key[0] = (byte) (1 + random.nextInt(3));
        for (int i = 0; i < 4; i++) {
            key[HintIndex.MAX_FENCE_KEY - 5 + random.nextInt(key.length - HintIndex.MAX_FENCE_KEY + 5)]++;
        }
        return key;
    }

    @Test
    void sortedHintCanBeIteratedFromAnyKey() throws Exception {
        assertReadFromAnyKeyOn(this::anyKey);
    }

    @Test
    void seekWorksForLongKeysWithACommonPrefix() throws Exception {
        assertReadFromAnyKeyOn(this::anyLongKey);
    }

    /** The abbreviations of the fences are equal within each of the two key spaces. */
    @Test
    void seekWorksForCompositeKeys() throws Exception {
        assertReadFromAnyKeyOn(
                () -> ((random.nextBoolean() ? "orders/by-id/" : "customers/by-name/") + random.nextInt(20_000))
                        .getBytes(StandardCharsets.US_ASCII));
    }

    @Test
    void seekWorksWithoutMemoryForOutlines() throws Exception {
        for (int i = 1; i <= 5000; i++) {
            keys.put(ByteBuffer.allocate(250).putInt(i).array(), (long) i);
        }
        write();
        SimulatedDirectory noMemory = new SimulatedDirectory();
        noMemory.close();
        assertThrows(UncheckedIOException.class, () -> noMemory.allocate(1));
        for (SimulatedDirectory memory : List.of(directory, noMemory)) {
            try (SortedHint hint = SortedHint.open(HintEntry.open(directory), memory)) {
                HintIterator walk = hint.iterator(0);
                assertShows(keys, walk, walk.seek(new byte[0], null, false));
            }
        }
        assertEquals(List.of(), directory.leaks());
    }

    private void assertReadFromAnyKeyOn(Supplier<byte[]> anyKey) throws Exception {
        for (int i = 1; i <= 5000; i++) {
            keys.put(anyKey.get(), (long) i);
        }
        write();
        try (SortedHint hint = open()) {
            assertEquals(1, hint.runs());
            hint.verify();
            HintIterator walk = hint.iterator(0);
            for (int i = 0; i < 100; i++) {
                byte[] bound = i == 0 ? new byte[0] : anyKey.get();
                assertShows(keys.tailMap(bound, true), walk, walk.seek(bound, null, false));
                assertShows(keys.headMap(bound, false).descendingMap(), walk, walk.seek(new byte[0], bound, true));
            }
            assertShows(keys.descendingMap(), walk, walk.seek(new byte[0], null, true));
        }
        assertEquals(List.of(), directory.leaks());
    }

    /** Merging many runs keeps one iterator open per run. */
    @Test
    void iteratorDoesNotRetainLongKeys() throws Exception {
        Field longSlice = HintIterator.class.getDeclaredField("longSlice");
        longSlice.setAccessible(true);
        for (int i = 1; i <= 20; i++) {
            byte[] key = new byte[60_000];
            key[key.length - 1] = (byte) i;
            keys.put(key, (long) i);
        }
        write();
        try (SortedHint hint = open()) {
            HintIterator walk = hint.iterator(0);
            HintCursor entry = walk.seek(new byte[0], null, false);
            for (byte[] key : keys.keySet()) {
                int from = Objects.requireNonNull(entry).keyPosition();
                assertFalse(walk.holdsSlice());
                ((Reference<?>) longSlice.get(walk)).clear(); // as the collector does when the heap is full
                assertArrayEquals(key, Arrays.copyOfRange(walk.bytes().array(), from, from + key.length));
                entry = walk.next();
            }
        }
    }

    /** For long keys, the index holds at most one prefix per 16 KiB. */
    @Tag("long")
    @Test
    void hintIndexStaysSmallWithLongKeys() throws Exception {
        for (int length : new int[] {300, 4_000, 20_000, 65_535}) {
            keys.clear();
            for (int i = 0; i < 8_000_000 / length; i++) {
                byte[] key = new byte[length];
                ByteBuffer.wrap(key).putInt(length - Integer.BYTES, i);
                keys.put(key, i + 1L);
            }
            write();
            try (HintReader reader = HintEntry.open(directory)) {
                int index = Objects.requireNonNull(reader.index()).length();
                assertTrue(index < 8_000_000 / 50, index + " bytes for keys of " + length);
            }
            directory.delete(HintFile.name(HintEntry.SEGMENT));
        }
    }

    /** Releases without shortened keys reject such a hint and scan the segment. */
    @Test
    void hintFormatVersionRisesOnlyIfIndexKeysAreTruncated() throws Exception {
        for (int length : new int[] {HintIndex.MAX_FENCE_KEY, HintIndex.MAX_FENCE_KEY + 1}) {
            keys.clear();
            keys.put(new byte[length], 1L);
            write();
            int version =
                    HintHeader.read(directory, HintFile.name(HintEntry.SEGMENT)).version();
            assertEquals(length > HintIndex.MAX_FENCE_KEY ? 5 : 3, version);
            directory.delete(HintFile.name(HintEntry.SEGMENT));
        }
    }

    /** The file's index holds full keys: {@code k} 300 times, then a three-digit number up to 199. */
    @Test
    void olderIndexWithFullKeysIsReadable() throws Exception {
        byte[] golden = Files.readAllBytes(Path.of("hints/golden-v3-long-keys.hint"));
        directory.damage(HintFile.name(HintEntry.SEGMENT), golden);
        try (SortedHint hint = open()) {
            hint.verify();
            for (int i = 0; i < 200; i++) {
                byte[] key = ("k".repeat(300) + String.format("%03d", i)).getBytes(StandardCharsets.US_ASCII);
                HintCursor found = hint.iterator(0).seek(key, null, false);
                assertArrayEquals(key, Objects.requireNonNull(found).key());
            }
        }
    }

    /** A full sort buffer starts a new run. */
    @Test
    void fullSortBufferStartsANewSortedRun() throws Exception {
        for (int i = 1; i <= 300; i++) {
            byte[] key = new byte[65_000];
            random.nextBytes(key);
            keys.put(key, (long) i);
        }
        write();
        try (SortedHint hint = open()) {
            assertEquals(2, hint.runs());
            TreeMap<byte[], Long> seen = new TreeMap<>(Arrays::compareUnsigned);
            for (int run = 0; run < 2; run++) {
                HintIterator walk = hint.iterator(run);
                byte[] last = new byte[0];
                for (HintCursor entry = walk.seek(last, null, false); entry != null; entry = walk.next()) {
                    assertTrue(Arrays.compareUnsigned(last, entry.key()) < 0);
                    last = entry.key();
                    seen.put(last, entry.sequence());
                }
            }
            assertEquals(keys, seen);
        }
    }

    @Test
    void iteratingAClosedHintThrows() throws Exception {
        keys.put(new byte[] {1}, 1L);
        write();
        SortedHint hint = open();
        HintIterator walk = hint.iterator(0);
        hint.close();
        assertThrows(BadHintException.class, () -> walk.seek(new byte[0], null, false));
    }

    @Test
    void version1HintIsNotSorted() throws Exception {
        directory.damage(HintFile.name(7), Files.readAllBytes(Path.of("hints/golden-v1.hint")));
        assertNull(SortedHint.open(HintReader.openStandalone(directory, HintFile.name(7)), directory));
        assertEquals(List.of(), directory.leaks());
    }
}
