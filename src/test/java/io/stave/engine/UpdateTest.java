package io.stave.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobWriter;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.support.TestClock;
import io.stave.engine.transaction.Turns;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that read-modify-write operations lose no concurrent write, and keep the expiry when asked to. */
class UpdateTest {

    private static final byte[] KEY = {1};
    private static final byte[] VALUE = "value".getBytes(UTF_8);
    private static final byte[] LARGE = new byte[2000];
    private static final WriteOptions KEEP = WriteOptions.defaults().keepExpiry(true);
    private static final WriteOptions MINUTE = WriteOptions.defaults().timeToLive(Duration.ofMinutes(1));

    @TempDir
    Path directory;

    private final TestClock clock = new TestClock(1_700_000_000_000L);
    private Stave store;

    @BeforeEach
    void open() {
        store = Stave.open(
                directory,
                Options.defaults()
                        .durability(Durability.OS)
                        .blobThreshold(1000)
                        .blobChunkLength(512)
                        .clock(clock));
    }

    @AfterEach
    void close() {
        store.close();
    }

    /** Deletes and plain puts run concurrently, and the increments must observe them. */
    @Test
    void concurrentIncrementsLoseNoUpdate() throws Exception {
        int threads = 4;
        int keys = 3;
        AtomicLongArray model = new AtomicLongArray(keys);
        ExecutorService pool = Executors.newFixedThreadPool(threads);
        try {
            List<Future<?>> ends = new ArrayList<>();
            for (int thread = 0; thread < threads; thread++) {
                SplittableRandom random = new SplittableRandom(thread);
                ends.add(pool.submit(() -> {
                    for (int i = 0; i < 500; i++) {
                        int key = random.nextInt(keys);
                        byte[] stored = {(byte) key};
                        if (random.nextInt(10) == 0) {
                            // Remove the current value and subtract it from the model.
                            long[] taken = {0};
                            store.update(stored, value -> {
                                taken[0] = value == null ? 0 : Codec.LONG.decode(value);
                                return null;
                            });
                            model.addAndGet(key, -taken[0]);
                        } else {
                            int by = random.nextInt(100);
                            store.increment(stored, by);
                            model.addAndGet(key, by);
                        }
                    }
                }));
            }
            for (Future<?> end : ends) {
                end.get();
            }
        } finally {
            pool.shutdown();
        }
        for (int key = 0; key < keys; key++) {
            assertEquals(model.get(key), store.increment(new byte[] {(byte) key}, 0));
        }
    }

    @Test
    void updateRetriesAfterConcurrentWrite() {
        AtomicInteger calls = new AtomicInteger();
        byte[] result = store.update(KEY, value -> {
            if (calls.incrementAndGet() == 1) {
                assertNull(value);
                store.increment(KEY, 5);
                return Codec.LONG.encode(-1L);
            }
            return Codec.LONG.encode(Codec.LONG.decode(value) + 1);
        });
        assertEquals(2, calls.get());
        assertEquals(6, Codec.LONG.decode(result));
        assertArrayEquals(result, store.get(KEY));
    }

    @Test
    void functionThatWritesItsOwnKeyIsNotRetriedForever() {
        AtomicInteger calls = new AtomicInteger();
        assertThrows(
                IllegalStateException.class,
                () -> store.update(KEY, value -> {
                    assertTrue(calls.incrementAndGet() < 10_000);
                    store.put(KEY, VALUE);
                    return LARGE;
                }));
        assertArrayEquals(VALUE, store.get(KEY));
        assertArrayEquals(LARGE, store.update(KEY, value -> LARGE));
    }

    @Test
    void updateThatOtherThreadsAlwaysOvertakeSaysSo() {
        WriteOptions unsynced = WriteOptions.defaults().durability(Durability.OS);
        ExecutorService rival = Executors.newSingleThreadExecutor();
        try {
            String message = assertThrows(
                            IllegalStateException.class,
                            () -> store.update(KEY, value -> {
                                CompletableFuture.runAsync(() -> store.put(KEY, VALUE, unsynced), rival)
                                        .join();
                                return LARGE;
                            }))
                    .getMessage();
            assertTrue(message.startsWith("Update not applied: another thread wrote the key"), message);
        } finally {
            rival.shutdown();
        }
    }

    /** While an update retries after a conflict, a new one waits for it instead of conflicting again. */
    @Test
    void newUpdateWaitsForOneThatIsRetryingAfterAConflict() throws Exception {
        AtomicInteger calls = new AtomicInteger();
        CountDownLatch again = new CountDownLatch(1);
        CountDownLatch go = new CountDownLatch(1);
        Thread first = new Thread(() -> store.update(KEY, value -> {
            if (calls.incrementAndGet() == 1) {
                store.put(KEY, Codec.LONG.encode(10L));
                Turns.outlastUnqueuedRetries();
                return Codec.LONG.encode(0L);
            }
            again.countDown();
            awaitUninterrupted(go);
            return Codec.LONG.encode(Codec.LONG.decode(value) + 1);
        }));
        Thread second = new Thread(() -> store.increment(KEY, 1));
        first.start();
        again.await();
        second.start();
        while (second.getState() != Thread.State.TIMED_WAITING && second.isAlive()) {
            Thread.onSpinWait();
        }
        go.countDown();
        first.join();
        second.join();
        assertEquals(2, calls.get());
        assertEquals(12, store.increment(KEY, 0));
    }

    private static void awaitUninterrupted(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void updateCompletesOnAnInterruptedThread() {
        Thread.currentThread().interrupt();
        AtomicInteger calls = new AtomicInteger();
        store.update(KEY, value -> {
            if (calls.incrementAndGet() == 1) {
                store.put(KEY, VALUE);
            }
            return VALUE;
        });
        assertTrue(Thread.interrupted());
        assertEquals(2, calls.get());
    }

    @Test
    void failedUpdateChangesNothing() {
        assertThrows(
                IllegalStateException.class,
                () -> store.update(KEY, value -> {
                    throw new IllegalStateException();
                }));
        assertNull(store.get(KEY));
        assertNull(store.update(KEY, value -> null));

        store.increment(KEY, Long.MAX_VALUE);
        assertThrows(ArithmeticException.class, () -> store.increment(KEY, 1));
        assertEquals(Long.MAX_VALUE, store.increment(KEY, 0));

        store.put(KEY, VALUE);
        assertThrows(IllegalArgumentException.class, () -> store.increment(KEY, 1));
        assertArrayEquals(VALUE, store.get(KEY));
    }

    @Test
    void synchronousWritesWithKeepExpiryPreserveTheTtl() throws IOException {
        store.put(KEY, VALUE, MINUTE);
        Instant expiry = store.getEntry(KEY).expiry();
        clock.advance(1000);

        store.put(KEY, VALUE, KEEP);
        assertEquals(expiry, store.getEntry(KEY).expiry());
        store.put(KEY, LARGE, KEEP);
        assertEquals(expiry, store.getEntry(KEY).expiry());
        store.put(KEY, new ByteArrayInputStream(LARGE), KEEP);
        assertEquals(expiry, store.getEntry(KEY).expiry());
        store.compareAndSet(KEY, store.getEntry(KEY).version(), VALUE, KEEP);
        assertEquals(expiry, store.getEntry(KEY).expiry());
        long version = store.compareAndSetAsync(KEY, store.getEntry(KEY).version(), VALUE, KEEP)
                .join();
        assertEquals(version, store.getEntry(KEY).version());
        assertEquals(expiry, store.getEntry(KEY).expiry());
        store.update(KEY, value -> LARGE);
        assertEquals(expiry, store.getEntry(KEY).expiry());

        store.put(KEY, VALUE);
        assertNull(store.getEntry(KEY).expiry());
        store.put(KEY, VALUE, MINUTE.keepExpiry(true));
        assertNull(store.getEntry(KEY).expiry(), "the absence of an expiry is preserved too");
    }

    /** This lets a per-minute rate limiter use a single call. */
    @Test
    void keepExpiryAppliesTimeToLiveOnlyToNewKeys() {
        WriteOptions window = MINUTE.keepExpiry(true);
        store.increment(KEY, 1, window);
        clock.advance(59_999);
        assertEquals(2, store.increment(KEY, 1, window));
        clock.advance(1);
        assertNull(store.get(KEY));
        assertEquals(1, store.increment(KEY, 1, window));
        store.delete(KEY);
        store.put(KEY, VALUE, window);
        assertEquals(clock.instant().plusSeconds(60), store.getEntry(KEY).expiry());
    }

    @Test
    void asyncWritesSupportConditions() {
        long version = store.putIfAbsentAsync(KEY, VALUE).join();
        assertEquals(version, store.getEntry(KEY).version());
        assertEquals(Stave.NO_VERSION, store.putIfAbsentAsync(KEY, LARGE).join());
        assertEquals(
                Stave.NO_VERSION,
                store.compareAndSetAsync(KEY, version + 1, LARGE).join());
        assertArrayEquals(VALUE, store.get(KEY));
        assertTrue(store.compareAndSetAsync(KEY, version, LARGE).join() > version);
        assertArrayEquals(LARGE, store.get(KEY));
    }

    @Test
    void streamedWriteWithKeepExpiryUsesTheTtlAtCommitTime() throws IOException {
        try (BlobWriter writer = store.openWriter(KEY, KEEP)) {
            writer.stream().write(LARGE);
            store.put(KEY, VALUE, MINUTE);
            writer.commit();
        }
        assertArrayEquals(LARGE, store.get(KEY));
        assertEquals(clock.instant().plusSeconds(60), store.getEntry(KEY).expiry());
    }
}
