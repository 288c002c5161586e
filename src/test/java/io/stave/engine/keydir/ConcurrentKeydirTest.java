package io.stave.engine.keydir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.TestDepth;
import io.stave.engine.keydir.Fingerprints.Family;
import io.stave.engine.keydir.Fingerprints.Key;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests concurrent readers and writers, concentrated on one stripe for maximum contention. */
@Tag("proof")
class ConcurrentKeydirTest {

    private static final int READERS = 2;
    private static final int STABLE = 40;
    private static final int KEYS = 4_000;
    private static final Key COUNTER = new Key(9L << 40, 1);

    /** The number of rounds per thread; readers run a thousand times as many. */
    private static final int ROUNDS = TestDepth.of(20, 100, 30_000);

    private final EpochMemory memory = new EpochMemory(READERS);
    private final KeyDirectory keydir = ChosenKeydir.empty(memory);
    private final ExecutorService pool = Executors.newCachedThreadPool();
    private final AtomicBoolean stop = new AtomicBoolean();

    /** Rounds completed by each reader, the overwriter, and the thread that inserts and removes. */
    private final AtomicLongArray rounds = new AtomicLongArray(READERS + 2);

    @AfterEach
    void endThreads() throws InterruptedException {
        stop.set(true);
        pool.shutdownNow();
        assertTrue(pool.awaitTermination(10, TimeUnit.MINUTES));
    }

    /**
     * Every hundredth key is always present and is overwritten with increasing numbers. The others are inserted and
     * removed in waves that grow and shrink the table. Readers check that they never miss a key, see a torn location,
     * or see an older value after a newer one.
     */
    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {"even", "one stripe", "same high", "first home", "last home", "one run"})
    void concurrentLookupIsNeverMissingTornOrStale(String name) throws Exception {
        Family family = Fingerprints.family(name, 0x5eed_0000_0000_0043L);
        int keys = "even".equals(name) || "one stripe".equals(name) ? KEYS : KEYS / 8;
        int every = keys / STABLE;
        for (int i = 0; i < keys; i += every) {
            put(family.key(i, keys), 1, new Location());
        }
        List<Future<?>> threads = new ArrayList<>();
        for (int r = 0; r < READERS; r++) {
            int reader = r;
            threads.add(pool.submit(() -> read(family, keys, every, reader)));
        }
        threads.add(pool.submit(() -> overwrite(family, keys, every)));
        threads.add(pool.submit(() -> insertAndRemove(family, keys, every)));
        int retired = "one stripe".equals(name) ? 5 : 0; // tables retired during the reads
        while (!(enough() && memory.poisoned() >= retired) && threads.stream().noneMatch(Future::isDone)) {
            Thread.sleep(1); // polls, as there is no signal to wait for
        }
        stop.set(true);
        for (Future<?> thread : threads) {
            thread.get();
        }
    }

    private boolean enough() {
        for (int thread = 0; thread < rounds.length(); thread++) {
            if (rounds.get(thread) < (thread < READERS ? 1_000L * ROUNDS : ROUNDS)) {
                return false;
            }
        }
        return true;
    }

    private void read(Family family, int keys, int every, int reader) {
        SplittableRandom random = new SplittableRandom(reader);
        Location location = new Location();
        int[] newest = new int[keys];
        for (long reads = 1; !stop.get(); reads++) {
            boolean stable = random.nextInt(4) != 0;
            int i = stable ? random.nextInt(STABLE) * every : random.nextInt(keys);
            Key key = family.key(i, keys);
            memory.enter(reader);
            boolean found = keydir.find(key.high(), key.low(), key, location);
            memory.exit(reader);
            if (i % every == 0) {
                assertTrue(found, () -> "missed key " + i);
            }
            if (found) {
                int version = location.segment;
                assertEquals(offsetOf(version, key), location.offset, () -> "torn: " + location);
                assertEquals(version >>> 3 & Location.MAX_LENGTH, location.length, () -> "torn: " + location);
                assertEquals(version & 127, location.flags, () -> "torn: " + location);
                assertTrue(version >= newest[i], () -> "went back from " + newest[i] + " to " + location);
                newest[i] = version;
            }
            rounds.lazySet(reader, reads);
        }
    }

    private void overwrite(Family family, int keys, int every) {
        Location previous = new Location();
        long version = 1;
        while (!stop.get()) {
            version++;
            for (int i = 0; i < keys; i += every) {
                assertTrue(put(family.key(i, keys), (int) version, previous), "the key was present");
                assertEquals(version - 1, previous.segment);
            }
            rounds.lazySet(READERS, version);
        }
    }

    private void insertAndRemove(Family family, int keys, int every) {
        Location previous = new Location();
        int version = 1;
        for (; !stop.get(); version++) {
            boolean all = version % 4 == 0;
            for (int i = 0; i < keys && !stop.get(); i++) {
                int key = all ? i : (int) ((i * 7919L + version) % keys);
                if (key % every != 0 && (all || key % 3 != version % 3)) {
                    put(family.key(key, keys), version, previous);
                }
            }
            for (int i = 0; i < keys && !stop.get(); i++) {
                int key = all ? keys - 1 - i : i;
                if (key % every != 0) {
                    remove(family.key(key, keys), previous);
                }
            }
            rounds.lazySet(READERS + 1, version);
        }
    }

    private boolean put(Key key, int segment, int offset, int length, int flags, Location previous) {
        return keydir.put(key.high(), key.low(), key, segment, offset, length, flags, previous);
    }

    private boolean remove(Key key, Location previous) {
        return keydir.remove(key.high(), key.low(), key, previous);
    }

    private boolean put(Key key, int version, Location previous) {
        return keydir.put(
                key.high(),
                key.low(),
                key,
                version,
                offsetOf(version, key),
                version >>> 3 & Location.MAX_LENGTH,
                version & 127,
                previous);
    }

    private static int offsetOf(int version, Key key) {
        return (int) Fingerprints.mix(version + key.high() + key.low()) & Integer.MAX_VALUE;
    }

    /**
     * A put is an atomic exchange: each location is either returned as the previous one exactly once, or remains at the
     * end.
     */
    @Tag("long")
    @Test
    void eachEntryIsReplacedOrRemovedExactlyOnceUnderConcurrency() throws Exception {
        int threads = 4;
        int puts = 200_000;
        List<Future<BitSet>> seen = new ArrayList<>();
        for (int t = 0; t < threads; t++) {
            int thread = t;
            seen.add(pool.submit(() -> exchange(thread * puts, puts)));
        }
        BitSet all = new BitSet();
        int total = 0;
        for (Future<BitSet> one : seen) {
            total += one.get().cardinality();
            all.or(one.get());
        }
        Location location = new Location();
        long count = keydir.count();
        int left = 0;
        for (int key = 0; key < 10; key++) {
            if (remove(new Key(7L << 40, key), location)) {
                all.set(location.segment);
                left++;
            }
        }
        assertEquals(left, count);
        assertEquals(0, keydir.count());
        assertEquals(threads * puts, total + left);
        assertEquals(threads * puts, all.cardinality());
    }

    private BitSet exchange(int first, int puts) {
        BitSet previous = new BitSet();
        Location location = new Location();
        SplittableRandom random = new SplittableRandom(first);
        for (int i = first; i < first + puts; i++) {
            if (put(new Key(7L << 40, random.nextInt(10)), i, 0, 1, 0, location)) {
                previous.set(location.segment);
            }
            if (remove(new Key(7L << 40, random.nextInt(10)), location)) {
                previous.set(location.segment);
            }
        }
        return previous;
    }

    /** A compare-and-set counter must lose no increments, even while a neighbouring key makes slots move. */
    @Test
    void replaceIsACompareAndSet() throws Exception {
        int threads = 2;
        int additions = 300_000;
        put(COUNTER, 0, 0, 5, 1, new Location());
        Future<Long> neighbour = pool.submit(() -> {
            long rounds = 0;
            for (Location previous = new Location(); !stop.get(); rounds++) {
                for (int i = 0; i < 100; i++) {
                    put(new Key((9L << 40) - 1 + i % 2 * 2, i), 0, 0, 1, 0, previous);
                }
                for (int i = 0; i < 100; i++) {
                    remove(new Key((9L << 40) - 1 + i % 2 * 2, i), previous);
                }
                LockSupport.parkNanos(100_000);
            }
            return rounds;
        });
        List<Callable<Void>> adders = new ArrayList<>();
        for (int t = 0; t < threads; t++) {
            adders.add(() -> add(additions));
        }
        for (Future<Void> adder : pool.invokeAll(adders)) {
            adder.get();
        }
        stop.set(true);
        assertTrue(neighbour.get() > 0);
        Location location = new Location();
        assertTrue(keydir.find(COUNTER.high(), COUNTER.low(), COUNTER, location));
        assertEquals(threads * additions, location.segment + location.offset);
        assertEquals(5, location.length);
        assertEquals(1, keydir.count());
    }

    private Void add(int additions) {
        Location location = new Location();
        for (int i = 0; i < additions; i++) {
            boolean done = false;
            while (!done) {
                assertTrue(keydir.find(COUNTER.high(), COUNTER.low(), COUNTER, location));
                // Segment and offset grow alternately, so that a torn read miscounts.
                int segment = location.segment;
                int offset = location.offset;
                int more = (segment + offset) % 2;
                done = keydir.replace(
                        COUNTER.high(), COUNTER.low(), COUNTER, segment, offset, segment + more, offset + 1 - more, 5);
            }
        }
        return null;
    }

    /**
     * The worst case for a sequence lock: a writer that writes continuously, and a reader that takes ten times as long
     * as a write because its key is at the end of a run of a thousand slots. Unless writers yield, the reader succeeds
     * only by chance.
     */
    @Tag("long")
    @Test
    void hotWriterDoesNotStarveASlowReader() throws Exception {
        assumeTrue(Runtime.getRuntime().availableProcessors() > 1, "requires two processors");
        int run = 1_000;
        Family family = Fingerprints.family("one run", 5);
        for (int i = 0; i < run; i++) {
            put(family.key(i, run), 1, new Location());
        }
        Key first = family.key(0, run);
        Key last = family.key(run - 1, run);
        AtomicInteger written = new AtomicInteger();
        Future<Long> writer = pool.submit(() -> {
            Location previous = new Location();
            while (!stop.get()) {
                put(first, written.incrementAndGet(), previous);
            }
            return (long) written.get();
        });
        assertTimeoutPreemptively(Duration.ofMinutes(10), () -> {
            Location location = new Location();
            for (int i = 0; i < TestDepth.of(2_000, 20_000, 1_000_000); i++) {
                int then = written.get();
                while (written.get() < then + 20) { // start while the writer is running
                    Thread.onSpinWait();
                }
                assertTrue(keydir.find(last.high(), last.low(), last, location));
                assertEquals(offsetOf(1, last), location.offset);
            }
        });
        stop.set(true);
        assertTrue(writer.get() > 1_000, "the writer made progress");
    }
}
