package io.stave.server.replica.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests writes executed by an event loop instead of the writer thread. The test plays the event loop. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class EventLoopWritesTest {

    private static final NamespacedKey KEY = NamespacedKey.of(Namespace.DEFAULT, "key".getBytes(UTF_8));

    @TempDir
    private Path directory;

    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    private StandaloneService open(Durability durability, Executor loop) {
        return StandaloneService.open(
                directory.resolve("store"), Options.defaults().durability(durability), Map.of(), () -> loop);
    }

    private static CompletableFuture<Outcome> add(StandaloneService store) {
        return store.execute(ServiceTransaction.of(new Command.Add(KEY, 1)), Consistency.QUORUM);
    }

    private static String count(StandaloneService store) {
        var value = store.get(KEY, Consistency.QUORUM).join();
        assertNotNull(value);
        return new String(value.bytes(), UTF_8);
    }

    /**
     * Returns a write that is queued for the event loop. Retries while the writer thread is awake and takes it instead.
     */
    private CompletableFuture<Outcome> writeQueuedOnLoop(StandaloneService store) {
        while (true) {
            CompletableFuture<Outcome> write = add(store);
            if (!tasks.isEmpty()) {
                return write;
            }
            assertTrue(write.join().applied());
            // After a slow batch, loops may write again only after a period without another one.
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
    }

    @Test
    void oneEventLoopTaskCommitsAllQueuedWrites() {
        try (StandaloneService store = open(Durability.OS, tasks::add)) {
            CompletableFuture<Outcome> first = writeQueuedOnLoop(store);
            CompletableFuture<Outcome> second = add(store);
            boolean wasEarly = first.isDone() || second.isDone();
            tasks.remove().run();
            assertFalse(wasEarly);
            assertTrue(first.isDone() && second.isDone());
            assertEquals(List.of(), List.copyOf(tasks));
        }
    }

    /** A loop does not read its connections while it has tasks, and other loops may supply writes forever. */
    @Test
    void eventLoopHandsSustainedWritesToTheWriterThread() {
        try (StandaloneService store = open(Durability.OS, tasks::add)) {
            for (int round = 0; round < 20; round++) { // At first all batches are slow, which also spares the loop.
                AtomicBoolean more = new AtomicBoolean(true);
                CompletableFuture<Boolean> ended = new CompletableFuture<>();
                follow(writeQueuedOnLoop(store), store, more, ended);
                int turns = 0;
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    more.set(++turns < 100);
                    task.run();
                }
                more.set(false);
                assertTrue(ended.join());
                assertTrue(turns <= 11, turns + " turns");
            }
        }
    }

    /** Makes a batch take at least 0.1 ms, and submits another write during it. */
    private static void follow(
            CompletableFuture<Outcome> write,
            StandaloneService store,
            AtomicBoolean more,
            CompletableFuture<Boolean> ended) {
        var unused = write.whenComplete((outcome, failure) -> {
            long until = System.nanoTime() + 100_000;
            while (System.nanoTime() - until < 0) {
                Thread.onSpinWait();
            }
            if (failure == null && more.get()) {
                follow(add(store), store, more, ended);
            } else {
                ended.complete(failure == null);
            }
        });
    }

    @Test
    void writesThatNeedAnFsyncNeverRunOnTheEventLoop() {
        AtomicInteger submitted = new AtomicInteger();
        Executor loop = task -> {
            submitted.incrementAndGet();
            throw new RejectedExecutionException();
        };
        try (StandaloneService store = open(Durability.SYNC, loop)) {
            IntStream.range(0, 20).forEach(i -> assertTrue(add(store).join().applied()));
        }
        assertEquals(0, submitted.get());
    }

    @Test
    void writerThreadTakesOverFromAStoppedEventLoop() {
        ExecutorService ended = Executors.newSingleThreadExecutor();
        ended.shutdown();
        try (StandaloneService store = open(Durability.OS, ended)) {
            IntStream.range(0, 20).forEach(i -> assertTrue(add(store).join().applied()));
        }
    }

    @Test
    void eventLoopsAndTheWriterThreadNeverWriteConcurrently() {
        ExecutorService loops = Executors.newFixedThreadPool(3);
        try (StandaloneService store = open(Durability.OS, loops)) {
            Runnable client = () -> IntStream.range(0, 2_000)
                    .forEach(i -> assertTrue(add(store).join().applied()));
            IntStream.range(0, 4)
                    .mapToObj(i -> CompletableFuture.runAsync(client, task -> new Thread(task).start()))
                    .toList()
                    .forEach(CompletableFuture::join);
            assertEquals("8000", count(store));
        } finally {
            loops.shutdown();
        }
    }

    @Test
    void closeWaitsForWritesQueuedOnTheEventLoop() throws InterruptedException {
        StandaloneService store = open(Durability.OS, tasks::add);
        CompletableFuture<Outcome> write = writeQueuedOnLoop(store);
        Thread closing = new Thread(store::close);
        closing.start();
        while (!isRejectedAsStopping(add(store))) {
            Thread.yield();
        }
        tasks.remove().run();
        closing.join();
        assertTrue(write.join().applied());
    }

    /** If the close is delayed, earlier writes are rejected because the queue is full. */
    private static boolean isRejectedAsStopping(CompletableFuture<Outcome> write) {
        Throwable failure = write.handle((outcome, thrown) -> thrown).getNow(null);
        return failure instanceof ServiceException error && error.reason() == Reason.UNAVAILABLE;
    }

    @Test
    void storeIsReopenedAfterAWriteFailsOnTheEventLoop() {
        AtomicBoolean fails = new AtomicBoolean();
        CompletableFuture<Boolean> reopened = new CompletableFuture<>();
        try (StandaloneService store = new StandaloneService(
                () -> {
                    if (fails.getAndSet(false)) {
                        reopened.complete(true);
                    }
                    return failing(
                            Stave.open(
                                    directory.resolve("store"),
                                    Options.defaults().durability(Durability.OS)),
                            fails);
                },
                directory.resolve("unused"),
                InstantSource.system(),
                Map.of(),
                () -> tasks::add)) {
            CompletableFuture<Outcome> write = writeQueuedOnLoop(store);
            fails.set(true);
            tasks.remove().run();
            assertTrue(write.isCompletedExceptionally());
            assertTrue(reopened.join());
        }
    }

    private static Stave failing(Stave real, AtomicBoolean fails) {
        return (Stave) Proxy.newProxyInstance(
                Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("apply") && fails.get()) {
                        throw new StoreFailedException(new IOException("the disk fails"));
                    }
                    try {
                        return method.invoke(real, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }
}
