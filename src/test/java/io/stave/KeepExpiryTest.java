package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@link WriteOptions#keepExpiry} in batches and asynchronous puts. */
class KeepExpiryTest {

    private static final Instant START = Instant.ofEpochSecond(1_000_000);
    private static final Instant SOON = START.plusSeconds(10);
    private static final Instant FRESH = START.plusSeconds(60);
    private static final WriteOptions UNTIL_SOON = WriteOptions.defaults().expiry(SOON);
    private static final WriteOptions KEEP =
            WriteOptions.defaults().timeToLive(Duration.ofSeconds(60)).keepExpiry(true);
    private static final byte[] A = {1};
    private static final byte[] B = {2};
    private static final byte[] C = {3};

    private final AtomicReference<Instant> now = new AtomicReference<>(START);

    @TempDir
    Path directory;

    private Stave store;

    @BeforeEach
    void open() {
        store = Stave.open(directory, Options.defaults().clock(now::get));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private Instant expiry(byte[] key) {
        return store.getEntry(key).expiry();
    }

    @Test
    void firstPutThatKeepsAnExpiryIsNotTakenForALaterKey() {
        store.apply(new Batch().put(A, A, KEEP).put(B, B, KEEP));

        assertArrayEquals(A, store.get(A));
        assertArrayEquals(B, store.get(B));
    }

    @Test
    void batchKeepsAnExpiryOrItsAbsenceAndGivesOneToANewKey() {
        store.put(A, A, UNTIL_SOON);
        store.put(B, B);
        store.apply(new Batch().put(A, C, KEEP).put(B, C, KEEP).put(C, C, KEEP));
        assertEquals(SOON, expiry(A));
        assertNull(expiry(B));
        assertEquals(FRESH, expiry(C));
    }

    @Test
    void expiredKeyCountsAsAbsent() {
        store.put(A, A, UNTIL_SOON);
        now.set(SOON);
        long version = store.putAsync(A, B, KEEP).join();
        assertEquals(new Entry(A, B, version, SOON.plusSeconds(60)), store.getEntry(A));
    }

    @Test
    void earlierWritesOfTheSameBatchCount() {
        store.put(B, B, UNTIL_SOON);
        store.put(C, C, UNTIL_SOON);
        store.apply(new Batch()
                .dropPrefix(A)
                .put(A, A, UNTIL_SOON)
                .delete(B)
                .put(C, C)
                .dropPrefix(C)
                .put(A, A, KEEP)
                .put(B, B, KEEP)
                .put(C, C, KEEP));
        assertEquals(List.of(SOON, FRESH, FRESH), List.of(expiry(A), expiry(B), expiry(C)));
    }

    @Test
    void failedConditionIsReportedWithItsIndex() {
        store.put(A, A, UNTIL_SOON);
        BatchResult result =
                store.apply(new Batch().put(A, B, KEEP).require(B, 0).require(A, 0));
        assertFalse(result.applied());
        assertEquals(1, result.failedCondition());
    }

    /** Long batches are encoded into a buffer of their own. */
    @ParameterizedTest
    @ValueSource(ints = {1, 400_000})
    void pendingWritesCount(int length) {
        List<CompletableFuture<?>> writes = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            byte[] key = {(byte) i};
            store.putAsync(key, A, UNTIL_SOON).join();
            writes.add(
                    switch (i % 3) {
                        case 0 -> store.putAsync(key, A, UNTIL_SOON.expiry(SOON.plusSeconds(i)));
                        case 1 -> store.deleteAsync(key);
                        default -> store.applyAsync(new Batch().dropPrefix(key));
                    });
            writes.add(store.putAsync(key, new byte[length], KEEP));
        }
        writes.forEach(CompletableFuture::join);
        for (int i = 0; i < 30; i++) {
            assertEquals(i % 3 == 0 ? SOON.plusSeconds(i) : FRESH, expiry(new byte[] {(byte) i}), "key " + i);
        }
    }

    @Test
    void blobIsWrittenOnceIfTheBatchIsEncodedAgain() throws IOException {
        store.put(A, A, UNTIL_SOON);
        // The key expires between the batch's read and the check under the lock.
        AtomicReference<Runnable> onRead = new AtomicReference<>(() -> {});
        store.close();
        store = Stave.open(directory, Options.defaults().clock(() -> {
            onRead.get().run();
            return now.get();
        }));
        onRead.set(() -> {
            if (StackWalker.getInstance()
                    .walk(calls -> calls.anyMatch(call -> call.getMethodName().equals("confirm")))) {
                now.set(SOON);
            }
        });
        store.apply(new Batch().put(A, new byte[Stave.MAX_VALUE_LENGTH + 1], KEEP));
        assertEquals(FRESH, expiry(A));
        try (Stream<Path> files = Files.list(directory)) {
            assertEquals(
                    1, files.filter(file -> file.toString().endsWith(".blob")).count());
        }
    }
}
