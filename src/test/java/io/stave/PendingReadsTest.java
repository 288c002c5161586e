package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.CrashStates;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.write.WriteRequest;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Functions read writes that are still pending, but no call reveals one before it is durable (I2). Each test holds a
 * group before its append. The table starts with 1 = 10 and 2 = 20.
 */
@ExtendWith(QuietLog.class)
class PendingReadsTest {

    private static final long NOW = 1_000_000;
    private static final WriteOptions OS = WriteOptions.defaults().durability(Durability.OS);
    private static final WriteOptions SECOND = WriteOptions.defaults().timeToLive(Duration.ofSeconds(1));

    private final TestClock clock = new TestClock(NOW);
    private final Options options =
            Options.defaults().clock(clock).blobThreshold(1000).blobChunkLength(512);
    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, options, THREADED);
    private final TypedStave<Integer, Long> table = table(store);
    private final GateDirectory.Gate gate = new GateDirectory.Gate();
    private final AtomicBoolean holds = new AtomicBoolean();
    private volatile boolean diskFull;

    private static TypedStave<Integer, Long> table(Stave store) {
        return store.space("table").typed(Codec.INTEGER, Codec.LONG);
    }

    @BeforeEach
    void fill() {
        table.put(1, 10L);
        table.put(2, 20L);
        directory.rule((operation, name, position, length) -> {
            boolean append =
                    operation == FileOp.WRITE && GateDirectory.segment(name) && (position + length) % 4096 != 0;
            if (append && Thread.currentThread().getName().equals("stave-commit") && holds.getAndSet(false)) {
                gate.pass();
                if (diskFull) {
                    throw new NoSpaceException("a segment", null);
                }
            }
        });
    }

    @AfterEach
    void close() {
        gate.open();
        try {
            store.close();
        } catch (StoreFailedException e) {
            // Some tests stop the store.
        }
    }

    private CompletableFuture<BatchResult> hold(Batch batch, WriteOptions how) throws InterruptedException {
        holds.set(true);
        CompletableFuture<BatchResult> pending = store.applyAsync(batch, how);
        gate.awaitArrivals(1);
        return pending;
    }

    private void hold(Batch batch) throws InterruptedException {
        var unused = hold(batch, WriteOptions.defaults());
    }

    /** Starts a call, and returns once it waits for a group. */
    private static <T> Background<T> waiting(Callable<T> call) {
        Background<T> started = Background.run(call).awaitParkedOn(WriteRequest.class);
        assertFalse(started.done(), "the call did not wait");
        return started;
    }

    private int fsyncs() {
        return directory.count(FileOp.FORCE, GateDirectory::segment);
    }

    /** Carries what a function has seen out of its call. */
    private static final class Seen extends Error {
        private static final long serialVersionUID = 1L;

        Seen(@Nullable Object value) {
            super(String.valueOf(value));
        }
    }

    private static <T> T fail(@Nullable Object seen) {
        throw new ArithmeticException(String.valueOf(seen));
    }

    /** Each way to leave a call. It reveals "null" if key 1 is deleted, and "10" if it is not. */
    static Stream<Named<Function<Stave, Object>>> exits() {
        return Stream.of(
                exit(
                        "single read",
                        (store, table) -> store.transaction(tx -> tx.on(table).get(1))),
                exit(
                        "contains",
                        (store, table) -> store.transaction(tx -> tx.on(table).contains(1) ? 10 : null)),
                exit(
                        "two reads",
                        (store, table) -> store.transaction(
                                tx -> tx.on(table).getAll(List.of(1, 2)).get(0))),
                exit(
                        "skipped delete",
                        (store, table) -> store.transaction(
                                tx -> tx.on(table).range(null, null).first().key() == 1 ? 10 : null)),
                exit(
                        "empty range",
                        (store, table) ->
                                store.transaction(tx -> tx.on(table).range(1, 2).count() == 1 ? 10 : null)),
                exit(
                        "exception after a single read",
                        (store, table) ->
                                store.transaction(tx -> fail(tx.on(table).get(1)))),
                exit(
                        "exception after a range",
                        (store, table) -> store.transaction(
                                tx -> fail(tx.on(table).range(1, 2).count() == 1 ? 10 : null))),
                exit(
                        "error",
                        (store, table) -> store.transaction(tx -> {
                            throw new Seen(tx.on(table).get(1));
                        })),
                exit("update that throws", (store, table) -> table.update(1, PendingReadsTest::fail)),
                exit("update that leaves a key absent", (store, table) -> table.update(1, value -> value)),
                exit(
                        "unsynced delete",
                        (store, table) -> store.transaction(
                                tx -> {
                                    tx.on(table).delete(3);
                                    return tx.on(table).range(1, 2).count() == 1 ? 10 : null;
                                },
                                OS)));
    }

    private interface Exit {
        @Nullable
        Object call(Stave store, TypedStave<Integer, Long> table);
    }

    private static Named<Function<Stave, Object>> exit(String name, Exit exit) {
        return Named.of(name, store -> {
            try {
                return String.valueOf(exit.call(store, table(store)));
            } catch (ArithmeticException | Seen e) {
                return e.getMessage();
            }
        });
    }

    @ParameterizedTest
    @MethodSource("exits")
    void whatACallRevealsSurvivesEveryCrashState(Function<Stave, Object> exit) throws Exception {
        hold(new Batch().delete(table, 1));
        Background<List<SimulatedDirectory>> call = waiting(() -> {
            assertEquals("null", exit.apply(store));
            synchronized (disk) {
                return CrashStates.of(disk.unsynced(), 2, 1).stream()
                        .map(disk::afterCrash)
                        .toList();
            }
        });
        assertEquals(10L, table.get(1), "plain reads see only published writes");
        gate.open();
        for (SimulatedDirectory crashed : call.join()) {
            try (Stave recovered = Engine.open(crashed, options, INLINE)) {
                assertNull(table(recovered).get(1));
            }
        }
    }

    @ParameterizedTest
    @MethodSource("exits")
    void callRunsAgainIfTheWriteThatItReadIsRolledBack(Function<Stave, Object> exit) throws Exception {
        hold(new Batch().delete(table, 1).put(table, 9, 90L));
        Background<Object> call = waiting(() -> exit.apply(store));
        diskFull = true;
        gate.open();
        assertEquals("10", call.join());
    }

    @ParameterizedTest
    @MethodSource("exits")
    void callFailsIfTheFsyncOfTheWriteThatItReadDoes(Function<Stave, Object> exit) throws Exception {
        hold(new Batch().delete(table, 1));
        Background<Object> call = waiting(() -> exit.apply(store));
        directory.fail(FileOp.FORCE, GateDirectory::segment, new IOException("EIO"));
        gate.open();
        assertEquals(0, assertThrows(StoreFailedException.class, call::join).getSuppressed().length);
    }

    /** The group is gone by the time of the commit, and its memory has been reused. */
    @Test
    void rollbackBeforeTheFunctionReturnsIsNoticed() throws Exception {
        CompletableFuture<BatchResult> pending = hold(new Batch().put(table, 1, 11L), WriteOptions.defaults());
        List<Long> seen = new ArrayList<>();
        diskFull = true;
        long result = store.transaction(tx -> {
            seen.add(tx.on(table).get(1));
            gate.open();
            assertInstanceOf(
                    StoreFullException.class,
                    pending.handle((ok, failure) -> failure).join());
            table.put(2, 22L);
            return tx.on(table).get(1);
        });
        assertEquals(List.of(11L, 10L), seen);
        assertEquals(10L, result);
    }

    @Test
    void conflictingCallsShareOneFsync() throws Exception {
        hold(new Batch().put(table, 1, 0L));
        List<Background<Long>> calls = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            calls.add(waiting(() -> table.increment(1, 1)));
            calls.add(waiting(() -> store.transaction(tx -> tx.on(table).increment(1, 1))));
        }
        int before = fsyncs();
        gate.open();
        List<Long> results = new ArrayList<>();
        for (Background<Long> call : calls) {
            results.add(call.join());
        }
        assertEquals(LongStream.rangeClosed(1, 8).boxed().toList(), results);
        assertEquals(2, fsyncs() - before);
    }

    @Test
    void callThatHadToRetryReleasesItsTurnBeforeItsFsync() throws Exception {
        hold(new Batch().put(table, 2, 0L));
        AtomicInteger attempts = new AtomicInteger();
        Background<Long> retried = waiting(() -> table.update(1, value -> {
            if (attempts.incrementAndGet() == 1) {
                var unused = store.applyAsync(new Batch().put(table, 1, 50L));
            }
            return value + 1;
        }));
        Background<Long> next = Background.run(() -> table.increment(1, 1)).awaitWaiting();
        assertEquals(Thread.State.WAITING, next.thread().getState(), "only the wait for a turn has a timeout");
        gate.open();
        assertEquals(List.of(51L, 52L), List.of(retried.join(), next.join()));
    }

    @Test
    void popsSeePendingPutsAndEachOther() throws Exception {
        hold(new Batch().put(table, 0, 5L).put(table, 2, 21L).put(table, 3, 30L).delete(table, 3));
        List<Background<TypedEntry<Integer, Long>>> pops = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            pops.add(waiting(() -> store.transaction(tx -> {
                TypedEntry<Integer, Long> head = tx.on(table).range(null, null).first();
                if (head != null) {
                    tx.on(table).delete(head.key());
                }
                return head;
            })));
        }
        gate.open();
        assertEquals(5L, pops.get(0).join().value());
        assertEquals(10L, pops.get(1).join().value());
        assertEquals(21L, pops.get(2).join().value());
        assertNull(pops.get(3).join());
    }

    @Test
    void snapshotsScansAndChangesSeeOnlyPublishedWrites() throws Exception {
        try (Snapshot snapshot = store.snapshot()) {
            hold(new Batch().put(table, 1, 11L));
            Background<Long> increment = waiting(() -> table.increment(1, 1));
            assertEquals(Map.of(1, 10L, 2, 20L), table.asMap());
            assertEquals(10L, table.in(snapshot).get(1));
            gate.open();
            assertEquals(12L, increment.join());
        }
    }

    @Test
    void readingAnUnsyncedWriteAddsNoFsync() throws Exception {
        var unused = hold(new Batch().put(table, 1, 11L), OS);
        Background<Long> read =
                waiting(() -> store.transaction(tx -> tx.on(table).get(1)));
        gate.open();
        assertEquals(11L, read.join());
        try (Stave recovered = Engine.open(disk.afterCrash(CrashState.syncedOnly()), options, INLINE)) {
            assertEquals(10L, table(recovered).get(1));
        }
    }

    @Test
    void pendingWritesExpire() throws Exception {
        hold(new Batch().put(table, 1, 11L, SECOND));
        List<Long> counts = new CopyOnWriteArrayList<>();
        Background<Long> call = waiting(() -> store.transaction(tx -> {
            counts.add(tx.on(table).range(1, 2).count());
            clock.set(NOW + 1000);
            return counts.size() == 1 ? 0 : tx.on(table).getOrDefault(1, -1L);
        }));
        gate.open();
        assertEquals(-1L, call.join());
        assertEquals(List.of(1L, 0L), counts);
    }

    @Test
    void pendingExpiryIsInherited() throws Exception {
        hold(new Batch().put(table, 1, 11L, SECOND).put(table, 2, 21L, SECOND).put(table, 3, 31L, SECOND));
        List<Background<Long>> calls = List.of(
                waiting(() -> table.increment(1, 1)),
                waiting(() -> table.put(2, 22L, WriteOptions.defaults().keepExpiry(true))),
                waiting(() -> table.setExpiry(3, Instant.ofEpochMilli(NOW + 1000))));
        int before = fsyncs();
        gate.open();
        for (int key = 1; key <= 3; key++) {
            calls.get(key - 1).join();
            assertEquals(Instant.ofEpochMilli(NOW + 1000), table.getEntry(key).expiry());
        }
        assertEquals(Map.of(1, 12L, 2, 22L, 3, 31L), table.asMap());
        assertEquals(2, fsyncs() - before, "no call waited for the first group before it wrote");
    }

    @Test
    void pendingBlobIsReadOnlyOnceItIsPublished() throws Exception {
        byte[] key = {1};
        byte[] large = new byte[2000];
        hold(new Batch().put(table, 1, 11L));
        Background<byte[]> update = waiting(() -> store.update(key, value -> large));
        AtomicInteger length = new AtomicInteger();
        Background<byte[]> read = waiting(() -> store.update(key, value -> {
            length.set(value.length);
            return value;
        }));
        assertEquals(0, length.get());
        gate.open();
        assertArrayEquals(large, update.join());
        assertArrayEquals(large, read.join());
        assertEquals(1, store.stats().blobs().count());
    }
}
