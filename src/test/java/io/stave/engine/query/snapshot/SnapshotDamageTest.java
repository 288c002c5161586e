package io.stave.engine.query.snapshot;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Snapshot.Cursor;
import io.stave.Snapshot.Position;
import io.stave.SnapshotClosedException;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that a snapshot scan reports the location of corruption, skips nothing silently, and can continue past it on
 * request.
 */
@ExtendWith(QuietLog.class)
class SnapshotDamageTest {

    private static final int RECORD = 20 + "key 00".length() + 500;
    private static final int RECORDS_PER_SEGMENT = 7;

    /** The length of a link, which starts every segment but the first. */
    private static final int LINK = 20;

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(
            directory,
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual()),
            INLINE);

    @AfterEach
    void assertNoLeaks() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private static String key(int i) {
        return String.format("key %02d", i);
    }

    private void put(int i) {
        store.put(key(i).getBytes(UTF_8), new byte[500]);
    }

    /** Writes two sealed segments of seven records and an active one of six. */
    private void fill() {
        IntStream.range(0, 20).forEach(this::put);
        assertEquals(3, store.stats().segments().size());
    }

    /** An entry that fails for lack of memory is returned by the next attempt. */
    @Test
    void cursorRetriesTheSameEntryAfterOutOfMemory() {
        fill();
        try (Snapshot snapshot = store.snapshot()) {
            AtomicInteger shown = new AtomicInteger();
            Cursor<String> cursor = ((SnapshotHandle) snapshot)
                    .cursor(
                            false,
                            candidate -> {
                                if (shown.getAndIncrement() % 2 == 0) {
                                    throw new OutOfMemoryError("of a test");
                                }
                                return new String(candidate.key(), UTF_8);
                            },
                            new byte[0],
                            Position.START);
            for (int i = 0; i < 20; i++) {
                assertThrows(OutOfMemoryError.class, cursor::hasNext);
                assertEquals(key(i), cursor.next());
            }
        }
    }

    private static String segment(int id) {
        return String.format("%016x.seg", id);
    }

    private void damage(String file, int offset) throws IOException {
        byte[] content = disk.content(file);
        content[offset] ^= 8;
        disk.damage(file, content);
    }

    private static int offset(int recordInItsSegment) {
        return 64 + 20 + recordInItsSegment * RECORD; // the header and its sync marker
    }

    private static List<String> keys(int... but) {
        return IntStream.range(0, 20)
                .filter(i -> IntStream.of(but).noneMatch(b -> b == i))
                .mapToObj(SnapshotDamageTest::key)
                .toList();
    }

    /** Returns the scanned keys, skipping damage, and adds the length of each skip to {@code skipped}. */
    private static List<String> walk(Cursor<?> cursor, List<Long> skipped) {
        List<String> shown = new ArrayList<>();
        while (true) {
            try {
                if (!cursor.hasNext()) {
                    return shown;
                }
                Object next = cursor.next();
                shown.add(new String(next instanceof Entry entry ? entry.key() : (byte[]) next, UTF_8));
            } catch (CorruptionException e) {
                skipped.add(cursor.skipDamage());
            }
        }
    }

    @Test
    void cursorKeepsThrowingUntilCorruptionIsSkipped() throws IOException {
        fill();
        damage(segment(1), offset(3) + 100);
        try (Snapshot snapshot = store.snapshot()) {
            Cursor<Entry> entries = snapshot.entriesInDiskOrder();
            for (int i = 0; i < 3; i++) {
                assertEquals(key(i), new String(entries.next().key(), UTF_8));
            }
            for (int again = 0; again < 3; again++) {
                CorruptionException found = assertThrows(CorruptionException.class, entries::hasNext);
                assertEquals(segment(1), found.file());
                assertEquals(offset(3), found.offset());
                assertEquals(new Position(20, 1, offset(3)), entries.position());
            }
            assertThrows(
                    CorruptionException.class,
                    snapshot.entriesInDiskOrder(new byte[0], entries.position())::next,
                    "a cursor resumed at that position reports it too");
            assertThrows(CorruptionException.class, entries::next);
            assertEquals(RECORD, entries.skipDamage());
            assertThrows(IllegalStateException.class, entries::skipDamage);
            List<Long> skipped = new ArrayList<>();
            assertEquals(keys(0, 1, 2, 3), walk(entries, skipped));
            assertEquals(List.of(), skipped);
            assertEquals(keys(), walk(snapshot.keysInDiskOrder(), skipped), "the hint lists all keys");
            assertEquals(List.of(), skipped);
        }
    }

    @Test
    void consecutiveCorruptRecordsAreSkippedOneByOne() throws IOException {
        fill();
        damage(segment(2), LINK + offset(0));
        damage(segment(2), LINK + offset(1) + 5);
        damage(segment(2), LINK + offset(6) + RECORD - 1);
        try (Snapshot snapshot = store.snapshot()) {
            List<Long> skipped = new ArrayList<>();
            assertEquals(keys(7, 8, 13), walk(snapshot.entriesInDiskOrder(), skipped));
            assertEquals(List.of((long) RECORD, (long) RECORD, (long) RECORD), skipped);
        }
    }

    @Test
    void skippingCorruptionWithoutAHintSkipsRestOfSegment() throws IOException {
        fill();
        damage(segment(1), offset(3));
        directory.delete("0000000000000001.hint");
        try (Snapshot snapshot = store.snapshot()) {
            for (Cursor<?> cursor : List.of(snapshot.keysInDiskOrder(), snapshot.entriesInDiskOrder())) {
                List<Long> skipped = new ArrayList<>();
                assertEquals(keys(3, 4, 5, 6), walk(cursor, skipped));
                assertEquals(List.of((long) (RECORDS_PER_SEGMENT - 3) * RECORD), skipped);
            }
        }
    }

    @Test
    void damagedActiveSegmentIsSealedSoThatOnlyItsCorruptRecordIsSkipped() throws IOException {
        fill();
        damage(segment(3), LINK + offset(2));
        try (Snapshot snapshot = store.snapshot()) {
            assertThrows(CorruptionException.class, () -> snapshot.get(key(16).getBytes(UTF_8)));
            Background.await(() -> store.stats().segments().get(2).state() == SegmentStats.State.SEALED);
            List<Long> skipped = new ArrayList<>();
            assertEquals(keys(16), walk(snapshot.entriesInDiskOrder(), skipped));
            assertEquals(List.of((long) RECORD), skipped);
        }
    }

    @Test
    void skipDamageThrowsIfCursorIsNotAtACorruptRecord() {
        fill();
        try (Snapshot snapshot = store.snapshot()) {
            Cursor<Entry> entries = snapshot.entriesInDiskOrder();
            assertThrows(IllegalStateException.class, entries::skipDamage);
            entries.next();
            assertThrows(IllegalStateException.class, entries::skipDamage);
        }
    }

    /**
     * Whether an old record was live depends on the header of the merge's copy of its key. If that is damaged, the scan
     * must not guess, and only that one record is affected.
     */
    @Test
    void corruptRecordInMergeOutputHidesOnlyOneSnapshotEntry() throws IOException {
        fill();
        put(1);
        try (Snapshot snapshot = store.snapshot()) {
            put(2);
            List<Long> inputs = store.merge().inputs();
            assertTrue(inputs.contains(1L));
            int[] copy = copyOf(key(1));
            damage(segment(copy[0]), copy[1] + 300);
            Cursor<Entry> entries = snapshot.entriesInDiskOrder();
            assertEquals(key(0), new String(entries.next().key(), UTF_8));
            for (int again = 0; again < 3; again++) {
                CorruptionException found = assertThrows(CorruptionException.class, entries::hasNext);
                assertEquals(segment(copy[0]), found.file());
                assertEquals(copy[1], found.offset());
            }
            assertEquals(RECORD, entries.skipDamage());
            List<String> rest = walk(entries, new ArrayList<>());
            assertEquals(keys(0), rest.stream().sorted().toList(), "the original record is intact");
        }
    }

    /** Returns the segment and offset of a key's record, which a merge has just written. */
    private int[] copyOf(String key) {
        try (Snapshot now = store.snapshot();
                Cursor<byte[]> keys = now.keysInDiskOrder()) {
            while (keys.hasNext()) {
                Position at = keys.position();
                if (new String(keys.next(), UTF_8).equals(key)) {
                    return new int[] {(int) at.segmentId(), (int) at.offset()};
                }
            }
        }
        throw new AssertionError(key + " is gone");
    }

    @Test
    void failedReadIsRetriedByTheNextCall() {
        fill();
        try (Snapshot snapshot = store.snapshot()) {
            for (Cursor<?> cursor : List.of(snapshot.entriesInDiskOrder(), snapshot.keysInDiskOrder())) {
                List<String> shown = new ArrayList<>();
                IOException cause = new IOException("Input/output error");
                for (int i = 0; i < 20; i++) {
                    GateDirectory.Rule failing = directory.fail(FileOp.READ, GateDirectory::segment, cause);
                    try {
                        shown.addAll(first(cursor));
                    } catch (StoreIOException e) {
                        assertEquals(cause, e.getCause());
                        directory.remove(failing);
                        shown.addAll(first(cursor));
                    }
                    directory.remove(failing);
                }
                assertEquals(keys(), shown);
            }
        }
    }

    private static List<String> first(Cursor<?> cursor) {
        Object next = cursor.next();
        return List.of(new String(next instanceof Entry entry ? entry.key() : (byte[]) next, UTF_8));
    }

    @Test
    void closeDuringScanIsNotReportedAsCorruption() {
        fill();
        Snapshot snapshot = store.snapshot();
        Cursor<Entry> entries = snapshot.entriesInDiskOrder();
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.READ && GateDirectory.segment(name)) {
                snapshot.close();
            }
        });
        assertThrows(SnapshotClosedException.class, entries::next);
    }
}
