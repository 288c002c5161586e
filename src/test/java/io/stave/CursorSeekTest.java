package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The table has the keys 0, 10, …, 990, and other key spaces on both sides. */
class CursorSeekTest {

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store =
            Engine.open(new SimulatedProcess(disk), Options.defaults().segmentLength(4096), INLINE);
    private final TypedStave<Integer, Integer> table = store.space("b").typed(Codec.INTEGER, Codec.INTEGER);

    @BeforeEach
    void fill() {
        store.space("a").put(new byte[1], new byte[1]);
        IntStream.range(0, 100).forEach(i -> table.put(10 * i, i));
        store.space("c").put(new byte[1], new byte[1]);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private void assertSeeksLikeStartAt(ReadView view) {
        Random random = new Random(1);
        TypedRange<Integer, Integer> part = table.in(view).range(100, 900);
        for (TypedRange<Integer, Integer> range :
                List.of(part, part.descending(), table.in(view).range(null, null))) {
            try (Range.Cursor<TypedEntry<Integer, Integer>> cursor = range.entries()) {
                for (int i = 0; i < 200; i++) {
                    int key = 5 * random.nextInt(-10, 210);
                    int limit = random.nextInt(20);
                    range.seek(cursor, key);
                    List<TypedEntry<Integer, Integer>> found = new ArrayList<>();
                    while (cursor.hasNext() && found.size() < limit) {
                        found.add(cursor.next());
                    }
                    assertEquals(range.startAt(key).first(limit), found);
                }
            }
        }
    }

    @Test
    void everyViewSeeksLikeStartAt() {
        assertSeeksLikeStartAt(store);
        try (Snapshot snapshot = store.snapshot();
                ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), Options.defaults(), INLINE)) {
            table.deleteRange(200, 300);
            assertSeeksLikeStartAt(snapshot);
            assertSeeksLikeStartAt(reader);
        }
        store.runInTransaction(tx -> {
            tx.on(table).put(505, 0);
            tx.on(table).deleteRange(400, 500);
            assertSeeksLikeStartAt(tx);
        });
    }

    @Test
    void seekDiscardsWhatWasReadAhead() {
        TypedRange<Integer, Integer> range = table.range(0, 50);
        IntStream.range(0, 200).forEach(i -> range.first(5));
        try (Range.Cursor<TypedEntry<Integer, Integer>> cursor = range.entries()) {
            cursor.next();
            table.put(10, -1);
            range.seek(cursor, 10);
            assertEquals(-1, cursor.next().value());
        }
    }

    @ParameterizedTest
    @CsvSource({"0, true", "250, false", "497, true", "600, false"})
    void onlyWhatWasReadConflicts(int written, boolean conflicts) {
        int[] attempts = {0};
        store.runInTransaction(tx -> {
            TypedRange<Integer, Integer> range = tx.on(table).range(null, null);
            Range.Cursor<Integer> cursor = range.keys();
            cursor.next();
            range.seek(cursor, 495);
            tx.on(table).put(2000, cursor.next());
            if (attempts[0]++ == 0) {
                table.put(written, 0);
            }
        });
        assertEquals(conflicts ? 2 : 1, attempts[0]);
    }

    @Test
    void closedCursorDoesNotSeek() {
        Range.Cursor<byte[]> cursor = store.range(null, null).keys();
        cursor.close();
        assertThrows(IllegalStateException.class, () -> cursor.seek(new byte[1]));
    }
}
