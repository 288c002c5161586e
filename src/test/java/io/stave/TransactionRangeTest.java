package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.Scheduler;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.TestClock;
import io.stave.engine.transaction.Turns;
import io.stave.engine.write.WriteRequest;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the ranges of a transaction return, and which writes make it run again. The store starts with 10, 20 and 30. */
class TransactionRangeTest {

    private static final long NOW = 1_000_000;
    private static final byte[] VALUE = {1};
    private static final WriteOptions SECOND = WriteOptions.defaults().timeToLive(Duration.ofSeconds(1));
    private static final WriteOptions SYNC = WriteOptions.defaults().durability(Durability.SYNC);

    private final TestClock clock = new TestClock(NOW);
    private final Turns.Clock nanoClock = new Turns.Clock();
    private final GateDirectory directory = new GateDirectory(new SimulatedDirectory());
    private final Stave store = Engine.open(
            directory,
            Options.defaults()
                    .clock(clock)
                    .durability(Durability.OS)
                    .blobThreshold(1000)
                    .blobChunkLength(512),
            new EngineSettings(Scheduler.SHARED, Long.MAX_VALUE, nanoClock, IndexSettings.DEFAULT));
    private final AtomicInteger attempts = new AtomicInteger();

    @BeforeEach
    void fill() {
        Stream.of(10, 20, 30).forEach(number -> store.put(key(number), VALUE));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] key(int number) {
        return new byte[] {(byte) number};
    }

    private static List<Integer> keys(Range range) {
        return range.keys().stream().map(key -> key[0] & 0xff).toList();
    }

    private static Range all(Transaction tx) {
        return tx.range(null, null);
    }

    private <R> R run(Function<Transaction, R> function) {
        attempts.set(0);
        return store.transaction(tx -> {
            attempts.incrementAndGet();
            return function.apply(tx);
        });
    }

    /** Returns whether an action of another thread, after the reads of the first attempt, causes a second one. */
    private boolean conflicts(Consumer<Transaction> reads, Runnable action) {
        return run(tx -> {
            reads.accept(tx);
            if (attempts.get() == 1) {
                CompletableFuture.runAsync(action).join();
            }
            return attempts.get() > 1;
        });
    }

    @Test
    void rangesSeeOwnWritesInBothDirections() {
        store.runInTransaction(tx -> {
            tx.put(key(200), VALUE);
            tx.put(key(20), new byte[] {2});
            tx.delete(key(10));
            tx.delete(key(11));
            assertEquals(List.of(20, 30, 200), keys(all(tx)));
            tx.put(key(5), VALUE);
            assertEquals(List.of(200, 30, 20, 5), keys(all(tx).descending()));
            assertEquals(List.of(20), keys(tx.range(key(6), key(30))));
            assertEquals(List.of(20, 5), keys(all(tx).descending().after(key(30))));
            assertEquals(List.of(200), keys(tx.prefix(key(200))));
            assertEquals(List.of(), keys(tx.range(key(200), key(5))));
            assertEquals(
                    List.of(
                            new Entry(key(20), new byte[] {2}, Transaction.UNCOMMITTED_VERSION),
                            store.getEntry(key(30))),
                    all(tx).after(key(5)).first(2));
        });
    }

    @Test
    void openCursorSeesWritesAheadOfItAndReturnsCopies() {
        List<Integer> seen = new ArrayList<>();
        store.runInTransaction(tx -> {
            for (byte[] key : all(tx).keys()) {
                seen.add((int) key[0]);
                key[0] = 0;
                tx.put(key(5), VALUE);
                tx.put(key(15), VALUE);
                tx.delete(key(20));
            }
        });
        assertEquals(List.of(10, 15, 30), seen);
        assertEquals(List.of(5, 10, 15, 30), run(tx -> keys(all(tx))));
    }

    @Test
    void loopThatKeepsPuttingAheadOfItsCursorFails() {
        byte[] value = new byte[4 << 20];
        Consumer<Transaction> endless = tx -> all(tx).keys().forEach(key -> tx.put(key(key[0] + 1), value));
        String message = assertThrows(IllegalArgumentException.class, () -> store.runInTransaction(endless))
                .getMessage();
        assertTrue(message.contains("ahead of it"), message);
    }

    @Test
    void keySpacesAndTypedViewsReadThroughTheTransaction() {
        KeySpace space = store.space("seats");
        TypedStave<String, Long> seats = space.typed(Codec.STRING, Codec.LONG);
        seats.put("a1", 1L);
        assertTrue(conflicts(
                tx -> {
                    tx.on(seats).put("a2", 2L);
                    assertEquals(
                            2L, seats.in(tx).prefix("a").descending().first().value());
                    assertArrayEquals(
                            Codec.STRING.encode("a2"),
                            space.in(tx).range(null, null).descending().first().key());
                    assertEquals(
                            attempts.get() + 1,
                            seats.in(tx).prefix("a").first(9).size());
                },
                () -> seats.put("a0", 0L)));
    }

    static Stream<Named<Consumer<Stave>>> writes() {
        return Stream.of(
                Named.of("insert", store -> store.put(key(15), VALUE)),
                Named.of("overwrite", store -> store.put(key(20), VALUE)),
                Named.of("delete", store -> store.delete(key(20))),
                Named.of("putIfAbsent", store -> store.putIfAbsent(key(15), VALUE)),
                Named.of("increment", store -> store.increment(key(15), 1)),
                Named.of("setExpiry", store -> store.setExpiry(key(20), Instant.MAX)),
                Named.of("putAsync", store -> store.putAsync(key(15), VALUE)),
                Named.of("deleteAsync", store -> store.deleteAsync(key(20))),
                Named.of(
                        "batch",
                        store -> store.apply(new Batch().put(key(99), VALUE).delete(key(20)))),
                Named.of("large batch", store -> store.apply(new Batch().put(key(15), new byte[300_000]))),
                Named.of("applyAsync", store -> store.applyAsync(new Batch().put(key(15), VALUE))),
                Named.of("blob", store -> store.put(key(15), new byte[2000])),
                Named.of("upload", store -> {
                    try (BlobUpload upload = store.beginUpload(key(15))) {
                        upload.write(0, ByteBuffer.wrap(VALUE));
                        upload.commit();
                    }
                }),
                Named.of("deleteRange", store -> store.deleteRange(key(15), key(25))),
                Named.of("transaction", store -> store.runInTransaction(tx -> tx.put(key(15), VALUE))));
    }

    @ParameterizedTest
    @MethodSource("writes")
    void everyKindOfWriteConflictsOnlyInThePartThatWasRead(Consumer<Stave> write) {
        assertTrue(conflicts(tx -> keys(tx.range(key(11), key(21))), () -> write.accept(store)));
        store.delete(key(15));
        fill();
        assertFalse(conflicts(tx -> all(tx).first(), () -> write.accept(store)));
    }

    @Test
    void conflictRangesEndExactlyWhereTheCursorsStopped() {
        Random random = new Random(1);
        for (int round = 0; round < 1500; round++) {
            int from = random.nextInt(40);
            int to = random.nextInt(40);
            int limit = random.nextInt(4);
            boolean descending = random.nextBoolean();
            int own = random.nextInt(40);
            int[] written = {random.nextInt(40), random.nextInt(40)};
            List<Integer> seen = new ArrayList<>();
            boolean conflicted = conflicts(
                    tx -> {
                        tx.put(key(own), VALUE);
                        Range range = tx.range(key(from), key(to));
                        List<Entry> first = (descending ? range.descending() : range).first(limit);
                        if (attempts.get() == 1) {
                            first.forEach(entry -> seen.add((int) entry.key()[0]));
                        }
                        tx.delete(key(own));
                    },
                    () -> store.apply(new Batch().put(key(written[0]), VALUE).delete(key(written[1]))));

            boolean expected = false;
            for (int key : written) {
                boolean reached = seen.size() < limit
                        || (limit > 0 && (descending ? key >= seen.get(limit - 1) : key <= seen.get(limit - 1)));
                expected |= from <= key && key < to && reached;
            }
            assertEquals(expected, conflicted, "round " + round);
        }
    }

    @Test
    void writesThatChangeNothingAndMergesDoNotConflict() {
        assertFalse(conflicts(tx -> keys(all(tx)), () -> {
            store.putIfAbsent(key(10), VALUE);
            store.delete(key(11));
            store.merge();
        }));
    }

    @Test
    void writeAheadOfAnOpenCursorConflictsOnceItsPositionIsRead() {
        List<Integer> seen = run(tx -> {
            Range.Cursor<byte[]> cursor = all(tx).keys();
            assertTrue(cursor.hasNext());
            if (attempts.get() == 1) {
                CompletableFuture.runAsync(() -> store.put(key(25), VALUE)).join();
            }
            return cursor.stream().map(key -> (int) key[0]).toList();
        });
        assertEquals(List.of(10, 20, 25, 30), seen);
    }

    @Test
    void slowTransactionSurvivesManyWritesElsewhere() {
        assertFalse(conflicts(tx -> all(tx).first(2), () -> {
            for (int i = 20_000; i > 0; i--) {
                store.put(new byte[] {21, (byte) (i >> 8), (byte) i}, VALUE);
            }
        }));
    }

    @Test
    void expiryConflictsOnlyInThePartThatWasRead() {
        List<Consumer<Transaction>> cursors = List.of(tx -> keys(all(tx)), tx -> all(tx).first(2));
        for (Consumer<Transaction> reads : cursors) {
            store.put(key(20), VALUE, SECOND);
            assertFalse(conflicts(reads, () -> clock.advance(999)));
            assertTrue(conflicts(reads, () -> clock.advance(1)));
            assertFalse(conflicts(reads, () -> clock.advance(1)));
        }
        store.put(key(10), VALUE, SECOND);
        assertFalse(conflicts(
                tx -> {
                    tx.put(key(5), VALUE); // the store's cursor is at 10 when this key is returned
                    all(tx).first();
                },
                () -> clock.advance(1000)));
    }

    @Test
    void keyThatReappearsWhenTheClockIsSetBackConflicts() {
        Options options = Options.defaults().clock(clock).mergePolicy(MergePolicy.manual());
        try (Stave unswept = Engine.open(new SimulatedDirectory(), options, INLINE)) {
            unswept.put(key(20), VALUE, SECOND);
            clock.advance(1000);
            assertEquals(List.of(20), unswept.<List<Integer>>transaction(tx -> {
                List<Integer> seen = keys(all(tx));
                clock.set(NOW);
                return seen;
            }));
        }
    }

    /** The second count is beyond what a new cursor sorts, so it waits before it reads. */
    @ParameterizedTest
    @ValueSource(ints = {0, 5000})
    void writeThatWasPendingWhenTheCursorStartedIsAwaitedAndSeen(int others) throws Exception {
        Batch batch = new Batch().put(key(15), VALUE);
        for (int i = 0; i < others; i++) {
            batch.put(key(99), VALUE);
        }
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<BatchResult> pending = store.applyAsync(batch, SYNC);
        gate.awaitArrivals(1);
        Background<List<Integer>> reader =
                Background.run(() -> run(tx -> keys(tx.range(null, key(50))))).awaitParkedOn(WriteRequest.class);
        int attemptsWhilePending = attempts.get();
        directory.open(gate);

        assertEquals(List.of(10, 15, 20, 30), reader.join());
        assertEquals(1, attemptsWhilePending);
        assertEquals(1, attempts.get());
        assertTrue(pending.join().applied());
    }

    @Test
    void pendingWriteOutsideThePartThatWasReadDelaysNoReader() throws Exception {
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        CompletableFuture<Long> pending = store.putAsync(key(40), VALUE, SYNC);
        gate.awaitArrivals(1);
        Background<Entry> reader =
                Background.run(() -> run(tx -> all(tx).first())).awaitParkedOn(WriteRequest.class);
        boolean done = reader.done();
        directory.open(gate);
        pending.join();
        assertTrue(done);
        assertEquals(1, attempts.get());
    }

    @Test
    void deletesThatAreResubmittedAfterAFullDiskDoNotConflictWithThemselves() {
        AtomicBoolean full = new AtomicBoolean(true);
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.WRITE && GateDirectory.segment(name) && length < 100 && full.getAndSet(false)) {
                throw new NoSpaceException("a segment", null);
            }
        });
        assertFalse(conflicts(tx -> tx.delete(all(tx).first().key()), () -> {}));
        assertFalse(full.get());
        assertNull(store.get(key(10)));
    }

    @Test
    void exceptionIsRetriedOnlyIfARangeHasChanged() {
        RuntimeException failure = new RuntimeException("sold out");
        Function<Transaction, Object> function = tx -> {
            keys(all(tx));
            if (attempts.get() == 1) {
                CompletableFuture.runAsync(() -> store.delete(key(20))).join();
            }
            throw failure;
        };
        assertSame(failure, assertThrows(RuntimeException.class, () -> run(function)));
        assertEquals(2, attempts.get());
    }

    @Test
    void singlePointReadDoesNotSkipTheValidationOfARange() {
        assertTrue(conflicts(
                tx -> {
                    tx.get(key(10));
                    keys(all(tx));
                },
                () -> store.delete(key(20))));
    }

    @Test
    void repeatedDirectWriteIntoARangeIsRefused() {
        assertThrows(
                IllegalStateException.class,
                () -> run(tx -> store.put(all(tx).first().key(), VALUE)));
        assertEquals(2, attempts.get());
        assertTrue(conflicts(
                tx -> {
                    all(tx).first();
                    store.put(key(40), VALUE); // beyond the closed cursor
                },
                () -> store.put(key(5), VALUE)));
    }

    @Test
    void rangesAndCursorsWorkOnlyInsideTheFunctionAndOnItsThread() {
        List<Runnable> uses = run(tx -> {
            Range range = all(tx);
            Range.Cursor<Entry> cursor = range.entries();
            assertTrue(cursor.hasNext());
            List<Runnable> calls = List.of(() -> all(tx), range::keys, cursor::next, cursor::skipDamage);
            CompletableFuture.runAsync(
                            () -> calls.forEach(call -> assertThrows(IllegalStateException.class, call::run)))
                    .join();
            return calls;
        });
        uses.forEach(call -> assertThrows(IllegalStateException.class, call::run));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void loopOfPopsReadsEachEntryOnce(boolean descending) {
        TypedStave<Integer, Integer> jobs = store.space("jobs").typed(Codec.INTEGER, Codec.INTEGER);
        int count = 300;
        IntStream.range(0, count).forEach(job -> jobs.put(job, job));
        store.runInTransaction(tx -> {
            TypedRange<Integer, Integer> all = tx.on(jobs).range(null, null);
            for (int i = 0; i < count; i++) {
                int job = (descending ? all.descending() : all).first().key();
                assertEquals(descending ? count - 1 - i : i, job);
                tx.on(jobs).delete(job);
            }
            assertNull(all.first());
            tx.on(jobs).put(7, 7);
            assertEquals(7, all.first().key());
        });
        assertEquals(count, store.stats().operations().hits());
    }

    @Test
    void writeAmongKeysThatALoopHasPoppedConflicts() {
        assertTrue(conflicts(
                tx -> {
                    for (Entry head = all(tx).first(); head != null; head = all(tx).first()) {
                        tx.delete(head.key());
                    }
                },
                () -> store.put(key(5), VALUE)));
        assertEquals(List.of(), keys(store.range(null, null)));
    }

    @Test
    void randomCursorsPutsAndDeletesMatchASortedSet() {
        Random random = new Random(1);
        NavigableSet<Integer> model = new TreeSet<>(List.of(10, 20, 30));
        for (int round = 0; round < 100; round++) {
            store.runInTransaction(tx -> {
                for (int step = 0; step < 40; step++) {
                    int from = random.nextInt(40);
                    int to = from + random.nextInt(40);
                    boolean descending = random.nextBoolean();
                    NavigableSet<Integer> part = model.subSet(from, true, to, false);
                    Range range = tx.range(key(from), key(to));
                    Entry first = (descending ? range.descending() : range).first();
                    assertEquals(
                            descending ? part.pollLast() : part.pollFirst(),
                            first == null ? null : (Integer) (int) first.key()[0]);
                    if (first != null) {
                        tx.delete(first.key());
                    }
                    int added = random.nextInt(80);
                    tx.put(key(added), VALUE);
                    model.add(added);
                    if (random.nextInt(30) == 0) {
                        assertEquals(part.size(), tx.deleteRange(key(from), key(to)));
                        part.clear();
                    }
                }
            });
            assertEquals(List.copyOf(model), keys(store.range(null, null)));
        }
    }

    @Test
    void cursorsAreLimitedByTheirMemory() {
        assertTrue(cursorsUntilTheLimit(40) >= 100_000);
        assertEquals(10_000, cursorsUntilTheLimit(5000));
    }

    private int cursorsUntilTheLimit(int keyLength) {
        AtomicInteger cursors = new AtomicInteger();
        assertThrows(
                IllegalArgumentException.class,
                () -> store.runInTransaction(tx -> {
                    while (cursors.get() < 200_000) {
                        assertNull(tx.prefix(ByteBuffer.allocate(keyLength)
                                        .putInt(cursors.get())
                                        .array())
                                .first());
                        cursors.incrementAndGet();
                    }
                }));
        return cursors.get();
    }

    @Test
    void applicationsOwnStoreRunsTransactionsButRefusesRanges() {
        InvocationHandler handler = (proxy, method, arguments) -> method.isDefault()
                ? InvocationHandler.invokeDefault(proxy, method, arguments)
                : method.invoke(store, arguments);
        Stave wrapper =
                (Stave) Proxy.newProxyInstance(Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, handler);
        wrapper.runInTransaction(tx -> {
            tx.put(key(40), tx.getEntry(key(10)).value());
            assertThrows(UnsupportedOperationException.class, () -> all(tx));
        });
        assertArrayEquals(VALUE, store.get(key(40)));
    }

    /** The first attempts of a transaction that reads the head lose; the last one runs {@code rival} on a thread. */
    private boolean rivalQueues(int lostAttempts, Consumer<Transaction> rival) throws Exception {
        List<Background<Boolean>> started = new ArrayList<>();
        nanoClock.stop();
        boolean queued = run(tx -> {
            byte[] head = all(tx).first().key();
            tx.delete(head);
            if (attempts.get() <= lostAttempts) {
                CompletableFuture.runAsync(() -> store.put(head, VALUE)).join();
                nanoClock.outlastUnqueuedRetries();
                return false;
            }
            started.add(Background.start(() -> store.runInTransaction(rival)).awaitParkedOn(Turns.Clock.class));
            return !started.get(0).done();
        });
        assertTrue(started.get(0).join());
        assertEquals(lostAttempts + 1, attempts.get());
        return queued;
    }

    @Test
    void transactionsQueueBehindARetryThatTheyWouldInvalidate() throws Exception {
        assertTrue(rivalQueues(1, tx -> tx.put(key(5), VALUE)));
        assertTrue(rivalQueues(1, tx -> tx.delete(all(tx).first().key())));
        assertEquals(List.of(30), run(tx -> keys(all(tx))));
    }

    @Test
    void appendsAndReadersQueueOnlyBehindARetryThatKeepsLosing() throws Exception {
        assertFalse(rivalQueues(1, tx -> tx.put(key(40), VALUE)));
        assertFalse(rivalQueues(4, tx -> keys(all(tx))));
        assertTrue(rivalQueues(4, tx -> tx.put(key(50), VALUE)));
    }
}
