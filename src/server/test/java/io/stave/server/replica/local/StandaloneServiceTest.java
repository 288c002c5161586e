package io.stave.server.replica.local;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreHealth;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.RealDirectory;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceContract;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Value;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the standalone service, which all protocols build on. */
class StandaloneServiceTest {

    private static final NamespacedKey KEY = key("key");
    private static final NamespacedKey OTHER = key("other");

    @TempDir
    private Path directory;

    private StandaloneService service;

    @BeforeEach
    void open() {
        service =
                StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of(Namespace.of("small"), 100L));
    }

    @AfterEach
    void close() {
        service.close();
    }

    private static NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, name.getBytes(UTF_8));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private Result run(Command command) {
        return service.execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result();
    }

    private Outcome run(List<Requirement> requirements, boolean allOrNothing, Command... commands) {
        return service.execute(
                        new ServiceTransaction(List.of(commands), requirements, allOrNothing, null), Consistency.QUORUM)
                .join();
    }

    private String text(NamespacedKey key) {
        Value value = service.get(key, Consistency.QUORUM).join();
        return value == null ? null : new String(value.bytes(), UTF_8);
    }

    private static Reason reason(CompletableFuture<?> future) {
        Throwable cause = assertThrows(CompletionException.class, future::join).getCause();
        return ((ServiceException) cause).reason();
    }

    private static Put put(NamespacedKey key, String value, Condition condition) {
        return new Put(key, bytes(value), "text/plain", Value.NEVER, condition, false);
    }

    /** An inline store loads its keydir only when a caller waits for it. */
    @Test
    void startupAndStatisticsDoNotWaitForTheKeydir() throws IOException {
        Path path = directory.resolve("large");
        try (Stave store = Engine.open(RealDirectory.create(path), Options.defaults(), INLINE)) {
            store.put(KEY.stored(), bytes("value"));
            StoreInternals.saveImage(store);
        }
        Stave store = Engine.open(RealDirectory.open(path), Options.defaults(), INLINE);
        service.close();

        service = new StandaloneService(() -> store, directory.resolve("checkpoint"), InstantSource.system(), Map.of());

        assertTrue(service.health().ready());
        assertEquals(1, service.stats().lastVersion());
        assertFalse(StoreInternals.keydirLoad(store).isComplete());
    }

    @Test
    void valuesSurviveAReopen() {
        long version = run(put(KEY, "value", Condition.NONE)).version();
        service.close();
        open();
        Value value = service.get(KEY, Consistency.QUORUM).join();
        assertArrayEquals(bytes("value"), value.bytes());
        assertEquals("text/plain", value.contentType());
        assertEquals(version, value.version());
        assertEquals(Status.DONE, run(new Delete(KEY)).status());
        assertNull(text(KEY));
        assertEquals(Status.ABSENT, run(new Delete(KEY)).status());
    }

    @Test
    void expiryCanBeKeptRemovedOrSetToThePast() {
        long past = System.currentTimeMillis() - 1;
        long future = Instant.now().plusSeconds(1_000).toEpochMilli();
        run(new Put(KEY, bytes("1"), null, future, Condition.NONE, false));
        assertEquals(future, service.get(KEY, Consistency.ONE).join().expiry());
        run(new Put(KEY, bytes("2"), null, Command.KEEP_EXPIRY, Condition.NONE, false));
        assertEquals(future, service.get(KEY, Consistency.ONE).join().expiry());
        assertEquals(
                Status.NOT_DONE,
                run(new SetExpiry(KEY, future - 1, SetExpiry.When.IS_LATER)).status());
        assertTrue(run(new SetExpiry(KEY, Value.NEVER, SetExpiry.When.ALWAYS)).done());
        assertEquals(Value.NEVER, service.get(KEY, Consistency.ONE).join().expiry());
        assertTrue(run(new SetExpiry(KEY, past, SetExpiry.When.ALWAYS)).done());
        assertNull(text(KEY));
    }

    @Test
    void largeValueIsReplacedAtomicallyAndOldChunksAreCollected() {
        byte[] long1 = new byte[2 * Value.CHUNK_LENGTH + 100];
        new Random(1).nextBytes(long1);
        ServiceContract.upload(service, KEY, long1, true);
        Value value = service.get(KEY, Consistency.QUORUM).join();
        assertTrue(value.isChunked());
        assertEquals(long1.length, value.length());
        service.collect();
        service.collect();
        assertArrayEquals(long1, ServiceContract.download(service, value), "chunks in use must not be collected");

        ServiceContract.upload(service, KEY, new byte[3 * Value.CHUNK_LENGTH], false);
        assertEquals(
                value.version(), service.get(KEY, Consistency.QUORUM).join().version());
        Download open = service.open(value);
        service.open(value).close();
        run(put(KEY, "short", Condition.NONE));
        service.collect();
        service.collect();
        assertTrue(run(new Get(KEY)).done(), "the read is queued after any chunk deletes");
        assertEquals(10, open.read(5, 10).join().length, "an open download keeps its chunks");
        open.close();
        service.collect();
        service.collect();
        assertTrue(run(new Get(KEY)).done(), "the read is queued after the chunk deletes");
        assertEquals(Reason.UNAVAILABLE, reason(service.open(value).read(0, 1)));
        assertEquals(3, service.stats().keys(), "only the key, the format marker and the quota usage should remain");
    }

    @Test
    void namespaceQuotaIsEnforced() {
        NamespacedKey small = NamespacedKey.of(Namespace.of("small"), bytes("a"));
        run(new Put(small, new byte[80]));
        run(new Put(small, new byte[90]));
        NamespacedKey second = NamespacedKey.of(Namespace.of("small"), bytes("b"));
        ServiceTransaction more = ServiceTransaction.of(new Put(second, new byte[40]));
        assertEquals(Reason.QUOTA_EXCEEDED, reason(service.execute(more, Consistency.QUORUM)));
        service.close();
        open();
        assertEquals(Reason.QUOTA_EXCEEDED, reason(service.execute(more, Consistency.QUORUM)));
        run(new Delete(small));
        assertTrue(run(new Put(second, new byte[40])).done());
    }

    @Test
    void clearingANamespaceReleasesItsQuotaForGood() {
        Namespace small = Namespace.of("small");
        run(new Put(NamespacedKey.of(small, bytes("a")), new byte[80]));
        run(new Put(KEY, bytes("stays")));
        service.close();
        open();

        assertTrue(service.clear(small).join());
        assertTrue(
                run(new Put(NamespacedKey.of(small, bytes("b")), new byte[80])).done());
        assertTrue(service.clear(small).join());
        service.close();
        open();

        assertTrue(
                run(new Put(NamespacedKey.of(small, bytes("c")), new byte[80])).done());
        ServiceTransaction more = ServiceTransaction.of(new Put(NamespacedKey.of(small, bytes("d")), new byte[80]));
        assertEquals(Reason.QUOTA_EXCEEDED, reason(service.execute(more, Consistency.QUORUM)));
        assertEquals("stays", text(KEY));
    }

    @Test
    void countsStartAfreshWhenALargeNamespaceIsCleared() {
        for (int first = 0; first < 12_000; first += 1_000) {
            Command[] puts = IntStream.range(first, first + 1_000)
                    .mapToObj(number -> new Put(key("key" + number), new byte[1]))
                    .toArray(Command[]::new);
            run(List.of(), false, puts);
        }
        assertEquals(
                12_000, service.count(Namespace.DEFAULT, Consistency.QUORUM).join());
        assertEquals(12_000, service.estimateCount(Namespace.DEFAULT).join());

        service.clear(Namespace.DEFAULT).join();
        run(new Put(KEY, bytes("new")));

        assertEquals(1, service.estimateCount(Namespace.DEFAULT).join());
        assertEquals(1, service.count(Namespace.DEFAULT, Consistency.QUORUM).join());
    }

    @Test
    void clearingANamespaceReachesItsFeedAsDeletionsBeforeLaterWrites() {
        run(new Put(KEY, bytes("old")));
        run(new Put(OTHER, bytes("old")));
        String cursor = changesAfter(null).cursor();

        service.clear(Namespace.DEFAULT).join();
        run(new Put(KEY, bytes("new")));

        Map<String, Boolean> deleted = new HashMap<>();
        while (!deleted.equals(Map.of("key", false, "other", true))) {
            ChangedKeys page = changesAfter(cursor);
            assertFalse(page.changes().isEmpty(), "the feed has ended with " + deleted);
            page.changes().forEach(change -> deleted.put(new String(change.key(), UTF_8), change.deleted()));
            cursor = page.cursor();
        }
        assertEquals("new", text(KEY));
    }

    private ChangedKeys changesAfter(@Nullable String cursor) {
        return service.changes(new ChangedKeys.Query(Namespace.DEFAULT, new byte[0], cursor, 100, 30_000))
                .join();
    }

    @Test
    void clearingANamespaceFailsTheTransactionsThatWatchItsKeys() {
        long version = run(new Put(KEY, bytes("old"))).version();
        service.clear(Namespace.DEFAULT).join();
        assertFalse(run(put(KEY, "new", Condition.version(version))).done());
    }

    @Test
    void expiredKeysReleaseTheirQuotaPromptly() {
        service.close();
        AtomicLong now = new AtomicLong(1_000);
        InstantSource clock = () -> Instant.ofEpochMilli(now.get());
        service = new StandaloneService(
                () -> Stave.open(directory.resolve("store"), Options.defaults().clock(clock)),
                directory.resolve("unused"),
                clock,
                Map.of(Namespace.of("small"), 100L));
        NamespacedKey first = NamespacedKey.of(Namespace.of("small"), bytes("a"));
        assertTrue(run(new Put(first, new byte[60], null, 2_000, Condition.NONE, false))
                .done());
        now.set(2_000);
        assertNull(text(first));
        NamespacedKey second = NamespacedKey.of(Namespace.of("small"), bytes("b"));
        ServiceTransaction more = ServiceTransaction.of(new Put(second, new byte[60]));
        assertEquals(Reason.QUOTA_EXCEEDED, reason(service.execute(more, Consistency.QUORUM)));
        do {
            service.recount(); // A no-op while the store does its own counting.
        } while (service.execute(more, Consistency.QUORUM)
                .handle((done, failure) -> failure != null)
                .join());
        assertEquals(60, text(second).length());
    }

    @Test
    void storeIsReopenedAfterAFailedFsync() {
        service.close();
        AtomicBoolean fails = new AtomicBoolean();
        service = new StandaloneService(
                () -> failing(fails),
                directory.resolve("unused"),
                Options.defaults().clock(),
                Map.of());
        run(put(KEY, "1", Condition.NONE));
        fails.set(true);
        var failed = service.execute(ServiceTransaction.of(put(KEY, "2", Condition.NONE)), Consistency.QUORUM);
        assertEquals(Reason.OUTCOME_UNKNOWN, reason(failed));
        String message = assertThrows(CompletionException.class, failed::join).getMessage();
        assertTrue(message.contains("may have taken effect or not"), "Redis clients match these words: " + message);
        Result written = null;
        while (written == null) {
            try {
                written = run(put(KEY, "3", Condition.NONE));
            } catch (CompletionException e) {
                assertEquals(Reason.UNAVAILABLE, ((ServiceException) e.getCause()).reason());
            }
        }
        assertNotNull(text(KEY));
        assertEquals("3", text(KEY));
    }

    /** A store whose next batch fails as if fsync had failed. */
    private Stave failing(AtomicBoolean fails) {
        return failing(() -> fails.getAndSet(false) ? new StoreFailedException(new IOException("force failed")) : null);
    }

    /** A store whose batches fail while the supplier returns a failure. */
    private Stave failing(Supplier<@Nullable StaveException> failure) {
        Stave store = Stave.open(directory.resolve("store"));
        return (Stave) Proxy.newProxyInstance(
                Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    StaveException failed = method.getName().equals("apply") ? failure.get() : null;
                    if (failed != null) {
                        throw failed;
                    }
                    try {
                        return method.invoke(store, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    @Test
    void storeThatFailedInTheBackgroundIsReopenedWithoutAWrite() throws InterruptedException {
        service.close();
        AtomicBoolean stopped = new AtomicBoolean();
        Semaphore opened = new Semaphore(0);
        service = new StandaloneService(
                () -> {
                    stopped.set(false);
                    opened.release();
                    return stopping(stopped);
                },
                directory.resolve("unused"),
                Options.defaults().clock(),
                Map.of());
        opened.acquire();
        service.reopenIfStopped();
        stopped.set(true);
        service.reopenIfStopped();
        assertTrue(opened.tryAcquire(1, TimeUnit.MINUTES));
        assertEquals(0, opened.availablePermits());
    }

    /** A rejected write must not be applied with the next batch, or once disk space is available again. */
    @Test
    void writeRejectedForDiskSpaceOrQuotaIsNeverAppliedLater() {
        service.close();
        AtomicInteger fulls = new AtomicInteger();
        ReentrantLock writing = new ReentrantLock();
        service = new StandaloneService(
                () -> failing(() -> fulls.getAndUpdate(left -> Math.max(0, left - 1)) == 0
                        ? null
                        : new StoreFullException("writing", "", new IOException("no space left"))),
                directory.resolve("unused"),
                () -> {
                    writing.lock();
                    writing.unlock();
                    return Instant.now();
                },
                Map.of(Namespace.of("small"), 100L));
        writing.lock();
        CompletableFuture<Outcome> before = service.execute(ServiceTransaction.of(new Get(KEY)), Consistency.QUORUM);
        while (!writing.hasQueuedThreads()) { // From then on, incoming writes form one batch.
            Thread.onSpinWait();
        }
        NamespacedKey large = NamespacedKey.of(Namespace.of("small"), bytes("large"));
        NamespacedKey tooMuch = NamespacedKey.of(Namespace.of("small"), bytes("too much"));
        CompletableFuture<Outcome> full =
                service.execute(ServiceTransaction.of(new Put(large, new byte[60])), Consistency.QUORUM);
        CompletableFuture<Outcome> overQuota =
                service.execute(ServiceTransaction.of(new Put(tooMuch, new byte[60])), Consistency.QUORUM);
        fulls.set(2); // once for the batch, once for the first write alone
        writing.unlock();
        assertEquals(Status.ABSENT, before.join().result().status());
        assertEquals(Reason.DISK_FULL, reason(full));
        assertEquals(Reason.QUOTA_EXCEEDED, reason(overQuota));
        run(put(KEY, "next", Condition.NONE));
        assertNull(text(large));
        assertNull(text(tooMuch));
    }

    /** A store that can report a background write failure. */
    private Stave stopping(AtomicBoolean stopped) {
        Stave store = Stave.open(directory.resolve("store"));
        return (Stave) Proxy.newProxyInstance(
                Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    if (stopped.get() && method.getName().equals("health")) {
                        return new StoreHealth(true, true, false, false, null, List.of("stopped"));
                    }
                    if (stopped.get() && method.getName().equals("sync")) {
                        throw new StoreFailedException(new IOException("force failed"));
                    }
                    return method.invoke(store, arguments);
                });
    }

    @Test
    void uploadFailsIfTheStoreIsReopenedMidway() {
        service.close();
        AtomicBoolean fails = new AtomicBoolean();
        service = new StandaloneService(
                () -> failing(fails),
                directory.resolve("unused"),
                Options.defaults().clock(),
                Map.of());
        try (Upload upload = service.upload(KEY, Consistency.QUORUM)) {
            upload.add(new byte[Value.CHUNK_LENGTH]).join();
            upload.add(new byte[Value.CHUNK_LENGTH]).join();
            fails.set(true);
            assertEquals(
                    Reason.OUTCOME_UNKNOWN,
                    reason(service.execute(
                            ServiceTransaction.of(put(OTHER, "1", Condition.NONE)), Consistency.QUORUM)));
            while (service.execute(ServiceTransaction.of(put(OTHER, "2", Condition.NONE)), Consistency.QUORUM)
                    .handle((done, failure) -> failure != null)
                    .join()) {
                Thread.onSpinWait();
            }
            // The disk may have lost unsynced data, which an fsync of the reopened store would not detect.
            assertEquals(Reason.UNAVAILABLE, reason(upload.commit(null, Value.NEVER, Condition.NONE)));
        }
        assertNull(text(KEY));
    }

    @Test
    void writerThreadSurvivesAnOutOfMemoryError() {
        service.close();
        AtomicBoolean fails = new AtomicBoolean();
        service = new StandaloneService(
                () -> Stave.open(directory.resolve("store")),
                directory.resolve("unused"),
                () -> {
                    if (fails.getAndSet(false)) {
                        throw new OutOfMemoryError("as if");
                    }
                    return Instant.now();
                },
                Map.of());
        fails.set(true);
        assertEquals(
                Reason.OUTCOME_UNKNOWN,
                reason(service.execute(ServiceTransaction.of(put(KEY, "1", Condition.NONE)), Consistency.QUORUM)
                        .orTimeout(1, TimeUnit.MINUTES)));
        assertTrue(run(put(KEY, "2", Condition.NONE)).done());
    }

    @Test
    void queuedWritesExceedingTheBatchSizeLimitAreAllApplied() {
        service.close();
        ReentrantLock writing = new ReentrantLock();
        service = new StandaloneService(
                () -> Stave.open(directory.resolve("store")),
                directory.resolve("unused"),
                () -> {
                    writing.lock();
                    writing.unlock();
                    return Instant.now();
                },
                Map.of());
        int length = 1_000_000;
        run(new Put(KEY, new byte[length]));
        List<CompletableFuture<Outcome>> appends = new ArrayList<>();
        writing.lock();
        for (int i = 0; i < Stave.MAX_BATCH_BYTES / length + 5; i++) {
            appends.add(service.execute(ServiceTransaction.of(new Append(KEY, new byte[1])), Consistency.QUORUM));
        }
        writing.unlock();
        for (CompletableFuture<Outcome> append : appends) {
            assertEquals(++length, append.join().result().number());
        }
    }

    @Test
    void uploadedChunksAreNotCollectedWhileTheirCommitIsPending() {
        service.close();
        ReentrantLock writing = new ReentrantLock();
        service = new StandaloneService(
                () -> Stave.open(directory.resolve("store")),
                directory.resolve("unused"),
                () -> {
                    writing.lock();
                    writing.unlock();
                    return Instant.now();
                },
                Map.of());
        byte[] bytes = new byte[Value.CHUNK_LENGTH + 1];
        bytes[Value.CHUNK_LENGTH] = 1;
        CompletableFuture<Result> commit;
        writing.lock();
        try (Upload upload = service.upload(KEY, Consistency.QUORUM)) {
            upload.add(Arrays.copyOf(bytes, Value.CHUNK_LENGTH)).join();
            upload.add(new byte[] {1}).join();
            commit = upload.commit(null, Value.NEVER, Condition.NONE);
        }
        service.collect();
        service.collect();
        writing.unlock();
        assertTrue(commit.join().done());
        assertArrayEquals(
                bytes,
                ServiceContract.download(
                        service, service.get(KEY, Consistency.QUORUM).join()));
    }

    @Test
    void checkpointCanBeOpenedAsAServerStore() {
        run(put(KEY, "1", Condition.NONE));
        assertTrue(service.checkpoint().join().segments() > 0);
        run(put(KEY, "2", Condition.NONE));
        service.close();
        service = StandaloneService.open(directory.resolve("checkpoint"), Durability.OS, Map.of());
        assertEquals("1", text(KEY));
    }

    @Test
    void storeCreatedByTheEmbeddedLibraryIsRejected() {
        service.close();
        Path library = directory.resolve("library");
        try (Stave store = Stave.open(library)) {
            store.put(bytes("key"), bytes("value"));
        }
        assertThrows(ServiceException.class, () -> StandaloneService.open(library, Durability.SYNC, Map.of()));
        try (Stave store = Stave.open(library)) {
            assertArrayEquals(bytes("value"), store.get(bytes("key")));
        }
        open();
    }

    /** Another client may overwrite the key between the get and the first chunk. */
    @Test
    void largeValueStaysReadableIfOverwrittenRightAfterLookup() {
        byte[] bytes = new byte[Value.CHUNK_LENGTH + 100];
        new Random(2).nextBytes(bytes);
        ServiceContract.upload(service, KEY, bytes, true);
        service.collect();
        Value value = service.get(KEY, Consistency.QUORUM).join();
        run(put(KEY, "short", Condition.NONE));
        service.collect();
        assertArrayEquals(bytes, ServiceContract.download(service, value));
    }
}
