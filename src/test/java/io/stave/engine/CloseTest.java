package io.stave.engine;

import static io.stave.engine.support.TestSettings.THREADED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Overflow;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.StoreLockedException;
import io.stave.WriteOptions;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.merge.Merger;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.write.WriteRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that {@code close} waits for in-flight operations, makes all writes durable, releases all resources and rejects
 * later calls.
 */
@ExtendWith(QuietLog.class)
class CloseTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] VALUE = "value".getBytes(UTF_8);

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void open() throws IOException {
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
    }

    private void open(Options options) throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, options, THREADED);
    }

    @AfterEach
    void close() throws Exception {
        Background.start(store::close).join();
    }

    private void reopen(Options options) throws IOException {
        store.close();
        open(options);
    }

    @Test
    void everyCallAfterCloseThrowsStoreClosed() {
        store.put(KEY, VALUE);
        store.close();
        List<Executable> calls = List.of(
                () -> store.get(KEY),
                () -> store.getEntry(KEY),
                () -> store.getAll(List.of(KEY)),
                () -> store.contains(KEY),
                () -> store.read(KEY, (value, version) -> version),
                () -> store.put(KEY, VALUE),
                () -> store.delete(KEY),
                () -> store.putIfAbsent(KEY, VALUE),
                () -> store.compareAndSet(KEY, 1, VALUE),
                () -> store.delete(KEY, 1),
                () -> store.putAsync(KEY, VALUE),
                () -> store.deleteAsync(KEY),
                () -> store.sync(),
                () -> store.merge(),
                () -> store.merge(List.of(1L)),
                () -> store.planMerge(),
                () -> store.planMerge(List.of(1L)),
                () -> store.stats());
        for (Executable call : calls) {
            assertThrows(StoreClosedException.class, call);
        }
        assertEquals(0, store.recoveryReport().cuts().size());
        store.close();
    }

    @Test
    void closeLeaksNothingOnOutOfMemoryWhileDeletingStatsFile() throws IOException {
        store.put(KEY, VALUE);
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.DELETE && name.startsWith("STATS")) {
                throw new OutOfMemoryError("for this test");
            }
        });
        reopen(Options.defaults());
        assertArrayEquals(VALUE, store.get(KEY));
    }

    @Test
    void inFlightReadsFinishBeforeMemoryIsFreed() throws Exception {
        store.put(KEY, VALUE);
        GateDirectory.Gate gate = directory.hold(FileOp.TOUCH, GateDirectory::segment);
        Background<byte[]> reader = Background.run(() -> store.get(KEY));
        gate.awaitArrivals(1);
        Background<Boolean> closer = Background.start(store::close);
        Background.await(() -> closer.done() || waitsIn(closer.thread(), "Reclaimer"));
        assertFalse(closer.done());
        assertEquals(0, directory.count(FileOp.RELEASE, GateDirectory::segment));
        directory.open(gate);
        assertArrayEquals(VALUE, reader.join());
        closer.join();
    }

    private static boolean waitsIn(Thread thread, String className) {
        for (StackTraceElement frame : thread.getStackTrace()) {
            if (frame.getClassName().endsWith(className)) {
                return true;
            }
        }
        return false;
    }

    @Test
    void closeFreesEveryMemoryMapping() throws IOException {
        Options small = Options.defaults()
                .mergePolicy(MergePolicy.manual())
                .segmentLength(4096)
                .durability(Durability.OS);
        reopen(small);
        for (int i = 0; i < 3000; i++) {
            store.put(("key " + i % 700).getBytes(UTF_8), new byte[i % 100]);
        }
        assertTrue(store.stats().segments().size() > 10);
        store.merge();
        store.close();
        assertEquals(0, directory.mappings());
        reopen(small);
        assertArrayEquals(new byte[2999 % 100], store.get(("key " + 2999 % 700).getBytes(UTF_8)));
        store.close();
        assertEquals(0, directory.mappings());
    }

    /** A small keydir lives on the heap, so this needs many keys. Some tables are repeatedly grown and retired. */
    @Test
    void closeFreesTheHashTablesOfALargeKeydir() throws IOException {
        reopen(Options.defaults().mergePolicy(MergePolicy.manual()).durability(Durability.OS));
        for (int i = 0; i < 80_000; i++) {
            store.put(("key " + i).getBytes(UTF_8), VALUE);
        }
        assertTrue(directory.count(FileOp.ALLOCATE, name -> true) > 256);
        store.close();
        assertEquals(0, directory.mappings());
    }

    @Test
    void closeFsyncsUnsyncedWrites() throws IOException {
        store.put(KEY, VALUE, WriteOptions.defaults().durability(Durability.OS));
        store.put(VALUE, KEY, WriteOptions.defaults().durability(Durability.interval(Duration.ofHours(1))));
        assertEquals(1, directory.count(FileOp.FORCE, GateDirectory::segment), "only the header was synced");
        store.close();
        assertTrue(directory.count(FileOp.FORCE, GateDirectory::segment) >= 2);
    }

    /** Sealing stops at the first segment that cannot be sealed, and syncs none after it. */
    @Test
    void closeFsyncsTheActiveSegmentEvenIfSealingFails() throws Exception {
        reopen(Options.defaults()
                .mergePolicy(MergePolicy.manual())
                .segmentLength(4096)
                .durability(Durability.OS));
        store.put(KEY, new byte[4000]);
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, "0000000000000001.seg"::equals);
        store.put(KEY, VALUE);
        gate.awaitArrivals(1); // the sealer
        int before = directory.count(FileOp.FORCE, "0000000000000002.seg"::equals);
        directory.fail(FileOp.CREATE, "MANIFEST.tmp"::equals, new IOException("Input/output error"));
        directory.open(gate);
        store.close();
        assertEquals(before + 1, directory.count(FileOp.FORCE, "0000000000000002.seg"::equals));
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertFalse(store.recoveryReport().clean());
        assertArrayEquals(VALUE, store.get(KEY));
    }

    /** Otherwise another process could recover files that this one is still writing. */
    @Test
    void closeHoldsTheStoreLockUntilItsLastFileOperation() {
        store.put(KEY, VALUE, WriteOptions.defaults().durability(Durability.OS));
        List<String> unguarded = new CopyOnWriteArrayList<>();
        AtomicInteger asked = new AtomicInteger();
        Set<FileOp> changes =
                EnumSet.of(FileOp.CREATE, FileOp.WRITE, FileOp.EXTEND, FileOp.RENAME, FileOp.FORCE, FileOp.FORCE_NAMES);
        directory.rule((act, name, position, length) -> {
            if (changes.contains(act)) {
                asked.incrementAndGet();
                try (Stave other = Stave.open(path)) {
                    unguarded.add(
                            act + " of " + name + " beside " + other.stats().keys() + " keys");
                } catch (StoreLockedException e) {
                    assertEquals(path.toString(), e.store());
                }
            }
        });
        store.close();
        assertEquals(List.of(), unguarded);
        assertTrue(asked.get() > 5, asked + " changes");
    }

    /** The failure is reported, but the store still closes and can be reopened. */
    @Test
    void closeReleasesLockAndMemoryAfterAnyFailure() throws IOException {
        for (FileOp act : List.of(FileOp.FORCE, FileOp.CLOSE, FileOp.FORCE_NAMES, FileOp.CREATE, FileOp.RENAME)) {
            store.put(KEY, VALUE, WriteOptions.defaults().durability(Durability.OS));
            GateDirectory.Rule rule = directory.fail(act, name -> true, new IOException("Input/output error"));
            try {
                store.close();
            } catch (StaveException e) {
                assertTrue(e.getMessage() != null);
            }
            directory.remove(rule);
            assertEquals(0, directory.mappings(), act.toString());
            open(Options.defaults().mergePolicy(MergePolicy.manual()));
            assertArrayEquals(VALUE, store.get(KEY));
        }
    }

    @Test
    void closeCompletesInFlightWritesAndRejectsNewOnes() throws Exception {
        store.put(KEY, VALUE);
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        Background<Long> leader = Background.run(() -> store.put(KEY, "1".getBytes(UTF_8)));
        gate.awaitArrivals(1);
        Background<Long> follower = Background.run(() -> store.put(KEY, "2".getBytes(UTF_8)));
        follower.awaitParkedOn(WriteRequest.class);
        CompletableFuture<Long> async = store.putAsync(KEY, "3".getBytes(UTF_8));
        Background<Boolean> closer = Background.start(store::close).awaitWaiting();
        Background.await(() -> refused(() -> store.putAsync("x".getBytes(UTF_8), VALUE)));
        assertFalse(leader.done() || follower.done() || closer.done() || async.isDone());
        directory.open(gate);
        long first = leader.join();
        assertEquals(first + 1, follower.join());
        assertEquals(first + 2, async.get(10, TimeUnit.MINUTES));
        closer.join();
        assertTrue(async.isDone());
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertArrayEquals("3".getBytes(UTF_8), store.get(KEY));
    }

    private static boolean refused(Runnable call) {
        try {
            call.run();
            return false;
        } catch (StoreClosedException e) {
            return true;
        }
    }

    @Test
    void closeRejectsWritersBlockedOnAFullQueue() throws Exception {
        reopen(Options.defaults().mergePolicy(MergePolicy.manual()).asyncBytes(64 * 1024));
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<Long> large = store.putAsync(KEY, new byte[WriteRequest.LARGE + 1]);
        gate.awaitArrivals(1);
        List<Background<CompletableFuture<Long>>> waiting = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            waiting.add(Background.run(() -> store.putAsync(KEY, VALUE)).awaitWaiting());
        }
        Background<Boolean> closer = Background.start(store::close);
        for (Background<CompletableFuture<Long>> writer : waiting) {
            assertThrows(StoreClosedException.class, writer::join);
        }
        directory.open(gate);
        assertTrue(large.get(10, TimeUnit.MINUTES) > 0);
        closer.join();
    }

    @Test
    void allFuturesAreDoneWhenCloseReturns() {
        List<CompletableFuture<Long>> futures = new ArrayList<>();
        for (int i = 0; i < 1000; i++) {
            futures.add(store.putAsync(("key " + i).getBytes(UTF_8), VALUE));
        }
        store.close();
        for (CompletableFuture<Long> future : futures) {
            assertTrue(future.isDone() && !future.isCompletedExceptionally());
        }
    }

    @Test
    void closeMayBeCalledFromACallback() throws Exception {
        store.put(KEY, VALUE);
        GateDirectory.Gate gate =
                directory.hold(FileOp.FORCE, GateDirectory::segment); // or the callback might run on this thread
        CompletableFuture<Boolean> closed = store.putAsync(KEY, VALUE).thenApply(version -> {
            store.close();
            return refused(() -> store.get(KEY));
        });
        directory.open(gate);
        assertTrue(closed.get(10, TimeUnit.MINUTES));
        store.close();
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertArrayEquals(VALUE, store.get(KEY));
    }

    /** The closing thread waits for the callback, so the callback must not wait for that thread. */
    @Test
    void concurrentCloseInAndOutsideCallbackDoesNotDeadlock() throws Exception {
        for (int round = 0; round < 10; round++) {
            CompletableFuture<Void> inCallback = new CompletableFuture<>();
            CompletableFuture<Void> go = new CompletableFuture<>();
            store.put(KEY, VALUE);
            GateDirectory.Gate gate =
                    directory.hold(FileOp.FORCE, GateDirectory::segment); // or the callback might run on this thread
            CompletableFuture<Void> closed = store.putAsync(KEY, VALUE).thenAccept(version -> {
                inCallback.complete(null);
                go.join();
                store.close();
            });
            directory.open(gate);
            inCallback.get(10, TimeUnit.MINUTES);
            Background<Boolean> closer = Background.start(store::close);
            Background.await(() -> closer.done() || waitsIn(closer.thread(), "Worker"));
            go.complete(null);
            closed.get(10, TimeUnit.MINUTES);
            closer.join();
            open(Options.defaults().mergePolicy(MergePolicy.manual()));
        }
    }

    @Test
    void concurrentCloseCallsAllWaitForCompletion() throws Exception {
        store.put(KEY, VALUE);
        GateDirectory.Gate gate = directory.hold(FileOp.RENAME, name -> true);
        List<Background<Boolean>> closers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            closers.add(Background.start(store::close));
        }
        gate.awaitArrivals(1);
        closers.forEach(Background::awaitWaiting);
        assertTrue(closers.stream().noneMatch(Background::done));
        directory.open(gate);
        for (Background<Boolean> closer : closers) {
            closer.join();
        }
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
    }

    /** Close releases a writer that is blocked on the completion of futures, and rejects its write. */
    @Test
    void closeRejectsAsyncWritersBlockedOnAFullQueue() throws Exception {
        reopen(Options.defaults().mergePolicy(MergePolicy.manual()).asyncBytes(64 * 1024));
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<Long> first = store.putAsync(KEY, new byte[60 * 1024]);
        gate.awaitArrivals(1);
        Background<CompletableFuture<Long>> blocked = Background.run(() -> store.putAsync(
                        KEY, new byte[60 * 1024], WriteOptions.defaults().overflow(Overflow.BLOCK)))
                .awaitWaiting();
        Background<Boolean> closer = Background.start(store::close);
        assertThrows(StoreClosedException.class, blocked::join);
        directory.open(gate);
        assertTrue(first.get(10, TimeUnit.MINUTES) > 0);
        closer.join();
    }

    @Test
    void closeCancelsARunningMerge() throws Exception {
        reopen(Options.defaults().mergePolicy(MergePolicy.manual()).segmentLength(4096));
        for (int i = 0; i < 100; i++) {
            store.put(KEY, new byte[100]);
        }
        GateDirectory.Gate gate = directory.hold(FileOp.READ, GateDirectory::segment);
        AtomicBoolean ended = new AtomicBoolean();
        Background<Boolean> merge = Background.start(() -> {
            assertThrows(StoreClosedException.class, () -> store.merge());
            ended.set(true);
        });
        gate.awaitArrivals(1);
        Background<Boolean> closer = Background.start(() -> {
            store.close();
            assertTrue(ended.get() || merge.thread().isAlive());
        });
        closer.awaitWaitingIn(Merger.class);
        directory.open(gate);
        merge.join();
        closer.join();
        assertEquals(0, directory.mappings());
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertEquals(100, store.get(KEY).length);
        assertTrue(store.recoveryReport().clean());
    }

    @Test
    void closeCompletesOnAnInterruptedThread() throws IOException {
        store.put(KEY, VALUE, WriteOptions.defaults().durability(Durability.OS));
        Thread.currentThread().interrupt();
        store.close();
        assertTrue(Thread.interrupted());
        assertEquals(0, directory.mappings());
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
        assertTrue(store.recoveryReport().clean());
        assertArrayEquals(VALUE, store.get(KEY));
        assertThrows(
                StoreIOException.class,
                () -> Stave.open(
                        path.resolve("nothing"),
                        Options.defaults().mergePolicy(MergePolicy.manual()).createIfMissing(false)));
    }
}
