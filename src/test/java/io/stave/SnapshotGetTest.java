package io.stave;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests point lookups in a snapshot, and the use of its cursors in loops and streams. */
class SnapshotGetTest {

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Test
    void getReturnsTheValueAsOfTheSnapshot(@TempDir Path directory) {
        try (Stave store = Stave.open(directory)) {
            store.put(bytes("changed"), bytes("old"));
            store.put(bytes("deleted"), bytes("old"));
            long version = store.put(bytes("kept"), bytes("old"));
            try (Snapshot snapshot = store.snapshot()) {
                store.put(bytes("changed"), bytes("new"));
                store.delete(bytes("deleted"));
                store.put(bytes("later"), bytes("new"));
                store.merge();

                for (String key : List.of("changed", "deleted", "kept")) {
                    assertArrayEquals(bytes("old"), snapshot.get(bytes(key)), key);
                }
                assertNull(snapshot.get(bytes("later")));
                assertNull(snapshot.get(bytes("kep")));
                assertEquals(version, snapshot.getEntry(bytes("kept")).version());
                assertThrows(IllegalArgumentException.class, () -> snapshot.get(new byte[0]));
            }
        }
    }

    @Test
    void cursorsWorkInStreamsAndLoops(@TempDir Path directory) {
        try (Stave store = Stave.open(directory)) {
            for (String key : List.of("a", "b", "c")) {
                store.put(bytes(key), bytes("value"));
            }
            List<String> looped = new ArrayList<>();
            try (Snapshot snapshot = store.snapshot();
                    Snapshot.Cursor<byte[]> keys = snapshot.keysInDiskOrder()) {
                for (byte[] key : keys) {
                    looped.add(new String(key, UTF_8));
                }
                assertEquals(3, snapshot.entriesInDiskOrder().stream().count());
            }
            assertEquals(List.of("a", "b", "c"), looped);

            Range.Cursor<byte[]> ordered = store.range(null, null).descending().keys();
            try (Stream<byte[]> keys = ordered.stream()) {
                assertEquals("c", new String(keys.findFirst().orElseThrow(), UTF_8));
            }
            assertThrows(IllegalStateException.class, ordered::hasNext, "the stream has closed it");
        }
    }
}
