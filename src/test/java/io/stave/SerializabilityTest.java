package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs seeded functions, handles, updates, plain writes and merges on several threads, and replays the history on a
 * serial model. Writers are replayed in the order of their versions, and each must read there what it read in the
 * store. A call that only reads, whether it returns or throws, must match some state that existed while it ran. Only
 * acknowledged writes are in the model, so a call that reveals a write which is later undone matches no state.
 */
@Tag("proof")
@ExtendWith(QuietLog.class)
class SerializabilityTest {

    private static final int THREADS = 8;
    private static final int KEYS = 24;

    private static final long NOW = 1_000_000;
    private static final WriteOptions SYNC = WriteOptions.defaults();
    private static final WriteOptions OS = SYNC.durability(Durability.OS);

    enum Fault {
        NONE,
        /** Appends fail now and then, so groups are rolled back while the store continues. */
        FULL_DISK,
        /** An fsync fails, which stops the store. */
        FAILED_FSYNC,
        /** The history ends at a random moment, and loses some of what was not synced. */
        POWER_CUT;

        boolean stops() {
            return this == FAILED_FSYNC || this == POWER_CUT;
        }
    }

    private final Options options = Options.defaults()
            .segmentLength(1 << 14)
            .mergePolicy(MergePolicy.manual())
            .keepChanges(Duration.ofDays(1)) // so that merges keep the deletes for addPops
            .clock(new TestClock(NOW));
    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, options, THREADED);
    private final TypedStave<Integer, Integer> data = store.space("data").typed(Codec.INTEGER, Codec.INTEGER);

    /** A transaction writes its id here without reading, which reveals its version but causes no conflict. */
    private final TypedStave<Integer, Integer> commits = store.space("commits").typed(Codec.INTEGER, Codec.INTEGER);

    /** Applies a write to the model, or returns whether a read finds there what it found in the store. */
    private interface Step extends Predicate<NavigableMap<Integer, Integer>> {}

    private record ReadOnly(long earliest, long latest, List<Step> steps) {}

    /** Carries a function's reads out of its call. */
    private static final class Thrown extends RuntimeException {
        private static final long serialVersionUID = 1L;
    }

    private final NavigableMap<Long, List<Step>> writers = new ConcurrentSkipListMap<>();
    private final Map<Integer, List<Step>> pops = new ConcurrentHashMap<>();
    private final Queue<ReadOnly> readers = new ConcurrentLinkedQueue<>();
    private final AtomicInteger ids = new AtomicInteger();
    private final AtomicLong acknowledged = new AtomicLong();
    private final AtomicReference<SimulatedDirectory> crashed = new AtomicReference<>();

    /** A serializable handle between two of its steps, which any thread may take next. */
    private record Idle(TransactionHandle tx, long earliest, List<Step> reads) {}

    private final Queue<Idle> idle = new ConcurrentLinkedQueue<>();
    private final AtomicInteger handleCommits = new AtomicInteger();

    /** Set from a failed append to the fsync of its rollback, which must not fail too. */
    private final AtomicBoolean undoing = new AtomicBoolean();

    SerializabilityTest() {
        // A slow fsync keeps writes pending while cursors start.
        directory.rule(
                (operation, name, position, length) -> LockSupport.parkNanos(operation == FileOp.FORCE ? 50_000 : 0));
    }

    @AfterEach
    void close() {
        try {
            store.close();
        } catch (StoreFailedException e) {
            // After a failed fsync.
        }
    }

    private static void concurrently(IntConsumer thread) throws Exception {
        List<Background<Boolean>> threads = IntStream.range(0, THREADS)
                .mapToObj(index -> Background.start(() -> thread.accept(index)))
                .toList();
        for (Background<Boolean> each : threads) {
            each.join();
        }
    }

    static Stream<Arguments> histories() {
        return LongStream.rangeClosed(1, TestDepth.of(2, 20, 500))
                .boxed()
                .flatMap(seed -> Stream.of(Fault.values()).map(fault -> Arguments.of(fault, seed)));
    }

    @ParameterizedTest
    @MethodSource("histories")
    void concurrentHistoryMatchesASerialOne(Fault fault, long seed) throws Exception {
        inject(fault, new Random(seed));
        concurrently(thread -> {
            Random random = new Random(seed * THREADS + thread);
            for (int i = 0; i < 120; i++) {
                try {
                    step(random, fault);
                } catch (StoreFullException e) {
                    assertEquals(Fault.FULL_DISK, fault);
                } catch (StoreFailedException e) {
                    assertTrue(fault.stops(), e::toString);
                    return;
                }
            }
        });

        if (!fault.stops()) {
            addPops();
        }
        NavigableMap<Integer, Integer> model = new TreeMap<>();
        NavigableMap<Long, NavigableMap<Integer, Integer>> states = new TreeMap<>(Map.of(0L, new TreeMap<>()));
        writers.forEach((version, steps) -> {
            assertTrue(replay(steps, model), "version " + version + " did not read the state before it");
            states.put(version, new TreeMap<>(model));
        });
        assertEquals(model, data.asMap());
        assertTrue(fault.stops() || handleCommits.get() > 0, "no handle has committed");
        if (fault == Fault.POWER_CUT) {
            assertSurvived(Objects.requireNonNull(crashed.get()));
        }
        for (ReadOnly reader : readers) {
            assertTrue(
                    states.subMap(reader.earliest, true, reader.latest, true).values().stream()
                            .anyMatch(state -> replay(reader.steps, state)),
                    "a reader saw no state between versions " + reader.earliest + " and " + reader.latest);
        }
    }

    private void inject(Fault fault, Random random) {
        AtomicInteger fsyncsLeft = new AtomicInteger(20 + random.nextInt(40));
        directory.rule((operation, name, position, length) -> {
            boolean leader = GateDirectory.segment(name) && inCommit();
            if (fault == Fault.FULL_DISK
                    && operation == FileOp.WRITE
                    && leader
                    && random.nextInt(10) == 0
                    && !undoing.getAndSet(true)) {
                throw new NoSpaceException("a segment", null);
            }
            if (operation == FileOp.FORCE && leader) {
                undoing.set(false);
                if (fault.stops() && fsyncsLeft.decrementAndGet() == 0) {
                    crashed.set(disk.afterCrash(CrashState.random(random.nextLong())));
                    throw new IOException("EIO");
                }
            }
        });
    }

    private static boolean inCommit() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("commitChecked")));
    }

    /** In this mode all writes are synced, so every acknowledged one must be there, or a later write of its key. */
    private void assertSurvived(SimulatedDirectory afterCrash) {
        try (Stave recovered = Engine.open(afterCrash, options, INLINE)) {
            for (int id : commits.asMap().keySet()) {
                assertTrue(recovered.contains(commits.space().key(Codec.INTEGER.encode(id))), "lost transaction " + id);
            }
        }
    }

    private void step(Random random, Fault fault) {
        WriteOptions durability = fault != Fault.POWER_CUT && random.nextInt(3) == 0 ? OS : SYNC;
        switch (random.nextInt(16)) {
            case 10 -> begin();
            case 11, 12, 13 -> resume(random, durability);
            case 14 -> replaceUnderSnapshotIsolation(random, durability);
            case 15 -> {
                if (fault == Fault.NONE && random.nextInt(4) == 0) {
                    store.merge();
                } else {
                    begin();
                    resume(random, durability);
                }
            }
            case 0 -> writePlainly(random, durability);
            case 1, 2 -> readOnly(random.nextLong());
            case 3 -> readSingleKey(random);
            case 4 -> {
                if (fault.stops()) {
                    readOnly(random.nextLong());
                } else {
                    pop(random.nextLong(), durability);
                }
            }
            default -> readAndWrite(random.nextLong(), durability);
        }
    }

    private static boolean replay(List<Step> steps, NavigableMap<Integer, Integer> model) {
        return steps.stream().allMatch(step -> step.test(model));
    }

    private void committed(long version, List<Step> steps) {
        writers.put(version, steps);
        acknowledged.accumulateAndGet(version, Math::max);
    }

    /** A put that has already expired deletes its key. */
    private void writePlainly(Random random, WriteOptions durability) {
        int key = random.nextInt(KEYS);
        int other = random.nextInt(KEYS);
        int id = ids.incrementAndGet();
        switch (random.nextInt(3)) {
            case 0 -> committed(data.put(key, id, durability), List.of(put(key, id)));
            case 1 -> committed(data.put(key, id, durability.expiry(Instant.ofEpochMilli(NOW))), List.of(delete(key)));
            default -> {
                Batch batch = new Batch().put(data, key, id).delete(data, other);
                try {
                    committed(
                            store.applyAsync(batch, durability).join().firstVersion(),
                            List.of(put(key, id), delete(other)));
                } catch (CompletionException e) {
                    throw (StaveException) e.getCause();
                }
            }
        }
    }

    private void readOnly(long seed) {
        observe(reads -> store.runInTransaction(tx -> {
            Random random = new Random(seed);
            reads.clear();
            scan(tx, random, reads);
            scan(tx, random, reads);
            if (random.nextBoolean()) {
                throw new Thrown();
            }
        }));
    }

    /** These calls are not validated, because a single read is consistent by itself. */
    private void readSingleKey(Random random) {
        int key = random.nextInt(KEYS);
        if (random.nextBoolean()) {
            observe(reads -> store.runInTransaction(tx -> {
                reads.clear();
                get(tx, key, reads);
            }));
            return;
        }
        observe(reads -> data.update(key, value -> {
            reads.clear();
            reads.add(model -> Objects.equals(model.get(key), value));
            if (value != null) {
                throw new Thrown();
            }
            return null;
        }));
    }

    /** Records the reads of a call's last attempt. Everything that it has seen must be published by its end. */
    private void observe(Consumer<List<Step>> call) {
        long earliest = acknowledged.get();
        List<Step> reads = new ArrayList<>();
        try {
            call.accept(reads);
        } catch (Thrown e) {
            // The exception reveals the reads as a result would.
        }
        readers.add(new ReadOnly(earliest, published(), reads));
    }

    private long published() {
        try (Snapshot now = store.snapshot()) {
            return now.version();
        }
    }

    private void begin() {
        long earliest = acknowledged.get();
        idle.add(new Idle(store.begin(), earliest, new ArrayList<>()));
    }

    /**
     * Its reads must match one acknowledged state whether or not it commits, since a caller may act on each at once.
     */
    private void resume(Random random, WriteOptions durability) {
        Idle handle = idle.poll();
        if (handle == null) {
            return;
        }
        if (random.nextInt(3) == 0) {
            get(handle.tx, random.nextInt(KEYS), handle.reads);
        } else {
            scan(handle.tx, random, handle.reads);
        }
        readers.add(new ReadOnly(handle.earliest, published(), List.copyOf(handle.reads)));
        if (random.nextInt(3) == 0) {
            idle.add(handle);
            return;
        }
        List<Step> steps = new ArrayList<>(handle.reads);
        int key = random.nextInt(KEYS);
        int id = ids.incrementAndGet();
        handle.tx.on(data).put(key, id);
        steps.add(put(key, id));
        commit(handle.tx, id, steps, durability);
    }

    /** It writes the one key that it reads, so it must be serializable too. */
    private void replaceUnderSnapshotIsolation(Random random, WriteOptions durability) {
        TransactionHandle tx = store.begin(Isolation.SNAPSHOT);
        List<Step> steps = new ArrayList<>();
        int key = random.nextInt(KEYS);
        int id = ids.incrementAndGet();
        get(tx, key, steps);
        Thread.yield();
        tx.on(data).put(key, id);
        steps.add(put(key, id));
        commit(tx, id, steps, durability);
    }

    private void commit(TransactionHandle tx, int id, List<Step> steps, WriteOptions options) {
        tx.on(commits).put(id, id);
        try {
            committed(options.durability() == null ? tx.commit() : tx.commit(options.durability()), steps);
            handleCommits.incrementAndGet();
        } catch (TransactionConflictException e) {
            assertFalse(commits.contains(id));
        }
    }

    /** Only deletes, so that the request is resubmitted after a full disk. The change feed reveals its version. */
    private void pop(long seed, WriteOptions durability) {
        int id = ids.incrementAndGet();
        commits.put(-id, id, OS);
        List<Step> steps = store.transaction(
                tx -> {
                    List<Step> done = new ArrayList<>();
                    for (int key : scan(tx, new Random(seed), done)) {
                        tx.on(data).delete(key);
                        done.add(delete(key));
                    }
                    tx.on(commits).delete(-id);
                    return done;
                },
                durability);
        pops.put(-id, steps);
    }

    private void addPops() {
        store.sync();
        try (Changes.Cursor changes = commits.space().changes(new byte[0]).after(0)) {
            for (Change change = changes.next(Duration.ZERO); change != null; change = changes.next(Duration.ZERO)) {
                if (change.deleted()) {
                    writers.put(change.version(), pops.get(Codec.INTEGER.decode(change.key())));
                }
            }
        }
    }

    /** Inserts into a range with few keys and deletes from one with many: the pattern of phantoms and write skew. */
    private void readAndWrite(long seed, WriteOptions durability) {
        int id = ids.incrementAndGet();
        List<Step> steps = store.transaction(
                tx -> {
                    Random random = new Random(seed);
                    List<Step> done = new ArrayList<>();
                    for (int i = random.nextInt(3); i >= 0; i--) {
                        int key = random.nextInt(KEYS);
                        List<Integer> found = random.nextInt(4) == 0 ? get(tx, key, done) : scan(tx, random, done);
                        if (found.size() < 2) {
                            int inserted = random.nextInt(KEYS);
                            tx.on(data).put(inserted, id);
                            done.add(put(inserted, id));
                        } else {
                            tx.on(data).delete(found.get(0));
                            done.add(delete(found.get(0)));
                        }
                    }
                    tx.on(commits).put(id, id);
                    return done;
                },
                durability);
        committed(commits.getEntry(id).version(), steps);
    }

    private List<Integer> get(Transaction tx, int key, List<Step> steps) {
        Integer value = tx.on(data).get(key);
        steps.add(model -> Objects.equals(model.get(key), value));
        return List.of();
    }

    private List<Integer> scan(Transaction tx, Random random, List<Step> steps) {
        int from = random.nextInt(KEYS);
        int to = from + 1 + random.nextInt(8);
        boolean descending = random.nextBoolean();
        int limit = 1 + random.nextInt(5);
        TypedRange<Integer, Integer> range = data.in(tx).range(from, to);
        List<Map.Entry<Integer, Integer>> found = (descending ? range.descending() : range)
                .first(limit).stream()
                        .map(entry -> Map.entry(entry.key(), entry.value()))
                        .toList();
        steps.add(model -> {
            NavigableMap<Integer, Integer> part = model.subMap(from, true, to, false);
            return (descending ? part.descendingMap() : part)
                    .entrySet().stream().limit(limit).toList().equals(found);
        });
        Thread.yield();
        return found.stream().map(Map.Entry::getKey).toList();
    }

    private static Step put(int key, int value) {
        return model -> {
            model.put(key, value);
            return true;
        };
    }

    private static Step delete(int key) {
        return model -> {
            model.remove(key);
            return true;
        };
    }

    @Test
    void showIsNotOverbookedEvenIfAllCustomersSeeItEmpty() throws Exception {
        CountDownLatch allHaveLooked = new CountDownLatch(THREADS);
        concurrently(customer -> store.runInTransaction(tx -> {
            int taken = data.in(tx).range(null, null).first(3).size();
            allHaveLooked.countDown();
            Background.await(() -> allHaveLooked.getCount() == 0);
            if (taken < 3) {
                tx.on(data).put(customer, customer);
            }
        }));
        assertEquals(3, data.size());
    }

    /** The slow function stays in each attempt until all rivals have either committed again or queued. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void slowTransactionCommitsWithinAFewAttempts(boolean slowReadsRange) throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        AtomicInteger rivalCommits = new AtomicInteger();
        List<Background<Boolean>> rivals = IntStream.range(0, 3)
                .mapToObj(rival -> Background.start(() -> {
                    while (!stop.get()) {
                        if (rival == 0) {
                            data.update(0, value -> value == null ? 1 : value + 1);
                        } else {
                            store.runInTransaction(tx -> tx.on(data)
                                    .put(0, (int) tx.on(data).range(null, null).count()));
                        }
                        rivalCommits.incrementAndGet();
                    }
                }))
                .toList();
        AtomicInteger attempts = new AtomicInteger();
        try {
            store.runInTransaction(tx -> {
                if (attempts.incrementAndGet() > 6) {
                    throw new Error("starved");
                }
                int seen = slowReadsRange
                        ? (int) tx.on(data).range(null, null).count()
                        : tx.on(data).getOrDefault(0, 0);
                int before = rivalCommits.get();
                Background.await(() -> rivalCommits.get() > before + 2 * rivals.size()
                        || rivals.stream()
                                .allMatch(rival -> rival.thread().getState() == Thread.State.TIMED_WAITING
                                        && LockSupport.getBlocker(rival.thread()) != null));
                commits.put(0, 0); // neither plain writes nor other keys wait
                commits.update(1, value -> 1);
                tx.on(data).put(1, seen);
            });
        } finally {
            stop.set(true);
        }
        for (Background<Boolean> rival : rivals) {
            rival.join();
        }
    }

    @Test
    void workersOnOneQueueTakeEachJobOnceAndNoneStarves() throws Exception {
        int perWorker = 60;
        Batch jobs = new Batch();
        IntStream.range(0, THREADS * perWorker).forEach(job -> jobs.put(data, job, job));
        store.apply(jobs);
        Queue<Integer> taken = new ConcurrentLinkedQueue<>();
        AtomicInteger maxAttempts = new AtomicInteger();
        concurrently(worker -> {
            for (int i = 0; i < perWorker; i++) {
                AtomicInteger attempts = new AtomicInteger();
                taken.add(store.transaction(tx -> {
                    maxAttempts.accumulateAndGet(attempts.incrementAndGet(), Math::max);
                    int job = data.in(tx).range(null, null).first().key();
                    tx.on(data).delete(job);
                    return job;
                }));
            }
        });
        assertEquals(
                IntStream.range(0, THREADS * perWorker).boxed().toList(),
                taken.stream().sorted().toList());
        // Once it claims the whole queue, a retry can lose only to a commit that each rival had already begun.
        assertTrue(maxAttempts.get() <= 5 + 2 * THREADS, maxAttempts + " attempts");
    }
}
