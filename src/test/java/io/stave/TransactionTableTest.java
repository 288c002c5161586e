package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.TestClock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The view that {@link Transaction#on} returns. The table starts with a = 1, ab = 2 and b = 3. */
class TransactionTableTest {

    private static final Instant LATER = Instant.ofEpochMilli(2000);
    private static final WriteOptions SECOND = WriteOptions.defaults().timeToLive(Duration.ofSeconds(1));

    private record Seat(String show, int row) {}

    private final Options options =
            Options.defaults().clock(new TestClock(1000)).durability(Durability.OS);
    private final Stave store = Engine.open(new SimulatedDirectory(), options, THREADED);
    private final TypedStave<String, Long> table = store.space("t").typed(Codec.STRING, Codec.LONG);
    private final TypedStave<String, Long> neighbor = store.space("u").typed(Codec.STRING, Codec.LONG);

    @BeforeEach
    void fill() {
        table.asMap().putAll(Map.of("a", 1L, "ab", 2L, "b", 3L));
        neighbor.put("a", 1L);
    }

    @AfterEach
    void close() {
        assertEquals(Map.of("a", 1L), neighbor.asMap());
        store.close();
    }

    @Test
    void writesAreVisibleInTheTableAndCommitTogether() {
        store.runInTransaction(tx -> {
            TransactionTable<String, Long> view = tx.on(table);
            view.put("c", 4L, SECOND);
            assertFalse(view.putIfAbsent("c", 9L));
            assertTrue(view.putIfAbsent("d", 5L));
            assertEquals(8L, view.update("c", value -> 2 * value));
            assertEquals(9, view.increment("c", 1));
            assertNull(view.update("ab", value -> null));
            view.delete("b");
            assertTrue(view.setExpiry("a", LATER));
            assertFalse(view.setExpiry("b", LATER));
            assertEquals(List.of(1L, 9L, 5L), view.getAll(List.of("a", "c", "d")));
            assertEquals(3, view.range(null, null).count());
            assertEquals(Set.of("a", "ab", "b"), table.asMap().keySet());
        });
        assertEquals(Map.of("a", 1L, "c", 9L, "d", 5L), table.asMap());
        assertEquals(LATER, table.getEntry("a").expiry());
        assertEquals(LATER, table.getEntry("c").expiry());
    }

    @Test
    void keySpaceIsATableOfBytesAndCounters() {
        KeySpace space = store.space("raw");
        store.runInTransaction(tx -> {
            tx.on(space).put(new byte[0], new byte[] {1});
            tx.on(space).increment(new byte[] {2}, 7, SECOND);
            assertThrows(
                    UnsupportedOperationException.class,
                    () -> tx.on(space.typed(Codec.STRING, Codec.STRING)).increment("x", 1));
        });
        assertArrayEquals(new byte[] {1}, space.get(new byte[0]));
        assertEquals(7, space.increment(new byte[] {2}, 0));
        assertEquals(LATER, space.getEntry(new byte[] {2}).expiry());
    }

    @Test
    void rangeDeletesIncludeOwnPutsAndStayInTheirTable() {
        store.runInTransaction(tx -> {
            TransactionTable<String, Long> view = tx.on(table);
            view.put("ac", 4L);
            assertEquals(3, view.deletePrefix("a"));
            view.put("aa", 5L);
            assertEquals(1, view.deleteRange("b", null));
        });
        assertEquals(Map.of("aa", 5L), table.asMap());
        store.runInTransaction(tx -> tx.on(table).deleteRange(null, null));
        assertEquals(Map.of(), table.asMap());
    }

    @Test
    void prefixOfATupleIsAWholeComponent() {
        TypedStave<Seat, Long> seats = store.space("seats")
                .typed(Codec.tuple(Seat::new, Seat::show, Codec.STRING, Seat::row, Codec.INTEGER), Codec.LONG);
        List.of(new Seat("a", 1), new Seat("a", 2), new Seat("ab", 1), new Seat("ab", 2))
                .forEach(seat -> seats.put(seat, 0L));
        store.runInTransaction(tx -> {
            assertEquals(2, tx.on(seats).deletePrefix("a", Codec.STRING));
            assertEquals(1, tx.on(seats).deletePrefix("ab", Codec.STRING, 1, Codec.INTEGER));
        });
        assertEquals(Set.of(new Seat("ab", 2)), seats.asMap().keySet());
    }

    @Test
    void rangeDeleteIsUndoneIfTheFunctionThrows() {
        assertThrows(
                ArithmeticException.class,
                () -> store.runInTransaction(tx -> {
                    tx.on(table).deleteRange(null, null);
                    throw new ArithmeticException();
                }));
        assertEquals(3, table.size());
    }

    @Test
    void rangeDeleteCoversAKeyThatIsPutBeforeTheCommit() {
        AtomicInteger attempts = new AtomicInteger();
        long deleted = store.transaction(tx -> {
            long count = tx.on(table).deletePrefix("a");
            if (attempts.incrementAndGet() == 1) {
                CompletableFuture.runAsync(() -> table.put("az", 0L)).join();
            }
            return count;
        });
        assertEquals(3, deleted);
        assertEquals(Map.of("b", 3L), table.asMap());
    }

    @Test
    void rangeDeleteOverTheLimitDeletesNothingEvenIfTheFunctionContinues() {
        byte[] filler = new byte[Stave.MAX_BATCH_BYTES / 4 - 35];
        store.runInTransaction(tx -> {
            for (byte i = 1; i <= 4; i++) {
                tx.put(new byte[] {i}, filler); // leaves room for two of the three deletes
            }
            String message = assertThrows(
                            IllegalArgumentException.class, () -> tx.on(table).deleteRange(null, null))
                    .getMessage();
            assertTrue(message.contains("after 2 keys"), message);
            for (byte i = 1; i <= 4; i++) {
                tx.delete(new byte[] {i});
            }
        });
        assertEquals(3, table.size());
    }

    @Test
    void tableBelongsToItsStoreAndItsFunction() {
        try (Stave other = Engine.open(new SimulatedDirectory(), options, INLINE)) {
            assertThrows(IllegalArgumentException.class, () -> other.transaction(tx -> tx.on(table)));
        }
        TransactionTable<String, Long> leaked = store.transaction(tx -> tx.on(table));
        assertThrows(IllegalStateException.class, () -> leaked.put("a", 0L));
        assertThrows(IllegalStateException.class, leaked::drop);
    }

    @Test
    void expiryInThePastTakesEffectAtOnce() {
        table.put("a", 5L);
        store.runInTransaction(tx -> {
            assertTrue(tx.on(table).setExpiry("a", Instant.EPOCH));
            assertFalse(tx.on(table).contains("a"));
            tx.on(table).increment("a", 1);
        });
        assertEquals(1L, table.get("a"));
    }
}
