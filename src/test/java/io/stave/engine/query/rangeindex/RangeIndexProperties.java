package io.stave.engine.query.rangeindex;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.KeySpace;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;

/** Compares scans, counts and sizes with a sorted map, in the store, in many snapshots and in transactions. */
class RangeIndexProperties {

    private static final int KEYS = 200;
    private static final long NEVER = Long.MAX_VALUE;

    static {
        Silence.enable();
    }

    @Property(tries = 8, seed = "5", shrinking = ShrinkingMode.OFF)
    void orderedReadsMatchASortedMap(@ForAll long seed) {
        new Scenario(seed, 1 << 20, 3).run();
        new Scenario(seed, 2000, 3).run();
    }

    /** Only leaves in which no key expires remember locations. */
    @Property(tries = 4, seed = "6", shrinking = ShrinkingMode.OFF)
    void orderedReadsMatchASortedMapIfFewKeysExpire(@ForAll long seed) {
        new Scenario(seed, 1 << 20, 50).run();
        new Scenario(seed, 6000, 50).run();
    }

    private record Value(int number, long expiry) {}

    private record Frozen(Snapshot snapshot, NavigableMap<Integer, Value> content) {}

    private static final class Scenario {
        private final Random random;
        private final TestClock clock = new TestClock(1000);
        private final NavigableMap<Integer, Value> model = new TreeMap<>();
        private final List<Frozen> snapshots = new ArrayList<>();
        private final Stave store;
        private final KeySpace space;
        private final int putsPerExpiry;
        private int writes;

        Scenario(long seed, int budget, int putsPerExpiry) {
            this.putsPerExpiry = putsPerExpiry;
            random = new Random(seed);
            Options options = Options.defaults()
                    .segmentLength(8192)
                    .durability(Durability.OS)
                    .mergePolicy(MergePolicy.manual())
                    .clock(clock);
            store = Engine.open(new SimulatedDirectory(), options, TestIndex.eager(true, new IndexMemory(budget)));
            space = store.space("m");
            store.space("a").put(key(0), key(0));
            store.space("z").put(key(0), key(0));
        }

        void run() {
            try (store) {
                for (int i = 0; i < 400; i++) {
                    change();
                    model.values().removeIf(value -> value.expiry <= clock.millis());
                    compare(model, store);
                    snapshots.forEach(frozen -> compare(frozen.content, frozen.snapshot));
                    if (i > 50) {
                        assertEquals(model.size(), space.size());
                        assertEquals(model.size() + 2, store.range(null, null).count());
                    }
                }
            }
        }

        private void change() {
            int from = random.nextInt(KEYS);
            switch (random.nextInt(16)) {
                case 0, 1, 2 -> space.put(key(from), key(writes + 1), put(from));
                case 3 -> {
                    space.delete(key(from));
                    model.remove(from);
                }
                case 4, 5, 6 -> batch(from);
                case 7 -> {
                    int to = from + random.nextInt(40);
                    space.deleteRange(key(from), key(to));
                    model.subMap(from, to).clear();
                }
                case 8, 9 -> clock.advance(random.nextInt(20));
                case 10 -> store.merge();
                case 11 -> transaction(from);
                case 12 -> {
                    long expiry = clock.millis() + random.nextInt(100);
                    space.setExpiry(key(from), Instant.ofEpochMilli(expiry));
                    model.computeIfPresent(from, (key, value) -> new Value(value.number, expiry));
                }
                default -> {
                    if (random.nextInt(6) < snapshots.size()) {
                        snapshots
                                .remove(random.nextInt(snapshots.size()))
                                .snapshot
                                .close();
                    } else {
                        snapshots.add(new Frozen(store.snapshot(), new TreeMap<>(model)));
                    }
                }
            }
        }

        private WriteOptions put(int key) {
            long expiry = random.nextInt(putsPerExpiry) == 0 ? clock.millis() + random.nextInt(60) : NEVER;
            model.put(key, new Value(++writes, expiry));
            WriteOptions options = WriteOptions.defaults();
            return expiry == NEVER ? options : options.expiry(Instant.ofEpochMilli(expiry));
        }

        /** Keys often occur more than once. */
        private void batch(int from) {
            Batch batch = new Batch();
            for (int i = random.nextInt(40); i >= 0; i--) {
                int key = from + random.nextInt(30);
                if (random.nextInt(4) == 0) {
                    batch.delete(space, key(key));
                    model.remove(key);
                } else {
                    batch.put(space, key(key), key(writes + 1), put(key));
                }
            }
            store.apply(batch);
        }

        private void transaction(int key) {
            store.runInTransaction(tx -> {
                compare(model, tx);
                tx.put(space, key(key), key(++writes));
                model.put(key, new Value(writes, NEVER));
                tx.delete(space, key(key + 1));
                model.remove(key + 1);
                compare(model, tx);
            });
        }

        private void compare(NavigableMap<Integer, Value> content, ReadView view) {
            int from = random.nextInt(KEYS);
            int to = from + random.nextInt(random.nextBoolean() ? 20 : KEYS);
            NavigableMap<Integer, Value> expected = content.subMap(from, true, to, false);
            Range range = space.in(view).range(key(from), key(to));
            if (random.nextBoolean()) {
                expected = expected.descendingMap();
                range = range.descending();
            }
            assertEquals(expected.size(), range.count());
            try (var keys = range.keys();
                    var entries = range.entries()) {
                assertEquals(
                        List.copyOf(expected.keySet()),
                        keys.stream().map(Codec.INTEGER::decode).toList());
                assertEquals(
                        expected.values().stream().map(Value::number).toList(),
                        entries.stream()
                                .map(entry -> Codec.INTEGER.decode(entry.value()))
                                .toList());
            }
        }

        private static byte[] key(int number) {
            return Codec.INTEGER.encode(number);
        }
    }
}
