package io.stave.engine.query.range;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.SnapshotClosedException;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Silence;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests ordered iteration over a store, a snapshot and a read-only store. */
class RangeTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store = Engine.open(disk, OPTIONS, INLINE);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @AfterEach
    void assertNoLeaks() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private void put(String... keys) {
        for (String key : keys) {
            store.put(bytes(key), bytes("value of " + key));
        }
    }

    private static byte[] bytes(String key) {
        return key.getBytes(ISO_8859_1);
    }

    private static List<String> keys(Range range) {
        List<String> keys = new ArrayList<>();
        try (Range.Cursor<byte[]> cursor = range.keys()) {
            cursor.forEachRemaining(key -> keys.add(new String(key, ISO_8859_1)));
        }
        try (Range.Cursor<Entry> cursor = range.entries()) {
            for (String key : keys) {
                assertArrayEquals(bytes("value of " + key), cursor.next().value());
            }
            assertFalse(cursor.hasNext());
        }
        return keys;
    }

    @Test
    void keysAreReturnedInUnsignedByteOrder() {
        put("b", "a", "ab", "\u00ff", "\u0080", "\u0000", "a\u0000", "B");
        List<String> inOrder = List.of("\u0000", "B", "a", "a\u0000", "ab", "b", "\u0080", "\u00ff");
        assertEquals(inOrder, keys(store.range(null, null)));
        assertEquals(inOrder, keys(store.prefix(new byte[0])));
        List<String> backwards = new ArrayList<>(inOrder);
        Collections.reverse(backwards);
        assertEquals(backwards, keys(store.range(null, null).descending()));
        assertEquals(inOrder, keys(store.range(null, null).descending().descending()));
    }

    @Test
    void longKeysWithCommonPrefixAreOrdered() {
        SimulatedDirectory another = new SimulatedDirectory();
        try (Stave large = Engine.open(another, OPTIONS.segmentLength(1 << 20), INLINE)) {
            List<String> inOrder = new ArrayList<>();
            for (int i = 100; i < 200; i++) {
                inOrder.add("k".repeat(30_000) + i);
            }
            List<String> shuffled = new ArrayList<>(inOrder);
            Collections.shuffle(shuffled, new Random(1));
            shuffled.forEach(key -> large.put(bytes(key), bytes("value of " + key)));
            assertEquals(inOrder, keys(large.range(null, null)));
            assertEquals(inOrder.subList(31, 100), keys(large.range(null, null).after(bytes(inOrder.get(30)))));
            Collections.reverse(inOrder);
            assertEquals(inOrder, keys(large.range(null, null).descending()));
            try (Snapshot snapshot = large.snapshot();
                    Snapshot.Cursor<byte[]> all = snapshot.keysInDiskOrder()) {
                Set<String> seen = new HashSet<>();
                all.forEachRemaining(key -> seen.add(new String(key, ISO_8859_1)));
                assertEquals(new HashSet<>(inOrder), seen);
            }
        }
        assertEquals(List.of(), another.leaks());
    }

    @Test
    void lowerBoundIsInclusiveAndUpperExclusive() {
        put("a", "b", "c", "d");
        assertEquals(List.of("b", "c"), keys(store.range(bytes("b"), bytes("d"))));
        assertEquals(List.of("c", "b"), keys(store.range(bytes("b"), bytes("d")).descending()));
        assertEquals(List.of("c", "d"), keys(store.range(bytes("bb"), null)));
        assertEquals(List.of("b", "a"), keys(store.range(null, bytes("bb")).descending()));
        assertEquals(List.of(), keys(store.range(bytes("c"), bytes("b"))));
        assertEquals(List.of(), keys(store.range(bytes("e"), null)));
    }

    @Test
    void prefixEndingInFfBytesCoversAllItsKeys() {
        put("a\u00ff", "a\u00ff\u00ff", "a\u00ffb", "b", "\u00ff", "\u00ff\u00ff");
        assertEquals(List.of("a\u00ff", "a\u00ffb", "a\u00ff\u00ff"), keys(store.prefix(bytes("a\u00ff"))));
        assertEquals(List.of("\u00ff", "\u00ff\u00ff"), keys(store.prefix(bytes("\u00ff"))));
        assertEquals(List.of("\u00ff\u00ff"), keys(store.prefix(bytes("\u00ff\u00ff"))));
    }

    @Test
    void nextPageResumesAfterTheLastKey() {
        put("x", "user/1", "user/2", "user/3", "user/4", "user/5", "user");
        Range users = store.prefix(bytes("user/"));
        assertEquals(List.of("user/3", "user/4", "user/5"), keys(users.after(bytes("user/2"))));
        assertEquals(List.of("user/2", "user/1"), keys(users.descending().after(bytes("user/3"))));
        assertEquals(
                List.of("user/5", "user/4", "user/3"),
                keys(users.after(bytes("user/2")).descending()));
        assertEquals(keys(users), keys(users.after(bytes("a"))));
        assertEquals(List.of(), keys(users.after(bytes("user0"))));
    }

    @Test
    void cursorSeesChangesAheadOfItsPosition() {
        put("a", "b", "c", "d");
        try (Range.Cursor<byte[]> keys = store.range(null, null).keys()) {
            assertArrayEquals(bytes("a"), keys.next());
            store.delete(bytes("c"));
            store.merge();
            put("d");
            assertArrayEquals(bytes("b"), keys.next());
            assertArrayEquals(bytes("d"), keys.next());
            assertThrows(NoSuchElementException.class, keys::next);
        }
    }

    @Test
    void callerMayModifyReturnedKeys() {
        put("a", "b", "c", "d");
        try (Range.Cursor<byte[]> keys = store.range(null, null).keys()) {
            keys.next()[0] = (byte) 0xff;
            store.delete(bytes("d"));
            store.merge(); // forces the cursor to reopen the remainder
            assertArrayEquals(bytes("b"), keys.next());
            assertArrayEquals(bytes("c"), keys.next());
            assertFalse(keys.hasNext());
        }
    }

    @Test
    void snapshotRangeIgnoresLaterChanges() {
        put("b", "a", "c", "gone");
        store.delete(bytes("gone"));
        try (Snapshot snapshot = store.snapshot()) {
            store.delete(bytes("a"));
            store.put(bytes("b"), new byte[0]);
            put("d");
            for (int i = 0; i < 300; i++) {
                put("filler " + i);
            }
            store.merge();
            assertEquals(List.of("a", "b", "c"), keys(snapshot.range(null, null)));
            assertEquals(
                    List.of("c", "b"),
                    keys(snapshot.range(bytes("b"), bytes("d")).descending()));
            store.delete(bytes("c"));
            store.merge();
            assertEquals(List.of("c"), keys(snapshot.prefix(bytes("c"))));
        }
    }

    @Test
    void readOnlyRangeChangesOnlyOnRefresh() {
        put("b", "a");
        forceVisibly();
        try (ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            Range shown = reader.range(null, bytes("z"));
            assertEquals(List.of("a", "b"), keys(shown));
            put("c", "aa");
            forceVisibly();
            assertEquals(List.of("a", "b"), keys(shown));
            reader.refresh();
            assertEquals(List.of("a", "aa", "b", "c"), keys(shown));
            store.delete(bytes("b"));
            store.merge();
            forceVisibly();
            assertEquals(List.of("a", "aa", "b", "c"), keys(shown));
            reader.refresh();
            assertEquals(List.of("a", "aa", "c"), keys(shown));
        }
    }

    /** Readers see synced data only once the next write carries its sync marker. */
    private void forceVisibly() {
        store.sync();
        put("z");
    }

    @Test
    void skippedDeadKeysDoNotCountAsMisses() {
        put("a", "b");
        store.delete(bytes("b"));
        long misses = store.stats().operations().misses();
        assertEquals(List.of("a"), keys(store.range(null, null)));
        assertEquals(misses, store.stats().operations().misses());
    }

    @Test
    void rangeCursorThrowsAfterClose() {
        put("a");
        Range all = store.range(null, null);
        Range.Cursor<byte[]> keys = all.keys();
        Snapshot snapshot = store.snapshot();
        Range snapshotted = snapshot.range(null, null);
        Range.Cursor<byte[]> snapshottedKeys = snapshotted.keys();
        snapshot.close();
        assertThrows(SnapshotClosedException.class, () -> snapshot.range(null, null));
        assertThrows(SnapshotClosedException.class, () -> snapshot.prefix(new byte[0]));
        assertThrows(SnapshotClosedException.class, snapshotted::keys);
        assertThrows(SnapshotClosedException.class, snapshottedKeys::hasNext);
        store.close();
        assertThrows(StoreClosedException.class, () -> store.range(null, null));
        assertThrows(StoreClosedException.class, () -> store.prefix(new byte[0]));
        assertThrows(StoreClosedException.class, all::entries);
        assertThrows(StoreClosedException.class, keys::hasNext);
        keys.close();
        assertThrows(IllegalStateException.class, keys::hasNext);
    }
}
