package io.stave.engine.format.hint;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class HintWalkTest {

    private static final StoreId STORE = new StoreId(1, 2);
    private static final int SEGMENT_LENGTH = 1 << 20;
    private static final int RECORD_LENGTH = 100;

    private final SimulatedDirectory directory = new SimulatedDirectory();

    /** Writes a hint of records at these offsets. */
    private void write(List<Integer> offsets) throws IOException {
        try (HintWriter writer = HintWriter.create(directory, STORE, 7, SEGMENT_LENGTH, 3, false, offsets.size())) {
            for (int offset : offsets) {
                byte[] key = ("key " + offset).getBytes(UTF_8);
                writer.add(
                        new TestEntry(
                                RecordKind.PUT, 0, 5, offset, RECORD_LENGTH, 0, ByteBuffer.wrap(key), 0, key.length),
                        offset);
            }
            writer.finish();
        }
    }

    /** Returns enough offsets for several blocks. */
    private static List<Integer> many() {
        List<Integer> offsets = new ArrayList<>();
        for (int offset = 64; offset + RECORD_LENGTH < SEGMENT_LENGTH; offset += RECORD_LENGTH) {
            offsets.add(offset);
        }
        return offsets;
    }

    private List<Integer> walk(long from) throws BadHintException {
        List<Integer> seen = new ArrayList<>();
        walk(from, seen);
        return seen;
    }

    private void walk(long from, List<Integer> seen) throws BadHintException {
        try (HintReader reader = HintReader.open(directory, STORE, 7, SEGMENT_LENGTH, 3)) {
            HintWalk walk = reader.walk(from);
            for (HintCursor entry = walk.next(); entry != null; entry = walk.next()) {
                assertEquals("key " + entry.offset(), new String(entry.key(), UTF_8));
                assertEquals(RECORD_LENGTH, entry.length());
                seen.add((int) entry.offset());
            }
            assertNull(walk.next());
        }
    }

    @Test
    void hintIteratorReturnsAllEntriesFromAnOffset() throws IOException, BadHintException {
        List<Integer> offsets = many();
        write(offsets);
        assertEquals(offsets, walk(0));
        for (int i = 0; i < offsets.size(); i += 997) {
            assertEquals(offsets.subList(i, offsets.size()), walk(offsets.get(i)));
            assertEquals(offsets.subList(i + 1, offsets.size()), walk(offsets.get(i) + 1));
        }
        assertEquals(List.of(), walk(SEGMENT_LENGTH));
    }

    @Test
    void emptyHintReturnsNoEntries() throws IOException, BadHintException {
        write(List.of());
        assertEquals(List.of(), walk(0));
    }

    /** A hint is sorted by key, but a resumable walk returns entries in segment order. */
    @Test
    void entriesAreReturnedInSegmentOrder() throws IOException, BadHintException {
        write(List.of(1064, 264, 964));
        assertEquals(List.of(264, 964, 1064), walk(0));
        assertEquals(List.of(964, 1064), walk(265));
    }

    /** More entries than are sorted at a time. */
    @Tag("long")
    @Test
    void largeHintFileIsReadIncrementally() throws IOException, BadHintException {
        List<Integer> offsets = new ArrayList<>();
        try (HintWriter writer = HintWriter.create(directory, STORE, 7, 1 << 30, 3, false, 600)) {
            for (int i = 600; i > 0; i--) {
                byte[] key = new byte[60_000];
                ByteBuffer.wrap(key).putInt(i * 0x9E3779B9);
                writer.add(
                        new TestEntry(
                                RecordKind.PUT, 0, i, i * 100_000L, 70_000, 0, ByteBuffer.wrap(key), 0, key.length),
                        i);
                offsets.add(0, i * 100_000);
            }
            writer.finish();
        }
        List<Integer> seen = new ArrayList<>();
        try (HintReader reader = HintReader.open(directory, STORE, 7, 1 << 30, 3)) {
            HintWalk walk = reader.walk(0);
            for (HintCursor entry = walk.next(); entry != null; entry = walk.next()) {
                assertEquals(
                        (int) entry.offset() / 100_000 * 0x9E3779B9,
                        ByteBuffer.wrap(entry.key()).getInt());
                seen.add((int) entry.offset());
            }
        }
        assertEquals(offsets, seen);
    }

    @Test
    void entriesBeforeACorruptBlockAreCorrect() throws IOException {
        List<Integer> offsets = many();
        write(offsets);
        byte[] content = directory.content(HintFile.name(7));
        for (int at = 64; at < content.length - 20_000; at += 9973) {
            byte[] damaged = content.clone();
            damaged[at] ^= 4;
            directory.damage(HintFile.name(7), damaged);
            List<Integer> seen = new ArrayList<>();
            assertThrows(BadHintException.class, () -> walk(0, seen));
            assertEquals(offsets.subList(0, seen.size()), seen);
            assertTrue(seen.size() < offsets.size());
        }
    }
}
