package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.THREADED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Overflow;
import io.stave.Stave;
import io.stave.StoreBusyException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Allocations;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests asynchronous batches: ordering, copying and the in-flight limit. */
class BatchAsyncTest {

    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    private static final WriteOptions REFUSE = WriteOptions.defaults().overflow(Overflow.REFUSE);
    private static final int LIMIT = 1 << 20;
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] VALUE = "value".getBytes(UTF_8);

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;
    private GateDirectory.Gate gate;

    @BeforeEach
    void open() throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, OPTIONS.asyncBytes(LIMIT), THREADED);
        store.put("first".getBytes(UTF_8), VALUE);
    }

    @AfterEach
    void close() throws Exception {
        if (gate != null) {
            directory.open(gate);
        }
        Background.start(store::close).join();
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    private static Batch of(int bytes) {
        return new Batch().put(KEY, new byte[bytes / 2]).put("other".getBytes(UTF_8), new byte[bytes / 2]);
    }

    private static <T> T get(CompletableFuture<T> future) throws Exception {
        return future.get(10, TimeUnit.MINUTES);
    }

    /** Blocks the fsync of a put, so that later writes queue up. */
    private CompletableFuture<Long> hold() throws InterruptedException {
        gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<Long> held = store.putAsync(key(0), VALUE);
        gate.awaitArrivals(1);
        return held;
    }

    @Test
    void futuresCompleteInVersionOrder() throws Exception {
        List<Long> order = Collections.synchronizedList(new ArrayList<>());
        CompletableFuture<?>[] futures = new CompletableFuture<?>[600];
        for (int i = 0; i < futures.length; i++) {
            int length = i % 50 == 7 ? WriteRequest.LARGE : i % 300;
            if (i % 3 == 0) {
                futures[i] = store.putAsync(key(i), new byte[i]).thenAccept(order::add);
            } else if (i % 10 == 4) {
                // A rejected batch has no version, but still completes in order.
                futures[i] = store.applyAsync(of(length).require(key(0), 99))
                        .thenAccept(result -> order.add(order.get(order.size() - 1)));
            } else {
                futures[i] = store.applyAsync(of(length)).thenAccept(result -> order.add(result.version(1)));
            }
        }
        get(CompletableFuture.allOf(futures));
        assertEquals(futures.length, order.size());
        List<Long> sorted = new ArrayList<>(order);
        Collections.sort(sorted);
        assertEquals(sorted, order);
        assertEquals(0, store.stats().operations().asyncBytesInFlight());
    }

    @Test
    void callerMayModifyBatchAfterAsyncApplyReturns() throws Exception {
        CompletableFuture<Long> held = hold();
        List<CompletableFuture<BatchResult>> results = new ArrayList<>();
        Batch batch = new Batch();
        int[] lengths = {0, 10, 1000, WriteRequest.LARGE / 2, 2 * WriteRequest.LARGE};
        for (int length : lengths) {
            byte[] value = new byte[length];
            Arrays.fill(value, (byte) length);
            results.add(store.applyAsync(
                    batch.clear().put(key(length), value).delete(KEY).put(key(length + 1), VALUE)));
        }
        batch.clear();
        directory.open(gate);
        get(held);
        for (int i = 0; i < lengths.length; i++) {
            int length = lengths[i];
            assertEquals(
                    get(results.get(i)).version(0), store.getEntry(key(length)).version());
            byte[] expected = new byte[length];
            Arrays.fill(expected, (byte) length);
            assertArrayEquals(expected, store.get(key(length)));
            assertArrayEquals(VALUE, store.get(key(length + 1)));
        }
    }

    @Test
    void allBytesOfABatchCountAsInFlight() throws Exception {
        CompletableFuture<Long> held = hold();
        long before = store.stats().operations().asyncBytesInFlight();
        Batch small = of(1000).require(KEY, Stave.NO_VERSION);
        Batch refused = of(50_000).require(KEY, 1);
        Batch large = of(500_000);
        List<CompletableFuture<BatchResult>> results = new ArrayList<>();
        for (Batch batch : List.of(small, refused, large)) {
            results.add(store.applyAsync(batch, REFUSE));
        }
        assertEquals(
                before + small.bytes() + refused.bytes() + large.bytes(),
                store.stats().operations().asyncBytesInFlight());
        assertFalse(results.get(1).isDone(), "a failed condition completes in submission order");
        directory.open(gate);
        get(held);
        assertTrue(get(results.get(0)).applied());
        assertEquals(refused(0), get(results.get(1)));
        assertTrue(get(results.get(2)).applied());
        Background.await(() -> store.stats().operations().asyncBytesInFlight() == 0);
    }

    private static BatchResult refused(int condition) {
        return new BatchResult(false, condition, Stave.NO_VERSION, 0);
    }

    /** A rejected or waiting caller must not have allocated memory for the copy. */
    @Test
    void inFlightLimitIsEnforcedBeforeTheBatchIsCopied() throws Exception {
        CompletableFuture<Long> held = hold();
        CompletableFuture<BatchResult> accepted = store.applyAsync(of(LIMIT * 3 / 4), REFUSE);
        Batch large = of(30 * LIMIT);
        long before = Allocations.ofThisThread();
        StoreBusyException busy = assertThrows(StoreBusyException.class, () -> store.applyAsync(large, REFUSE));
        assertEquals(LIMIT, busy.limit());
        assertThrows(StoreBusyException.class, () -> store.applyAsync(of(LIMIT / 2), REFUSE));
        assertTrue(Allocations.ofThisThread() - before < 10 * LIMIT, "a rejected batch was copied");
        List<Thread> threads = new CopyOnWriteArrayList<>();
        List<Background<BatchResult>> waiting = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            waiting.add(Background.run(() -> {
                threads.add(Thread.currentThread());
                return store.applyAsync(large).join();
            }));
        }
        waiting.forEach(Background::awaitWaiting);
        assertTrue(waiting.stream().noneMatch(Background::done));
        long allocated = Allocations.of(threads.toArray(Thread[]::new));
        assertTrue(allocated < 10 * LIMIT, allocated + " bytes for waiting batches");
        directory.open(gate);
        get(held);
        assertTrue(get(accepted).applied());
        for (Background<BatchResult> one : waiting) {
            assertTrue(one.join().applied());
        }
    }

    @Test
    void oversizedBatchIsAcceptedIfNothingIsInFlight() throws Exception {
        assertTrue(get(store.applyAsync(of(5 * LIMIT), REFUSE)).applied());
    }

    /** Otherwise small writes would take all freed space and starve a batch that needs the whole limit. */
    @Test
    void laterWritesDoNotStarveABlockedBatch() throws Exception {
        CompletableFuture<Long> held = hold();
        Background<BatchResult> large =
                Background.run(() -> get(store.applyAsync(of(2 * LIMIT)))).awaitWaiting();
        Background<Long> small =
                Background.run(() -> get(store.putAsync(KEY, VALUE))).awaitWaitingIn(AsyncWriteLimiter.class);
        assertFalse(small.done());
        CompletableFuture<Long> refusing = store.putAsync(key(1), VALUE, REFUSE);
        directory.open(gate);
        get(held);
        BatchResult applied = large.join();
        assertTrue(applied.applied());
        assertTrue(small.join() > Stave.NO_VERSION);
        assertTrue(get(refusing) < applied.firstVersion(), "the write fitted within the limit");
    }

    @Test
    void callbackMayApplyABatch() throws Exception {
        CompletableFuture<BatchResult> chain = store.applyAsync(of(10));
        for (int i = 0; i < 50; i++) {
            int number = i;
            chain = chain.thenCompose(result -> {
                store.apply(of(number).require(KEY, result.version(0)));
                return store.applyAsync(
                        of(number % 5 == 0 ? WriteRequest.LARGE : 10).require(KEY, result.version(1) + 1));
            });
        }
        assertEquals(3 + 4 * 50, get(chain).version(1));
    }
}
