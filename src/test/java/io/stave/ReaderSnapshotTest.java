package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Snapshots of read-only stores, and the tokens of all snapshots. */
class ReaderSnapshotTest {

    private static final int KEYS = 2000;
    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).segmentLength(16 << 10).mergePolicy(MergePolicy.manual());

    @TempDir
    Path root;

    private Path directory() {
        return root.resolve("store");
    }

    private void write(Consumer<Stave> writes) {
        try (Stave store = Stave.open(directory(), OPTIONS)) {
            writes.accept(store);
        }
    }

    private static void putAll(Stave store, long value) {
        Batch batch = new Batch();
        for (long key = 0; key < KEYS; key++) {
            batch.put(table(store), key, value);
        }
        store.apply(batch);
    }

    private static TypedStave<Long, Long> table(Stave store) {
        return store.typed(Codec.LONG, Codec.LONG);
    }

    /** Compares the scans in both orders with the gets. */
    private static Map<Long, Long> content(Snapshot snapshot) {
        TypedReader<Long, Long> table = snapshot.typed(Codec.LONG, Codec.LONG);
        Map<Long, Long> content = new TreeMap<>();
        table.range(null, null).first(2 * KEYS).forEach(entry -> content.put(entry.key(), entry.value()));
        for (long key = -1; key <= KEYS; key++) {
            assertEquals(content.get(key), table.get(key));
        }
        Map<Long, Long> inDiskOrder = new TreeMap<>();
        try (Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder()) {
            entries.forEach(entry -> inDiskOrder.put(Codec.LONG.decode(entry.key()), Codec.LONG.decode(entry.value())));
        }
        assertEquals(content, inDiskOrder);
        assertEquals(content.size(), table.size());
        return content;
    }

    /** With the low limit, the refresh builds a second keydir. */
    @ParameterizedTest
    @ValueSource(longs = {64 << 10, 64 << 20})
    void snapshotOutlastsRefreshesAndMerges(long snapshotBytes) {
        write(store -> putAll(store, 1));
        try (ReadOnlyStave reader = Stave.openReadOnly(directory(), OPTIONS.snapshotBytes(snapshotBytes));
                Snapshot first = reader.snapshot()) {
            Map<Long, Long> before = content(first);
            write(store -> {
                putAll(store, 2);
                table(store).put(-1L, 2L);
                table(store).delete(7L);
                table(store).dropRange(100L, 200L);
                store.merge();
            });
            assertTrue(reader.refresh());
            try (Snapshot second = reader.snapshot()) {
                write(store -> putAll(store, 3));
                assertTrue(reader.refresh());

                assertEquals(before, content(first));
                assertEquals(KEYS - 100, content(second).size());
                assertEquals(Set.of(2L), Set.copyOf(content(second).values()));
                assertEquals(3, reader.typed(Codec.LONG, Codec.LONG).get(7L));
                assertTrue(first.pinnedBytes() > 0);
                assertTrue(first.undoBytes() + second.undoBytes() <= snapshotBytes);
                assertEquals(snapshotBytes > 1 << 20, first.undoBytes() > 0);
            }
        }
    }

    @Test
    void everySnapshotShowsOneBatchWhileAnotherThreadRefreshes() {
        write(store -> putAll(store, 0));
        try (ReadOnlyStave reader = Stave.openReadOnly(directory())) {
            CompletableFuture<Void> refreshes = CompletableFuture.runAsync(() -> {
                for (long round = 1; round <= 20; round++) {
                    long value = round;
                    write(store -> {
                        putAll(store, value);
                        store.merge();
                    });
                    reader.refresh();
                }
            });
            try {
                do {
                    try (Snapshot snapshot = reader.snapshot()) {
                        Map<Long, Long> content = content(snapshot);
                        assertEquals(KEYS, content.size());
                        assertEquals(1, Set.copyOf(content.values()).size());
                    }
                } while (!refreshes.isDone());
            } finally {
                refreshes.join();
            }
        }
    }

    @Test
    void closingTheSnapshotOrTheStoreEndsItsReads() {
        write(store -> putAll(store, 1));
        byte[] key = Codec.LONG.encode(1L);
        Snapshot outlasting;
        try (ReadOnlyStave reader = Stave.openReadOnly(directory())) {
            outlasting = reader.snapshot();
            Snapshot closed = reader.snapshot();
            Range.Cursor<byte[]> keys = closed.range(null, null).keys();
            closed.close();
            closed.close();
            assertThrows(SnapshotClosedException.class, () -> closed.get(key));
            assertThrows(SnapshotClosedException.class, keys::hasNext);
            assertArrayEquals(key, outlasting.get(key));
        }
        assertThrows(StoreClosedException.class, () -> outlasting.get(key));
        outlasting.close();
    }

    @Test
    void tokenResumesAfterTheSnapshotAndDetectsARollback() throws IOException {
        byte[] all = {};
        write(store -> putAll(store, 1));
        Path older = Files.createDirectory(root.resolve("older"));
        try (Stream<Path> files = Files.list(directory())) {
            for (Path file : files.toList()) {
                Files.copy(file, older.resolve(file.getFileName()));
            }
        }
        List<String> tokens;
        try (Stave store = Stave.open(directory())) {
            table(store).put(1L, 2L);
            try (Snapshot snapshot = store.snapshot()) {
                tokens = List.of(snapshot.token());
            }
        }
        try (ReadOnlyStave reader = Stave.openReadOnly(directory());
                Snapshot snapshot = reader.snapshot()) {
            tokens = List.of(tokens.get(0), snapshot.token());
        }
        try (Stave store = Stave.open(directory());
                Stave rolledBack = Stave.open(older)) {
            long deleted = table(store).delete(5L);
            store.merge();
            putAll(rolledBack, 9);
            for (String token : tokens) {
                try (Changes.Cursor changes = store.changes(all).resume(token)) {
                    assertEquals(deleted, changes.next(Duration.ZERO).version());
                    assertNull(changes.next(Duration.ZERO));
                }
                assertThrows(
                        ChangesLostException.class,
                        () -> rolledBack.changes(all).resume(token));
            }
        }
    }
}
