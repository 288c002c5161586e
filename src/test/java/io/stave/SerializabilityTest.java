package io.stave;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs seeded transactions and plain writes on several threads, and replays the history on a serial model. Writers are
 * replayed in the order of their versions, and each must read there what it read in the store. A transaction that only
 * reads must match some state that existed while it ran.
 */
class SerializabilityTest {

    private static final int THREADS = 8;
    private static final int KEYS = 24;

    private final GateDirectory directory = new GateDirectory(new SimulatedDirectory());
    private final Stave store = Engine.open(directory, Options.defaults().segmentLength(1 << 14), false);
    private final TypedStave<Integer, Integer> data = store.space("data").typed(Codec.INTEGER, Codec.INTEGER);

    /** A transaction writes its id here without reading, which reveals its version but causes no conflict. */
    private final TypedStave<Integer, Integer> commits = store.space("commits").typed(Codec.INTEGER, Codec.INTEGER);

    /** Applies a write to the model, or returns whether a read finds there what it found in the store. */
    private interface Step extends Predicate<NavigableMap<Integer, Integer>> {}

    private record ReadOnly(long earliest, long latest, List<Step> steps) {}

    private final NavigableMap<Long, List<Step>> writers = new ConcurrentSkipListMap<>();
    private final Queue<ReadOnly> readers = new ConcurrentLinkedQueue<>();
    private final AtomicInteger ids = new AtomicInteger();
    private final AtomicLong acknowledged = new AtomicLong();

    SerializabilityTest() {
        // A slow fsync keeps writes pending while cursors start.
        directory.rule(
                (operation, name, position, length) -> LockSupport.parkNanos(operation == FileOp.FORCE ? 50_000 : 0));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static void concurrently(IntConsumer thread) throws Exception {
        List<Background<Boolean>> threads = IntStream.range(0, THREADS)
                .mapToObj(index -> Background.start(() -> thread.accept(index)))
                .toList();
        for (Background<Boolean> each : threads) {
            each.join();
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void concurrentHistoryMatchesASerialOne(long seed) throws Exception {
        concurrently(thread -> {
            Random random = new Random(seed * THREADS + thread);
            for (int i = 0; i < 80; i++) {
                switch (random.nextInt(8)) {
                    case 0 -> writePlainly(random);
                    case 1, 2 -> readOnly(random.nextLong());
                    default -> readAndWrite(random.nextLong());
                }
            }
        });

        NavigableMap<Integer, Integer> model = new TreeMap<>();
        NavigableMap<Long, NavigableMap<Integer, Integer>> states = new TreeMap<>(Map.of(0L, new TreeMap<>()));
        writers.forEach((version, steps) -> {
            assertTrue(replay(steps, model), "version " + version + " did not read the state before it");
            states.put(version, new TreeMap<>(model));
        });
        assertEquals(model, data.asMap());
        for (ReadOnly reader : readers) {
            assertTrue(
                    states.subMap(reader.earliest, true, reader.latest, true).values().stream()
                            .anyMatch(state -> replay(reader.steps, state)),
                    "a reader saw no state between versions " + reader.earliest + " and " + reader.latest);
        }
    }

    private static boolean replay(List<Step> steps, NavigableMap<Integer, Integer> model) {
        return steps.stream().allMatch(step -> step.test(model));
    }

    private void committed(long version, List<Step> steps) {
        writers.put(version, steps);
        acknowledged.accumulateAndGet(version, Math::max);
    }

    private void writePlainly(Random random) {
        int key = random.nextInt(KEYS);
        int other = random.nextInt(KEYS);
        int id = ids.incrementAndGet();
        if (random.nextBoolean()) {
            committed(data.put(key, id), List.of(put(key, id)));
        } else {
            Batch batch = new Batch().put(data, key, id).delete(data, other);
            committed(store.applyAsync(batch).join().firstVersion(), List.of(put(key, id), delete(other)));
        }
    }

    private void readOnly(long seed) {
        long earliest = acknowledged.get();
        List<Step> steps = store.transaction(tx -> {
            Random random = new Random(seed);
            List<Step> reads = new ArrayList<>();
            scan(tx, random, reads);
            scan(tx, random, reads);
            return reads;
        });
        try (Snapshot now = store.snapshot()) {
            readers.add(new ReadOnly(earliest, now.version(), steps));
        }
    }

    /** Inserts into a range with few keys and deletes from one with many: the pattern of phantoms and write skew. */
    private void readAndWrite(long seed) {
        int id = ids.incrementAndGet();
        List<Step> steps = store.transaction(tx -> {
            Random random = new Random(seed);
            List<Step> done = new ArrayList<>();
            for (int i = random.nextInt(3); i >= 0; i--) {
                int key = random.nextInt(KEYS);
                List<Integer> found = random.nextInt(4) == 0 ? get(tx, key, done) : scan(tx, random, done);
                if (found.size() < 2) {
                    int inserted = random.nextInt(KEYS);
                    tx.put(data, inserted, id);
                    done.add(put(inserted, id));
                } else {
                    tx.delete(data, found.get(0));
                    done.add(delete(found.get(0)));
                }
            }
            tx.put(commits, id, id);
            return done;
        });
        committed(commits.getEntry(id).version(), steps);
    }

    private List<Integer> get(Transaction tx, int key, List<Step> steps) {
        Integer value = tx.get(data, key);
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
                tx.put(data, customer, customer);
            }
        }));
        assertEquals(3, data.size());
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
                    tx.delete(data, job);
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
