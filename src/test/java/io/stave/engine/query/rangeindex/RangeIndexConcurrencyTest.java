package io.stave.engine.query.rangeindex;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Threads write interleaved keys, so that they share leaves, and each compares its own keys with its own sorted model.
 * Merges, sweeps, fills and evictions run meanwhile. {@code -Dstave.index.steps} makes it a longer campaign.
 */
@ExtendWith(QuietLog.class)
class RangeIndexConcurrencyTest {

    private static final int THREADS = 4;
    private static final int KEYS = 600;
    private static final int TOKENS = 40;
    private static final int STEPS = Integer.getInteger("stave.index.steps", TestDepth.repetitions(500, 1500));

    @TempDir
    Path path;

    private final TestClock clock = new TestClock(1000);
    private Stave store;
    private TypedStave<Integer, Integer> table;

    /** Each thread has the same number of keys here, and moves them atomically. */
    private TypedStave<Integer, Integer> tokens;

    /** These keys are only overwritten, so their leaves keep remembering locations. */
    private TypedStave<Integer, Integer> counters;

    @ParameterizedTest
    @ValueSource(ints = {3000, 1 << 20})
    void noScanMissesOrInventsAKey(int budget) throws Exception {
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        directory.skipSyncs();
        Options options = Options.defaults().segmentLength(16 << 10).clock(clock);
        try (Stave opened = Engine.open(directory, options, TestIndex.eager(false, new IndexMemory(budget)))) {
            store = opened;
            table = store.space("table").typed(Codec.INTEGER, Codec.INTEGER);
            tokens = store.space("tokens").typed(Codec.INTEGER, Codec.INTEGER);
            counters = store.space("counters").typed(Codec.INTEGER, Codec.INTEGER);
            List<Owner> owners = new ArrayList<>();
            for (int id = 0; id < THREADS; id++) {
                owners.add(new Owner(id));
            }
            for (Background<?> thread :
                    owners.stream().map(owner -> Background.start(owner::run)).toList()) {
                thread.join();
            }
            assertEquals(
                    owners.stream()
                            .mapToInt(owner -> owner.live(clock.millis()).size())
                            .sum(),
                    table.size());
        }
    }

    private final class Owner {
        private final int id;
        private final Random random;
        private final NavigableMap<Integer, Long> expiries = new TreeMap<>();
        private final Map<Integer, Integer> counted = new TreeMap<>();
        private final List<Integer> held = new ArrayList<>();

        Owner(int id) {
            this.id = id;
            this.random = new Random(id);
            for (int i = 0; i < TOKENS; i++) {
                held.add(i * THREADS + id);
                tokens.put(i * THREADS + id, 0);
            }
        }

        private int ownKey() {
            return random.nextInt(KEYS / THREADS) * THREADS + id;
        }

        void run() {
            for (int step = 0; step < STEPS; step++) {
                write(step);
                read();
                count(step);
            }
        }

        private void write(int step) {
            int key = ownKey();
            WriteOptions options = WriteOptions.defaults().durability(step % 3 == 0 ? Durability.SYNC : Durability.OS);
            switch (random.nextInt(8)) {
                case 0, 1 -> {
                    table.put(key, step, options);
                    expiries.put(key, Long.MAX_VALUE);
                }
                case 2, 3 -> {
                    long expiry = clock.millis() + random.nextInt(200);
                    table.put(key, step, options.expiry(Instant.ofEpochMilli(expiry)));
                    expiries.put(key, expiry);
                }
                case 4 -> {
                    table.delete(key, options);
                    expiries.remove(key);
                }
                case 5 -> clock.advance(1);
                default -> moveToken(key);
            }
            if (step % 300 == id) {
                store.merge();
            }
        }

        private void count(int step) {
            int key = random.nextInt(8) * THREADS + id;
            counters.put(key, step, WriteOptions.defaults().durability(Durability.OS));
            counted.put(key, step);
            assertEquals(counted, ownCounters(store));
            try (Snapshot snapshot = store.snapshot()) {
                assertEquals(counted, ownCounters(snapshot));
            }
        }

        private Map<Integer, Integer> ownCounters(ReadView view) {
            return counters.in(view).range(null, null).first(KEYS).stream()
                    .filter(entry -> entry.key() % THREADS == id)
                    .collect(Collectors.toMap(entry -> entry.key(), entry -> entry.value()));
        }

        private void moveToken(int to) {
            if (!held.contains(to)) {
                int from = held.set(random.nextInt(TOKENS), to);
                store.apply(new Batch().delete(tokens, from).put(tokens, to, 0));
            }
        }

        private void read() {
            switch (random.nextInt(8)) {
                case 0 -> assertEquals(THREADS * TOKENS, tokens.size());
                case 1 -> store.runInTransaction(tx -> compare(tx, clock::millis));
                case 2, 3 -> {
                    try (Snapshot snapshot = store.snapshot()) {
                        compare(snapshot, () -> snapshot.time().toEpochMilli());
                        assertEquals(
                                THREADS * TOKENS,
                                tokens.in(snapshot).range(0, KEYS).count());
                    }
                }
                default -> compare(store, clock::millis);
            }
        }

        /** A key that expires during the scan may be missing or not. */
        private void compare(ReadView view, LongSupplier time) {
            int from = random.nextInt(KEYS);
            int to = from + random.nextInt(100);
            long before = time.getAsLong();
            var range = table.in(view).range(from, to);
            List<Integer> found;
            try (var keys = (random.nextBoolean() ? range : range.descending()).keys()) {
                found = new ArrayList<>(keys.stream()
                        .filter(key -> key % THREADS == id)
                        .sorted()
                        .toList());
            }
            long after = time.getAsLong();
            found.removeIf(
                    key -> expiries.containsKey(key) && expiries.get(key) > before && expiries.get(key) <= after);
            assertEquals(List.copyOf(live(after).subMap(from, to).keySet()), found);
        }

        NavigableMap<Integer, Long> live(long time) {
            NavigableMap<Integer, Long> live = new TreeMap<>(expiries);
            live.values().removeIf(expiry -> expiry <= time);
            return live;
        }
    }
}
