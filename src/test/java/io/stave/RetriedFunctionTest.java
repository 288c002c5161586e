package io.stave;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Retries of a transaction or update neither repeat a direct write nor delay work on other keys. */
class RetriedFunctionTest {

    private static final byte[] KEY = {1};
    private static final byte[] RESULT = {2};
    private static final byte[] VALUE = Codec.LONG.encode(7L);
    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).blobThreshold(1000).blobChunkLength(512);

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store = Engine.open(disk, OPTIONS, THREADED);
    private final Stave other = Engine.open(new SimulatedDirectory(), OPTIONS, THREADED);
    private int attempts;

    @AfterEach
    void close() {
        store.close();
        other.close();
    }

    /** Runs a transaction that reads KEY, runs the action and writes RESULT. */
    private void transaction(Runnable action) {
        store.transaction(tx -> {
            attempts++;
            tx.get(KEY);
            action.run();
            tx.put(RESULT, VALUE);
            return null;
        });
    }

    private void competingPut() {
        CompletableFuture.runAsync(() -> store.put(KEY, VALUE)).join();
    }

    static Stream<Named<Consumer<Stave>>> directWrites() {
        return Stream.of(
                Named.of("put", store -> store.put(KEY, VALUE)),
                Named.of("slice", store -> store.put(ByteBuffer.wrap(new byte[] {0, 1}, 1, 1), ByteBuffer.wrap(VALUE))),
                Named.of("blob", store -> store.put(KEY, new byte[2000])),
                Named.of("putAsync", store -> store.putAsync(KEY, VALUE)),
                Named.of(
                        "compareAndSet",
                        store -> store.compareAndSet(KEY, store.getEntry(KEY).version(), VALUE)),
                Named.of("setExpiry", store -> store.setExpiry(KEY, null)),
                Named.of("increment", store -> store.increment(KEY, 1)),
                Named.of("batch", store -> store.apply(new Batch().put(KEY, VALUE))),
                Named.of("large batch", store -> store.apply(new Batch().put(KEY, new byte[300_000]))),
                Named.of("applyAsync", store -> store.applyAsync(new Batch().put(KEY, VALUE))));
    }

    @Test
    void directWriteToAnotherKeyInEachAttemptIsRefused() {
        String message = assertThrows(
                        IllegalStateException.class,
                        () -> store.transaction(tx -> {
                            byte[] id = {(byte) ++attempts};
                            tx.get(id);
                            store.put(id, VALUE);
                            tx.put(RESULT, VALUE);
                            return null;
                        }))
                .getMessage();
        assertTrue(message.contains("8 such writes were applied"), message);
    }

    @ParameterizedTest
    @MethodSource("directWrites")
    void repeatedDirectWriteInATransactionIsRefused(Consumer<Stave> write) throws IOException {
        assertAppliedOnce(() -> transaction(() -> write.accept(store)));
        assertNull(store.get(RESULT));
        assertTrue(disk.list().stream().filter(name -> name.endsWith(".blob")).count() <= 1, "leaked a blob");
        write.accept(store);
    }

    @ParameterizedTest
    @MethodSource("directWrites")
    void repeatedDirectWriteInAnUpdateIsRefused(Consumer<Stave> write) {
        assertAppliedOnce(() -> store.update(KEY, value -> {
            write.accept(store);
            return VALUE;
        }));
    }

    private void assertAppliedOnce(Runnable call) {
        long before = store.put(KEY, VALUE);
        String message = assertThrows(IllegalStateException.class, call::run).getMessage();
        assertTrue(message.contains("One such write was applied"), message);
        store.sync();
        assertEquals(before + 1, store.getEntry(KEY).version());
    }

    @Test
    void refusalThroughATypedViewCountsTheAppliedWrites() {
        TypedStave<String, Long> accounts = store.space("accounts").typed(Codec.STRING, Codec.LONG);
        String message = assertThrows(
                        IllegalStateException.class,
                        () -> store.transaction(tx -> {
                            accounts.put("payer", tx.on(accounts).getOrDefault("payer", 100L) - 30);
                            return accounts.put("payee", tx.on(accounts).getOrDefault("payee", 0L) + 30);
                        }))
                .getMessage();
        assertTrue(message.contains("2 such writes were applied") && message.contains("Transaction.put"), message);
        assertEquals(Map.of("payer", 70L, "payee", 30L), accounts.asMap());
    }

    @Test
    void repeatedDirectDeleteOfARecreatedKeyIsRefused() {
        store.put(KEY, VALUE);
        assertThrows(
                IllegalStateException.class,
                () -> transaction(() -> {
                    store.delete(KEY);
                    competingPut();
                }));
        assertEquals(2, attempts);
        assertTrue(store.contains(KEY));
    }

    @Test
    void directWriteThatChangesNothingOnTheRetryIsAllowed() {
        transaction(() -> store.putIfAbsent(KEY, VALUE));
        transaction(() -> store.delete(KEY));
        store.put(KEY, VALUE);
        transaction(() -> store.apply(new Batch().delete(KEY)));
        assertEquals(3 * 2, attempts);
    }

    @Test
    void directWritesThatInvalidatedNoAttemptAreAllowed() {
        transaction(() -> {
            store.increment(new byte[] {3}, 1);
            other.put(KEY, VALUE);
            if (attempts == 1) {
                store.put(KEY, VALUE);
                store.delete(KEY); // absent again, as it was read
                competingPut();
            } else if (attempts == 2) {
                store.putIfAbsent(KEY, VALUE);
                competingPut();
            } else if (attempts == 3) {
                store.put(KEY, VALUE);
            }
        });
        assertEquals(4, attempts);
    }

    @Test
    void retriedTransactionDoesNotDelayOtherKeysOrStores() {
        store.transaction(tx -> {
            for (long key = 0; key < 5000; key++) {
                tx.get(Codec.LONG.encode(key));
            }
            tx.get(KEY);
            if (++attempts == 1) {
                competingPut();
            } else {
                assertDoesNotQueue(() -> putInTransaction(other, KEY));
                assertDoesNotQueue(() -> putInTransaction(store, RESULT));
            }
            return null;
        });
        assertEquals(2, attempts);
    }

    @Test
    void retriedUpdateDoesNotDelayOtherKeys() {
        store.update(KEY, value -> {
            if (++attempts == 1) {
                competingPut();
            } else {
                assertDoesNotQueue(() -> {
                    for (long key = 0; key < 256; key++) {
                        store.increment(Codec.LONG.encode(key), 1);
                    }
                });
            }
            return VALUE;
        });
        assertEquals(2, attempts);
    }

    private static void putInTransaction(Stave store, byte[] key) {
        store.transaction(tx -> {
            tx.put(key, VALUE);
            return null;
        });
    }

    /** The wait for a key lock is the only one with a timeout that these writes can reach. */
    private static void assertDoesNotQueue(Runnable action) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        Thread thread = Background.start(() -> {
                    action.run();
                    done.complete(null);
                })
                .thread();
        Background.await(() -> {
            assertFalse(thread.getState() == Thread.State.TIMED_WAITING, "queued for a lock");
            return !thread.isAlive();
        });
        assertTrue(done.isDone(), "the action failed");
    }
}
