package io.stave.engine.merge;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobReader;
import io.stave.Change;
import io.stave.Changes;
import io.stave.Entry;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.WriteOptions;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that every way to read a value returns it decompressed. */
class CompressedReadsTest extends CompressedStores {

    @TempDir
    Path directory;

    private Stave openFilled() {
        Stave store = Stave.open(directory.resolve("store"), ZSTD.keepChanges(Duration.ofDays(1)));
        putDocuments(store, 1, 0, 300);
        put(store, "empty", new byte[0]);
        put(store, "noise", noise(5, 400));
        // Even compressed, this one is too long for the reader's single copy.
        put(store, "long", ByteBuffer.allocate(100_000).put(noise(6, 9000)).array());
        return store;
    }

    private void assertEntries(Iterator<Entry> entries) {
        Map<String, ByteBuffer> found = new TreeMap<>();
        entries.forEachRemaining(entry -> found.put(new String(entry.key(), UTF_8), ByteBuffer.wrap(entry.value())));
        assertEquals(expected.keySet(), found.keySet());
        expected.forEach((key, value) -> assertEquals(ByteBuffer.wrap(value), found.get(key), key));
    }

    private void assertAllReads(StaveReader store) throws IOException {
        assertContents(store);
        assertEntries(store.range(null, null).entries());
        for (Map.Entry<String, byte[]> entry : expected.entrySet()) {
            byte[] key = bytes(entry.getKey());
            assertEquals(true, store.read(key, (view, version) -> view.equals(ByteBuffer.wrap(entry.getValue()))));
            try (BlobReader reader = store.openReader(key)) {
                assertArrayEquals(
                        entry.getValue(), Channels.newInputStream(reader).readAllBytes());
            }
        }
    }

    @Test
    void writerReadOnlyStoreAndRestoredCheckpointReturnTheValues() throws IOException {
        try (Stave store = openFilled();
                ReadOnlyStave reader = Stave.openReadOnly(directory.resolve("store"))) {
            assertTrue(store.merge().bytesReclaimed() > 150_000);
            assertAllReads(store);
            reader.refresh();
            assertAllReads(reader);
            assertEquals(0, reader.stats().space().deadBytes());
            store.checkpoint(directory.resolve("checkpoint"));
        }
        Stave.restore(directory.resolve("checkpoint"), directory.resolve("restored"));
        try (Stave store = Stave.open(directory.resolve("restored"), NONE)) {
            assertAllReads(store);
            assertTrue(store.merge().bytesReclaimed() < -150_000);
            assertAllReads(store);
        }
    }

    @Test
    void snapshotsSurviveCompressionAndTheDeletionOfTheirDictionary() {
        try (Stave store = openFilled();
                Snapshot before = store.snapshot()) {
            store.merge();
            try (Snapshot after = store.snapshot()) {
                for (int i = 0; i < 200; i++) {
                    store.put(bytes("key" + i), document(2, i));
                }
                store.merge();
                for (Snapshot snapshot : List.of(before, after)) {
                    assertEntries(snapshot.entriesInDiskOrder());
                    assertEntries(snapshot.range(null, null).entries());
                    expected.forEach((key, value) -> assertArrayEquals(value, snapshot.get(bytes(key))));
                }
            }
        }
    }

    @Test
    void changesCarryTheValues() {
        try (Stave store = openFilled()) {
            store.merge();
            try (Changes.Cursor changes = store.changes(new byte[0]).after(0)) {
                for (int i = 0; i < expected.size(); i++) {
                    Change change = changes.next(Duration.ofMinutes(1));
                    assertNotNull(change);
                    assertArrayEquals(expected.get(new String(change.key(), UTF_8)), change.value());
                }
            }
        }
    }

    @Test
    void versionAndExpiryAreKeptAndTheLongestValueFits() {
        Instant expiry = Instant.ofEpochSecond(1L << 33);
        byte[] value = new byte[1 << 20];
        try (Stave store = Stave.open(directory, ZSTD)) {
            long version =
                    store.put(bytes("key"), value, WriteOptions.defaults().expiry(expiry));
            store.merge();
            assertTrue(store.stats().space().liveBytes() < 10_000);
            assertEquals(new Entry(bytes("key"), value, version, expiry), store.getEntry(bytes("key")));
            assertTrue(store.compareAndSet(bytes("key"), version, new byte[1]) > version);
        }
    }

    @Test
    void valueAboveOneMebibyteStaysUncompressed() {
        byte[] value = new byte[(1 << 20) + 1];
        try (Stave store = Stave.open(directory, ZSTD)) {
            store.put(bytes("key"), value);
            store.merge();
            assertTrue(store.stats().space().liveBytes() > value.length);
            assertArrayEquals(value, store.get(bytes("key")));
            assertTrue(store.planMerge().isEmpty());
        }
    }

    /** Uses more readers than pooled contexts, while dictionaries are replaced and garbage collected. */
    @Tag("long")
    @Test
    void readersAreSafeWhileDictionariesAreReplaced() throws Exception {
        AtomicBoolean done = new AtomicBoolean();
        try (Stave store = openFilled()) {
            List<Background<Boolean>> readers = new ArrayList<>();
            try {
                for (int i = 0; i < 2 * Runtime.getRuntime().availableProcessors() + 2; i++) {
                    readers.add(Background.start(() -> {
                        do {
                            expected.forEach((key, value) -> assertArrayEquals(value, store.get(bytes(key))));
                        } while (!done.get());
                    }));
                }
                for (int family = 2; family < 6; family++) {
                    for (int i = 0; i < 300; i++) {
                        store.put(bytes("other" + i), document(family, i));
                    }
                    store.merge();
                    System.gc();
                }
            } finally {
                done.set(true);
            }
            for (Background<Boolean> reader : readers) {
                assertTrue(reader.join());
            }
        }
    }
}
