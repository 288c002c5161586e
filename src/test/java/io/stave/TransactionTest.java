package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Allocations;
import io.stave.engine.support.Background;
import io.stave.engine.support.TestClock;
import io.stave.engine.transaction.Turns;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Conflicts are produced by writing to the store directly from inside the function. */
class TransactionTest {

    private static final long NOW = 1_000_000;
    private static final byte[] KEY = {1};
    private static final WriteOptions SECOND = WriteOptions.defaults().timeToLive(Duration.ofSeconds(1));

    private final TestClock clock = new TestClock(NOW);
    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Options options = Options.defaults()
            .clock(clock)
            .durability(Durability.OS)
            .blobThreshold(1000)
            .blobChunkLength(512);
    private final Stave store = Engine.open(disk, options, THREADED);
    private final KeySpace space = store.space("raw");
    private final TypedStave<String, Long> numbers = store.space("numbers").typed(Codec.STRING, Codec.LONG);
    private final AtomicInteger attempts = new AtomicInteger();

    @AfterEach
    void close() {
        store.close();
    }

    private void run(Consumer<Transaction> body) {
        store.runInTransaction(tx -> {
            attempts.incrementAndGet();
            body.accept(tx);
        });
    }

    private void inFirstAttempt(Runnable action) {
        if (attempts.get() == 1) {
            action.run();
        }
    }

    /** Reads two keys whose sum is always 10, but sees 11 on the first attempt. */
    private long tornSum(Transaction tx) {
        long a = tx.on(numbers).getOrDefault("a", 10L);
        inFirstAttempt(() -> numbers.asMap().putAll(Map.of("a", 9L, "b", 1L)));
        return a + tx.on(numbers).getOrDefault("b", 0L);
    }

    @Test
    void transactionSeesItsOwnWritesAndOthersOnlyAfterCommit() {
        numbers.put("old", 1L);
        run(tx -> {
            tx.put(KEY, new byte[] {2});
            tx.on(space).put(KEY, new byte[] {3});
            tx.on(numbers).put("new", 4L);
            tx.on(numbers).delete("old");
            assertArrayEquals(new byte[] {2}, tx.get(KEY));
            assertArrayEquals(new byte[] {3}, tx.get(space.key(KEY)));
            assertEquals(4L, tx.on(numbers).get("new"));
            assertNull(tx.on(numbers).get("old"));
            assertNull(store.get(KEY));
            assertEquals(Map.of("old", 1L), numbers.asMap());
        });
        assertArrayEquals(new byte[] {2}, store.get(KEY));
        assertArrayEquals(new byte[] {3}, space.get(KEY));
        assertEquals(Map.of("new", 4L), numbers.asMap());

        run(tx -> tx.on(space).delete(KEY));
        assertNull(space.get(KEY));
    }

    @Test
    void readsAreRepeatableAndAConflictRetriesTheTransaction() {
        numbers.put("a", 1L);
        run(tx -> {
            long seen = tx.on(numbers).get("a");
            inFirstAttempt(() -> numbers.put("a", 2L));
            assertEquals(seen, tx.on(numbers).get("a"));
            tx.on(numbers).put("saw " + seen, seen);
        });
        assertEquals(Map.of("a", 2L, "saw 2", 2L), numbers.asMap());
    }

    @Test
    void creatingAKeyThatWasReadAsAbsentIsAConflict() {
        run(tx -> {
            long seen = tx.on(numbers).getOrDefault("a", 0L);
            inFirstAttempt(() -> numbers.put("a", 5L));
            tx.on(numbers).put("copy", seen);
        });
        assertEquals(5L, numbers.get("copy"));
    }

    @Test
    void blindWritesAndCreateThenDeleteCauseNoConflict() {
        run(tx -> {
            assertNull(tx.on(numbers).get("a"));
            tx.on(numbers).put("blind", 1L);
            numbers.put("a", 5L);
            numbers.delete("a");
            numbers.put("blind", 2L);
        });
        assertEquals(1, attempts.get());
        assertEquals(Map.of("blind", 1L), numbers.asMap());
    }

    @Test
    void readOnlyTransactionNeverReturnsAnInconsistentResult() {
        long sum = store.transaction(tx -> {
            attempts.incrementAndGet();
            return tornSum(tx);
        });
        assertEquals(10, sum);
        assertEquals(2, attempts.get());
    }

    @Test
    void exceptionAfterInconsistentReadsIsRetried() {
        run(tx -> tx.on(numbers).put("quotient", 1 / (11 - tornSum(tx))));
        assertEquals(1L, numbers.get("quotient"));
        assertEquals(2, attempts.get());
    }

    @Test
    void assertionErrorAfterInconsistentReadsIsRetried() {
        run(tx -> assertEquals(10, tornSum(tx)));
        assertEquals(2, attempts.get());
    }

    @Test
    void exceptionAfterConsistentReadsPropagatesAndWritesNothing() {
        RuntimeException failure = new RuntimeException("insufficient funds");
        Consumer<Transaction> body = tx -> {
            tx.on(numbers)
                    .put(
                            "c",
                            tx.on(numbers).getOrDefault("a", 0L)
                                    + tx.on(numbers).getOrDefault("b", 0L));
            throw failure;
        };
        assertSame(failure, assertThrows(RuntimeException.class, () -> run(body)));
        assertEquals(1, attempts.get());
        assertEquals(Map.of(), numbers.asMap());
    }

    @Test
    void transactionThrowsConflictAfterMaxAttempts() {
        Consumer<Transaction> body = tx -> {
            tx.on(numbers).put("b", tx.on(numbers).getOrDefault("a", 0L));
            CompletableFuture.runAsync(() -> numbers.put("a", 1L)).join();
        };
        assertThrows(TransactionConflictException.class, () -> run(body));
        assertEquals(Transaction.MAX_ATTEMPTS, attempts.get());
        assertNull(numbers.get("b"));
    }

    @Test
    void expiryOfAKeyThatWasReadIsAConflict() {
        numbers.put("lease", 1L, SECOND);
        run(tx -> {
            tx.on(numbers).put("copy", tx.on(numbers).getOrDefault("lease", 0L));
            clock.advance(1000);
        });
        assertEquals(0L, numbers.get("copy"));
    }

    @Test
    void transactionalPutCanSetKeepOrRemoveTheExpiry() {
        WriteOptions keep =
                WriteOptions.defaults().timeToLive(Duration.ofSeconds(5)).keepExpiry(true);
        List.of("kept", "removed", "deleted").forEach(key -> numbers.put(key, 1L, SECOND));
        numbers.put("permanent", 1L);
        run(tx -> {
            tx.on(numbers).put("removed", 2L);
            tx.on(numbers).delete("deleted");
            tx.on(numbers).put("own", 2L, SECOND);
            List.of("kept", "permanent", "absent", "deleted", "own")
                    .forEach(key -> tx.on(numbers).put(key, 3L, keep));
        });
        assertEquals(Instant.ofEpochMilli(NOW + 1000), numbers.getEntry("kept").expiry());
        assertEquals(Instant.ofEpochMilli(NOW + 1000), numbers.getEntry("own").expiry());
        assertEquals(
                Instant.ofEpochMilli(NOW + 5000), numbers.getEntry("absent").expiry());
        assertEquals(
                Instant.ofEpochMilli(NOW + 5000), numbers.getEntry("deleted").expiry());
        assertNull(numbers.getEntry("permanent").expiry());
        assertNull(numbers.getEntry("removed").expiry());
    }

    @Test
    void entriesHaveVersionAndExpiryAndCountAsReads() {
        numbers.put("a", 1L, SECOND);
        space.put(KEY, KEY);
        run(tx -> {
            assertEquals(numbers.getEntry("a"), tx.on(numbers).getEntry("a"));
            assertEquals(space.getEntry(KEY), space.in(tx).getEntry(KEY));
            inFirstAttempt(() -> numbers.put("a", 2L));
            tx.put(KEY, KEY, SECOND);
            assertEquals(
                    new Entry(KEY, KEY, Transaction.UNCOMMITTED_VERSION, Instant.ofEpochMilli(NOW + 1000)),
                    tx.getEntry(KEY));
            tx.delete(KEY);
            assertNull(tx.getEntry(KEY));
        });
        assertEquals(2, attempts.get());
    }

    @Test
    void incrementReadsTheCounterAndKeepsItsExpiry() {
        run(tx -> {
            tx.on(numbers).increment("a", 1);
            inFirstAttempt(() -> numbers.put("a", 10L, SECOND));
            tx.on(numbers).increment("a", 1);
            assertEquals(-3, tx.on(space).increment(KEY, -3));
            assertEquals(Long.MAX_VALUE, tx.increment(KEY, Long.MAX_VALUE));
            assertThrows(ArithmeticException.class, () -> tx.increment(KEY, 1));
        });
        assertEquals(12L, numbers.get("a"));
        assertEquals(Instant.ofEpochMilli(NOW + 1000), numbers.getEntry("a").expiry());
        assertEquals(-2, space.increment(KEY, 1));
    }

    @Test
    void durabilityIsSetPerTransactionAndExpiryPerPut() {
        WriteOptions sync = WriteOptions.defaults().durability(Durability.SYNC);
        assertThrows(IllegalArgumentException.class, () -> run(tx -> tx.put(KEY, KEY, sync)));
        assertThrows(IllegalArgumentException.class, () -> store.transaction(tx -> tx.get(KEY), SECOND));

        store.runInTransaction(tx -> tx.put(KEY, KEY), sync);
        try (Stave recovered = Engine.open(disk.afterCrash(CrashState.syncedOnly()), options, INLINE)) {
            assertArrayEquals(KEY, recovered.get(KEY));
        }
    }

    @Test
    void transactionHandlesBlobsButRejectsValuesOverBatchLimit() {
        store.put(KEY, new byte[5000]);
        run(tx -> tx.put(KEY, new byte[tx.get(KEY).length + 1]));
        assertEquals(5001, store.get(KEY).length);

        run(tx -> {
            assertThrows(IllegalArgumentException.class, () -> tx.delete(new byte[0]));
            assertThrows(NullPointerException.class, () -> tx.on(numbers).put("a", null));
        });
        assertEquals(5001, store.get(KEY).length);
    }

    @Test
    void containsLoadsNoValueButIsValidated() {
        store.apply(new Batch().put(KEY, new byte[1 << 20]));
        run(tx -> tx.contains(KEY)); // loads classes
        long before = Allocations.ofThisThread();
        run(tx -> tx.on(space).put(KEY, new byte[tx.contains(KEY) ? 1 : 0]));
        long allocated = Allocations.ofThisThread() - before;
        assertTrue(allocated < 1 << 19, allocated + " bytes");

        attempts.set(0);
        run(tx -> {
            tx.on(numbers).put("present", tx.contains(KEY) ? 1L : 0L);
            inFirstAttempt(() -> store.delete(KEY));
        });
        assertEquals(0L, numbers.get("present"));
    }

    @Test
    void valueThatChangesAfterContainsIsAConflictEvenAsTheOnlyRead() {
        store.put(KEY, KEY);
        assertTrue(store.<Boolean>transaction(tx -> {
            attempts.incrementAndGet();
            boolean present = tx.contains(KEY);
            inFirstAttempt(() -> store.delete(KEY));
            return present == (tx.get(KEY) != null);
        }));
    }

    @Test
    void transactionOverTheSizeLimitWritesNothing() {
        byte[] value = new byte[Stave.MAX_VALUE_LENGTH];
        assertThrows(
                IllegalArgumentException.class,
                () -> run(tx -> {
                    for (byte i = 1; i <= 4; i++) {
                        tx.put(new byte[] {i}, value);
                    }
                }));
        assertFalse(store.contains(KEY));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void callThatCrossesTheSizeLimitThrowsAndTheAttemptCannotCommit(boolean reads) {
        byte[] value = new byte[Stave.MAX_VALUE_LENGTH - 100];
        AtomicBoolean caught = new AtomicBoolean();
        assertThrows(
                IllegalArgumentException.class,
                () -> run(tx -> {
                    for (byte i = 1; i <= 4; i++) {
                        tx.put(new byte[] {i}, value);
                    }
                    try {
                        if (reads) {
                            tx.get(new byte[1000]);
                        } else {
                            tx.put(new byte[1000], KEY);
                        }
                    } catch (IllegalArgumentException e) {
                        caught.set(true);
                    }
                }));
        assertTrue(caught.get());
        assertEquals(1, attempts.get());
        assertEquals(0, store.stats().keys());
    }

    @Test
    void interruptedAttemptIsNotRetriedEvenAfterAConflict() {
        RuntimeException cancelled = new IllegalStateException(new RuntimeException(new InterruptedException()));
        RuntimeException thrown = assertThrows(
                RuntimeException.class,
                () -> run(tx -> {
                    tx.on(numbers).put("sum", tornSum(tx));
                    if (attempts.get() == 1) {
                        throw cancelled;
                    }
                }));
        assertSame(cancelled, thrown);
        assertNull(numbers.get("sum"));
    }

    @Test
    void exceptionThatIsItsOwnCausePropagates() {
        RuntimeException outer = new RuntimeException();
        outer.initCause(new RuntimeException(outer));
        assertSame(
                outer,
                assertThrows(
                        RuntimeException.class,
                        () -> run(tx -> {
                            throw outer;
                        })));
    }

    @Test
    void statisticsCountCommitsAndConflicts() {
        run(tx -> tx.on(numbers).put("sum", tornSum(tx)));
        numbers.increment("sum", 1);
        assertThrows(ArithmeticException.class, () -> numbers.increment("sum", Long.MAX_VALUE));
        assertEquals(new Stats.Transactions(2, 1, 0, 0, 0, 0), store.stats().transactions());
    }

    @Test
    void transactionCopiesArraysOnPutAndGet() {
        store.put(KEY, new byte[] {7});
        run(tx -> {
            tx.get(KEY)[0] = 0;
            byte[] key = {2};
            byte[] value = tx.get(KEY);
            tx.put(key, value);
            tx.get(key)[0] = 0;
            key[0] = 3;
            value[0] = 0;
        });
        assertArrayEquals(new byte[] {7}, store.get(new byte[] {2}));
    }

    @Test
    void transactionRejectsUseAfterCommitOrFromAnotherThread() {
        Transaction leaked = store.transaction(tx -> {
            CompletableFuture.runAsync(() -> assertThrows(IllegalStateException.class, () -> tx.put(KEY, KEY)))
                    .join();
            return tx;
        });
        assertThrows(IllegalStateException.class, () -> leaked.get(KEY));
        assertThrows(IllegalStateException.class, () -> leaked.on(numbers).put("a", 1L));
        assertThrows(IllegalStateException.class, () -> leaked.on(space).delete(KEY));
        assertFalse(store.contains(KEY));
    }

    @Test
    void nestedTransactionIsRejectedAndThreadStaysUsable() {
        assertThrows(IllegalStateException.class, () -> run(outer -> run(inner -> inner.put(KEY, KEY))));
        assertFalse(store.contains(KEY));
        run(tx -> tx.put(KEY, KEY));
        assertTrue(store.contains(KEY));
    }

    @Test
    void transactionRejectsKeySpaceOfAnotherStore() {
        try (Stave other = Engine.open(new SimulatedDirectory(), options, INLINE)) {
            TypedStave<String, Long> typed = other.typed(Codec.STRING, Codec.LONG);
            assertThrows(
                    IllegalArgumentException.class,
                    () -> run(tx -> tx.on(other.space("raw")).get(KEY)));
            assertThrows(
                    IllegalArgumentException.class, () -> run(tx -> tx.on(typed).put("a", 1L)));
            assertThrows(
                    IllegalArgumentException.class, () -> run(tx -> tx.on(typed).getEntry("a")));
        }
    }

    @Test
    void transactionOnClosedStoreThrows() {
        store.close();
        assertThrows(StoreClosedException.class, () -> run(tx -> {}));
        assertThrows(StoreClosedException.class, () -> run(tx -> tx.get(KEY)));
    }

    @Test
    void interruptedTransactionWaitsForARetryingOneAndKeepsItsFlag() throws Exception {
        CompletableFuture<Background<Boolean>> rival = new CompletableFuture<>();
        run(tx -> {
            tx.on(numbers).put("a", tx.on(numbers).getOrDefault("a", 0L) + 1);
            inFirstAttempt(() -> numbers.put("a", 10L));
            Turns.outlastUnqueuedRetries();
            if (attempts.get() == 2) {
                rival.complete(Background.run(this::doubleWhileInterrupted).awaitWaiting());
            }
        });
        assertEquals(2, attempts.get());
        assertTrue(rival.join().join());
        assertEquals(22L, numbers.get("a"));
    }

    private boolean doubleWhileInterrupted() {
        Thread.currentThread().interrupt();
        store.transaction(tx -> {
            tx.on(numbers).put("a", tx.on(numbers).get("a") * 2);
            return null;
        });
        return Thread.interrupted();
    }
}
