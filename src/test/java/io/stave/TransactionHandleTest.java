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
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.transaction.Turns;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The table starts with the keys 10, 20 and 30, each with the value 0. */
@ExtendWith(QuietLog.class)
class TransactionHandleTest {

    private static final WriteOptions SYNC = WriteOptions.defaults().durability(Durability.SYNC);
    private static final WriteOptions BRIEF = WriteOptions.defaults().timeToLive(Duration.ofMillis(10));

    private final TestClock clock = new TestClock(1000);
    private final Options options = Options.defaults()
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .snapshotBytes(64 << 10)
            .clock(clock);
    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, options, THREADED);
    private final TypedStave<Integer, Integer> table = store.space("t").typed(Codec.INTEGER, Codec.INTEGER);

    @BeforeEach
    void fill() {
        table.asMap().putAll(Map.of(10, 0, 20, 0, 30, 0));
    }

    @AfterEach
    void close() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private List<Integer> keys(Transaction tx, int from, int to) {
        try (Range.Cursor<Integer> keys = tx.on(table).range(from, to).keys()) {
            return keys.stream().toList();
        }
    }

    private void assertConflict(TransactionHandle tx) {
        tx.on(table).put(99, 1);
        assertThrows(TransactionConflictException.class, tx::commit);
        assertNull(table.get(99));
        assertFalse(tx.isOpen());
    }

    private void assertCommits(TransactionHandle tx) {
        tx.on(table).put(99, 1);
        long version = tx.commit();
        assertEquals(version, table.getEntry(99).version());
    }

    @ParameterizedTest
    @EnumSource
    void readsSeeOwnWritesOverTheStateAtTheBeginning(Isolation isolation) {
        try (TransactionHandle tx = store.begin(isolation)) {
            table.asMap().putAll(Map.of(10, 1, 15, 1));
            table.delete(20);
            store.merge();
            tx.on(table).put(25, 2);
            tx.on(table).delete(30);
            assertEquals(0, tx.on(table).get(10));
            assertNull(tx.on(table).get(15));
            assertEquals(List.of(10, 20, 25), keys(tx, 0, 100));
        }
        assertEquals(Map.of(10, 1, 15, 1, 30, 0), table.asMap());
    }

    @Test
    void commitHasItsDurabilityAndReturnsTheLastVersion() {
        try (TransactionHandle tx = store.begin()) {
            tx.on(table).put(1, 1);
            tx.on(table).put(2, 1);
            long fsyncs = store.stats().commits().forces();
            long version = tx.commit(Durability.SYNC);
            assertEquals(version, store.stats().lastVersion());
            assertTrue(store.stats().commits().forces() > fsyncs);
        }
        assertEquals(1, table.get(1));
    }

    @Test
    void endedHandleRejectsEverythingButRollback() {
        TransactionHandle tx = store.begin();
        Range.Cursor<Integer> cursor = tx.on(table).range(null, null).keys();
        assertEquals(10, cursor.next());
        assertEquals(Stave.NO_VERSION, tx.commit());
        tx.rollback();
        assertThrows(IllegalStateException.class, tx::commit);
        assertThrows(IllegalStateException.class, cursor::hasNext);
        assertThrows(IllegalStateException.class, () -> tx.on(table).get(10));
        assertThrows(IllegalStateException.class, () -> tx.on(table).put(10, 1));
        cursor.close();
    }

    static Stream<Named<Consumer<TypedStave<Integer, Integer>>>> changesOfTheRange() {
        return Stream.of(
                Named.of("insert", table -> table.put(15, 1)),
                Named.of("insert at the end", table -> table.put(24, 1)),
                Named.of("overwrite", table -> table.put(20, 0)),
                Named.of("delete", table -> table.delete(20)),
                Named.of("delete and insert", table -> {
                    table.delete(20);
                    table.put(21, 0);
                }));
    }

    @ParameterizedTest
    @MethodSource("changesOfTheRange")
    void changeBetweenTheBeginningAndTheFirstReadOfARangeIsAConflict(Consumer<TypedStave<Integer, Integer>> change) {
        for (boolean merged : new boolean[] {false, true}) {
            table.deleteRange(null, null);
            fill();
            try (TransactionHandle tx = store.begin()) {
                change.accept(table);
                if (merged) {
                    store.merge();
                }
                assertEquals(List.of(10, 20), keys(tx, 0, 25));
                assertConflict(tx);
            }
        }
    }

    @Test
    void mergesAndWritesBeyondWhatWasReadAreNoConflict() {
        table.put(30, 0);
        try (TransactionHandle tx = store.begin()) {
            assertEquals(10, tx.on(table).range(null, null).first().key());
            assertEquals(0, tx.on(table).get(30));
            tx.on(table).put(20, 2);
            assertFalse(store.merge().isEmpty());
            table.put(11, 1);
            table.put(20, 1);
            assertCommits(tx);
        }
        assertEquals(2, table.get(20));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void pendingWriteIsInvisibleButConflictsAndTheNextTransactionSeesIt(boolean readsRange) throws Exception {
        Gate fsync = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<Long> pending =
                store.putAsync(table.space().key(Codec.INTEGER.encode(15)), Codec.INTEGER.encode(1), SYNC);
        Background<Integer> retry;
        try {
            fsync.awaitArrivals(1);
            TransactionHandle tx = store.begin();
            assertTrue(readsRange ? keys(tx, 11, 19).isEmpty() : tx.on(table).get(15) == null);
            retry = Background.run(() -> {
                        assertConflict(tx);
                        try (TransactionHandle next = store.begin()) {
                            return next.on(table).get(15);
                        }
                    })
                    .awaitWaiting();
        } finally {
            directory.open(fsync);
        }
        assertEquals(1, retry.join());
        assertTrue(pending.join() > 0);
    }

    /**
     * The first task holds the leader until the write and the second task share a group, which that task holds open.
     */
    @Test
    void writeInTheSnapshotIsNoConflictWhileItsGroupIsStillFinishing() throws Exception {
        WriteQueue queue = ((Engine) store).transactions().queue();
        CompletableFuture<Boolean> gathered = new CompletableFuture<>();
        CompletableFuture<Boolean> finish = new CompletableFuture<>();
        Background.start(() -> queue.atBarrier(gathered::join)).awaitWaiting();
        store.putAsync(table.space().key(Codec.INTEGER.encode(15)), Codec.INTEGER.encode(1));
        Background.start(() -> queue.atBarrier(finish::join)).awaitWaiting();
        gathered.complete(true);
        Background<Boolean> commit;
        try {
            Background.await(() -> table.contains(15));
            TransactionHandle tx = store.begin();
            assertEquals(List.of(15), keys(tx, 11, 19));
            commit = Background.start(() -> assertCommits(tx)).awaitWaiting();
        } finally {
            finish.complete(true);
        }
        commit.join();
    }

    /** Starts a group of its own, with more writes than a commit sorts under the writers' lock. */
    private CompletableFuture<BatchResult> startLongBatch(String space) {
        TypedStave<Integer, String> other = store.space(space).typed(Codec.INTEGER, Codec.STRING);
        Batch batch = new Batch();
        IntStream.range(0, 5000).forEach(key -> batch.put(other, key, "x".repeat(50)));
        return store.applyAsync(batch, SYNC);
    }

    /** The commit is admitted while the last batch is pending, so it has not waited for that one. */
    @ParameterizedTest
    @EnumSource
    void commitOfSeveralRangesWaitsOnlyOnceForManyPendingWrites(Isolation isolation) throws Exception {
        WriteQueue queue = ((Engine) store).transactions().queue();
        store.dropRange(new byte[] {1}, new byte[] {2}); // the first drop changes the format, which waits too
        TransactionHandle tx = store.begin(isolation);
        for (byte from = 10; from < 40; from += 10) {
            assertNull(tx.prefix(new byte[] {from}).first());
            tx.dropRange(new byte[] {from}, new byte[] {from, 1});
        }
        Background.await(() -> store.stats().unfinishedDrops() == 0);
        // Barriers hold the leader. A gate on fsyncs would also catch those of background threads.
        Gate first = new Gate();
        Gate second = new Gate();
        List<CompletableFuture<BatchResult>> batches = new ArrayList<>();
        Background<Long> commit;
        try {
            Background.start(() -> queue.atBarrier(first::pass));
            first.awaitArrivals(1);
            batches.add(startLongBatch("x"));
            commit = Background.<Long>run(tx::commit).awaitParkedOn(WriteRequest.class);
            batches.add(startLongBatch("y"));
            Background.start(() -> queue.atBarrier(second::pass)).awaitParkedOn(WriteRequest.class);
            batches.add(startLongBatch("z"));
            long last = queue.lastSequence();
            first.open();
            Background.await(() -> queue.lastSequence() >= last + 3);
        } finally {
            first.open();
            second.open();
        }
        assertTrue(commit.join() > 0);
        batches.forEach(batch -> assertTrue(batch.join().applied()));
    }

    @ParameterizedTest
    @EnumSource
    void transactionWithoutWritesNeverConflicts(Isolation isolation) {
        try (TransactionHandle tx = store.begin(isolation)) {
            assertEquals(0, tx.on(table).get(10));
            assertEquals(3, keys(tx, 0, 100).size());
            table.deleteRange(null, null);
            assertEquals(Stave.NO_VERSION, tx.commit());
        }
    }

    @Test
    void writeSkewConflictsOnlyIfSerializable() {
        try (TransactionHandle serializable = store.begin();
                TransactionHandle snapshot = store.begin(Isolation.SNAPSHOT)) {
            assertEquals(0, serializable.on(table).get(10) + snapshot.on(table).get(10));
            assertEquals(3, keys(snapshot, 0, 50).size());
            table.put(10, 1);
            assertConflict(serializable);
            assertCommits(snapshot);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {10, 15, -20})
    void keyWrittenByBothSidesConflictsUnderSnapshotIsolation(int key) {
        try (TransactionHandle tx = store.begin(Isolation.SNAPSHOT)) {
            tx.on(table).put(Math.abs(key), 2);
            if (key < 0) {
                table.delete(-key);
            } else {
                table.put(key, 1);
            }
            assertConflict(tx);
        }
    }

    @Test
    void keyThatExpiresStaysVisibleButCountsAsChanged() {
        table.put(15, 1, BRIEF);
        try (TransactionHandle point = store.begin();
                TransactionHandle range = store.begin();
                TransactionHandle snapshot = store.begin(Isolation.SNAPSHOT)) {
            clock.advance(10);
            assertEquals(1, point.on(table).get(15));
            assertEquals(List.of(15), keys(range, 11, 19));
            assertConflict(point);
            assertConflict(range);
            snapshot.on(table).put(15, snapshot.on(table).get(15) + 1);
            assertConflict(snapshot);
        }
    }

    @Test
    void keyThatTheClockRevivesInARangeIsAConflict() {
        table.put(15, 1, BRIEF.timeToLive(Duration.ofDays(1)));
        clock.advance(Duration.ofDays(1).toMillis());
        try (TransactionHandle tx = store.begin()) {
            clock.advance(-1);
            assertEquals(List.of(), keys(tx, 11, 19));
            assertConflict(tx);
        }
    }

    @Test
    void handleAndItsCursorPassBetweenThreads() throws Exception {
        TransactionHandle tx = Background.run(store::begin).join();
        Range.Cursor<Integer> cursor = tx.on(table).range(null, null).keys();
        assertEquals(10, Background.run(cursor::next).join());
        assertEquals(20, cursor.next());
        Background.start(() -> assertCommits(tx)).join();
    }

    @Test
    void threadCanMixHandlesAndFunctionsOfSeveralStores() {
        try (Stave other = Engine.open(new SimulatedDirectory(), options, INLINE);
                TransactionHandle outer = store.begin();
                TransactionHandle elsewhere = other.begin()) {
            elsewhere.put(new byte[1], new byte[1]);
            assertEquals(0, outer.on(table).get(30));
            store.runInTransaction(function -> {
                function.on(table).put(10, 1);
                try (TransactionHandle inner = store.begin()) {
                    inner.on(table).put(20, 1);
                    inner.commit();
                }
            });
            assertCommits(outer);
            assertEquals(1, elsewhere.commit());
        }
        assertEquals(Map.of(10, 1, 20, 1, 30, 0, 99, 1), table.asMap());
    }

    /** Runs an action in the second attempt of a function, which then has a claim on the key 10. */
    private void whileAFunctionHasItsTurn(Runnable action) {
        AtomicInteger attempts = new AtomicInteger();
        store.runInTransaction(tx -> {
            tx.on(table).put(10, tx.on(table).get(10) + 1);
            if (attempts.incrementAndGet() == 1) {
                CompletableFuture.runAsync(() -> table.put(10, 5)).join();
                Turns.outlastUnqueuedRetries();
            } else if (attempts.get() == 2) {
                action.run();
            }
        });
    }

    @Test
    void commitWaitsForAFunctionThatHasItsTurn() throws Exception {
        TransactionHandle tx = store.begin();
        tx.on(table).put(10, 100);
        AtomicReference<Background<Long>> commit = new AtomicReference<>();
        whileAFunctionHasItsTurn(() -> {
            commit.set(Background.<Long>run(tx::commit).awaitWaiting());
            assertFalse(commit.get().done());
        });
        commit.get().join();
        assertEquals(100, table.get(10));
    }

    @Test
    void commitDoesNotWaitForAFunctionOnItsOwnThread() {
        TransactionHandle tx = store.begin();
        tx.on(table).put(10, 100);
        whileAFunctionHasItsTurn(tx::commit);
        assertEquals(101, table.get(10));
        assertEquals(0, store.stats().transactions().queuedNanos());
    }

    @Test
    void statisticsShowTheOpenHandles() {
        try (Snapshot unrelated = store.snapshot();
                TransactionHandle first = store.begin();
                TransactionHandle second = store.begin()) {
            long between = System.nanoTime();
            assertEquals(2, store.stats().transactions().open());
            long minAge = System.nanoTime() - between;
            assertTrue(store.stats().transactions().oldestNanos() >= minAge);
            assertEquals(0, first.on(table).get(10));
            second.on(table).put(10, 1);
            second.commit();
            assertConflict(first);
            assertEquals(new Stats.Transactions(1, 1, 0, 0, 0, 0), store.stats().transactions());
        }
    }

    @Test
    void handleWhoseSnapshotHasOverflowedWritesNothing() {
        Batch batch = new Batch();
        IntStream.range(100, 5000).forEach(key -> batch.put(table, key, 0));
        store.apply(batch);
        try (TransactionHandle tx = store.begin()) {
            tx.on(table).put(99, 1);
            store.apply(batch);
            assertThrows(SnapshotOverflowException.class, () -> tx.on(table).get(99));
            assertThrows(SnapshotOverflowException.class, tx::commit);
        }
        assertNull(table.get(99));
    }

    @Test
    void handleOfAClosedStoreFails() {
        try (TransactionHandle tx = store.begin()) {
            tx.on(table).put(99, 1);
            store.close();
            assertThrows(StoreClosedException.class, () -> tx.on(table).put(98, 1));
            assertThrows(StoreClosedException.class, tx::commit);
        }
        assertThrows(StoreClosedException.class, store::begin);
    }

    @Test
    void handleThatHasExceededTheSizeLimitCannotCommit() {
        byte[] value = new byte[Stave.MAX_VALUE_LENGTH];
        try (TransactionHandle tx = store.begin()) {
            assertThrows(
                    IllegalArgumentException.class,
                    () -> IntStream.range(0, 4).forEach(key -> tx.put(Codec.INTEGER.encode(key), value)));
            assertThrows(IllegalArgumentException.class, tx::commit);
        }
        assertEquals(3, store.stats().keys());
    }

    @Test
    void readsUnderSnapshotIsolationCountTowardNoLimit() {
        byte[] key = new byte[Stave.MAX_KEY_LENGTH];
        try (TransactionHandle tx = store.begin(Isolation.SNAPSHOT)) {
            for (int i = 0; i < 1100; i++) {
                assertNull(tx.get(ByteBuffer.wrap(key).putInt(i).array()));
            }
            assertCommits(tx);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void endedHandleKeepsNoWrites(boolean commits) {
        TransactionHandle tx = store.begin();
        WriteOptions ofTheWrite = WriteOptions.defaults().timeToLive(Duration.ofDays(1));
        WeakReference<WriteOptions> buffered = new WeakReference<>(ofTheWrite);
        tx.on(table).put(99, 1, ofTheWrite);
        ofTheWrite = null;
        if (commits) {
            tx.commit();
        }
        tx.close();
        Background.await(() -> {
            System.gc();
            return buffered.get() == null;
        });
        assertFalse(tx.isOpen());
    }

    @Test
    void rollbackOnAnotherThreadFailsARunningReadAsAnEndedTransaction() throws Exception {
        for (int i = 0; i < 50; i++) {
            TransactionHandle tx = store.begin();
            AtomicInteger reads = new AtomicInteger();
            Background<Boolean> user = Background.start(() -> {
                while (tx.on(table).get(10) == 0) {
                    reads.incrementAndGet();
                }
            });
            Background.await(() -> reads.get() > 0);
            tx.rollback();
            assertThrows(IllegalStateException.class, user::join);
        }
    }

    @Test
    void leakedHandleIsReportedAndFreed() {
        Logger log = Logger.getLogger("io.stave");
        List<LogRecord> records = new CopyOnWriteArrayList<>();
        Handler handler = new Handler() {
            @Override
            public void publish(LogRecord record) {
                if (record.getMessage().contains("a transaction that began")) {
                    records.add(record);
                }
            }

            @Override
            public void flush() {}

            @Override
            public void close() {}
        };
        Level level = log.getLevel();
        log.setLevel(Level.WARNING);
        log.addHandler(handler);
        try {
            beginAndForget();
            Background.await(() -> {
                System.gc();
                return !records.isEmpty();
            });
        } finally {
            log.removeHandler(handler);
            log.setLevel(level);
        }
        assertTrue(Stream.of(records.get(0).getThrown().getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("beginAndForget")));
        assertEquals(0, store.stats().transactions().open());
        assertNull(table.get(99));
    }

    private void beginAndForget() {
        TransactionHandle tx = store.begin();
        assertEquals(10, tx.on(table).range(null, null).keys().next());
        tx.on(table).put(99, 1);
    }

    @Test
    void floorAndCeilingAreOneCallInEveryView() {
        try (Snapshot snapshot = store.snapshot();
                TransactionHandle tx = store.begin()) {
            for (TypedReader<Integer, Integer> view : List.of(table, table.in(snapshot), table.in(tx))) {
                TypedRange<Integer, Integer> up = view.range(10, 30);
                assertEquals(20, up.startAt(20).first().key());
                assertEquals(20, up.startAt(11).first().key());
                assertEquals(10, up.startAt(-5).first().key());
                assertNull(up.startAt(21).first());
                assertEquals(20, up.descending().startAt(20).first().key());
                assertEquals(10, up.descending().startAt(19).first().key());
                assertEquals(20, up.descending().startAt(30).first().key());
                assertNull(up.descending().startAt(9).first());
            }
            byte[] key = Codec.INTEGER.encode(20);
            for (Range all : List.of(
                    table.space().range(null, null),
                    snapshot.space("t").range(null, null),
                    table.space().in(tx).range(null, null))) {
                assertArrayEquals(key, all.startAt(key).first().key());
                assertArrayEquals(key, all.descending().startAt(key).first().key());
            }
        }
    }
}
