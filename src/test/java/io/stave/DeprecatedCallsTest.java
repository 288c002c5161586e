package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Released programs use these. Anywhere else, the linter rejects them. */
@SuppressWarnings("deprecation")
class DeprecatedCallsTest {

    private static final byte[] KEY = {1};

    @TempDir
    Path path;

    private Stave store;
    private KeySpace space;
    private TypedStave<String, Long> table;

    @BeforeEach
    void open() {
        store = Stave.open(path.resolve("store"));
        space = store.space("space");
        table = store.space("table").typed(Codec.STRING, Codec.LONG);
        space.increment(KEY, 1);
        table.put("a", 1L);
    }

    @AfterEach
    void close() {
        store.close();
    }

    @Test
    void transactionTakesAKeySpace() {
        store.runInTransaction(tx -> {
            assertEquals(3, tx.increment(space, KEY, 2));
            tx.delete(space, KEY);
            assertNull(tx.get(space, KEY));
            tx.put(space, KEY, KEY);
            assertArrayEquals(KEY, tx.getEntry(space, KEY).value());
            tx.drop(space);
        });
        assertEquals(List.of("table"), store.spaces());
    }

    @Test
    void transactionTakesATable() {
        store.runInTransaction(tx -> {
            assertEquals(3, tx.increment(table, "a", 2));
            tx.put(table, "b", tx.get(table, "a"));
            tx.delete(table, "a");
            assertEquals(7, tx.getOrDefault(table, "a", 7L));
            assertEquals(3, tx.getEntry(table, "b").value());
        });
        assertEquals(Map.of("b", 3L), table.asMap());
    }

    @Test
    void clearEmptiesOneSpace() {
        space.clear();
        assertEquals(List.of("table"), store.spaces());
        space.put(KEY, KEY);
        table.clear();
        assertEquals(List.of("space"), store.spaces());
        store.runInTransaction(tx -> tx.on(space).clear());
        assertEquals(List.of(), store.spaces());
    }

    @Test
    void snapshotScansAllOrAPrefix() {
        try (Snapshot snapshot = store.snapshot()) {
            assertEquals(2, snapshot.keys().stream().count());
            assertEquals(2, snapshot.entries().stream().count());
            assertEquals(1, snapshot.keys(space.key(KEY)).stream().count());
            assertEquals(1, snapshot.entries(space.key(KEY)).stream().count());
        }
    }

    @Test
    void checkpointCopyLinksNothing() {
        CheckpointReport report = store.checkpointCopy(path.resolve("copy"));
        assertEquals(0, report.linked());
        assertEquals(1, report.copied());
    }

    @Test
    void transactionIncrementsWithAnyCodec() {
        Codec<Long> decimal = Codec.mapped(Long::valueOf, String::valueOf, Codec.STRING);
        TypedStave<String, Long> texts = store.space("texts").typed(Codec.STRING, decimal);
        store.runInTransaction(tx -> tx.increment(texts, "b", 7));
        assertEquals(7L, texts.get("b"));
    }
}
