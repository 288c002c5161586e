package io.stave.engine.query.range;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import java.util.function.BiFunction;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;

/**
 * Property tests: ordered reads agree with point lookups while long key ranges are deleted, expire and are written
 * again. Covers the store, a read-only store, older snapshots and cursors opened earlier.
 */
@Tag("long")
class DeadRangeProperties {

    private static final int KEYS = 300;

    static {
        Silence.enable();
    }

    @Property(tries = 12, seed = "11", shrinking = ShrinkingMode.OFF)
    void skippingDeletedRangesNeverSkipsALiveKey(@ForAll long seed) {
        new Scenario(seed, false).run();
        new Scenario(seed, true).run();
    }

    private record Frozen(Snapshot snapshot, NavigableSet<Integer> keys) {}

    private static final class Scenario {
        private final Random random;
        private final TestClock clock = new TestClock(100_000);
        private final List<Frozen> snapshots = new ArrayList<>();
        private final Stave store;
        private final ReadOnlyStave reader;

        Scenario(long seed, boolean indexed) {
            random = new Random(seed);
            SimulatedDirectory disk = new SimulatedDirectory();
            Options options = Options.defaults()
                    .segmentLength(8192 << random.nextInt(5))
                    .durability(Durability.SYNC)
                    .mergePolicy(MergePolicy.manual())
                    .clock(clock);
            store = Engine.open(disk, options, indexed ? INLINE : TestIndex.none(true));
            reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE);
        }

        void run() {
            try (store;
                    reader) {
                for (int i = 0; i < 200; i++) {
                    change();
                    compare(live(store), store::range);
                    compare(live(reader), reader::range);
                    snapshots.forEach(frozen -> compare(frozen.keys, frozen.snapshot::range));
                }
            }
        }

        private void change() {
            int from = random.nextInt(KEYS);
            int to = Math.min(KEYS, from + random.nextInt(150));
            switch (random.nextInt(12)) {
                case 0 -> put(from, to, WriteOptions.defaults());
                case 1, 2 -> put(from, to, WriteOptions.defaults().timeToLive(Duration.ofMillis(20)));
                case 3 -> put(from, from + 1, WriteOptions.defaults());
                case 4, 5 -> store.deleteRange(key(from), key(to));
                case 6, 7 -> clock.advance(random.nextInt(90) - 40);
                case 8 -> {
                    if (random.nextInt(3) == 0) {
                        store.merge();
                    }
                }
                case 9 -> reader.refresh();
                case 10 -> overwriteDuringWalk();
                default -> {
                    if (snapshots.size() == 3) {
                        snapshots.remove(0).snapshot.close();
                    }
                    snapshots.add(new Frozen(store.snapshot(), live(store)));
                }
            }
        }

        private void put(int from, int to, WriteOptions options) {
            Batch batch = new Batch();
            for (int i = from; i < to; i++) {
                batch.put(key(i), new byte[1], options);
            }
            store.apply(batch);
        }

        /**
         * Overwrites the records that the cursor knows, so that other scans find them dead while their keys stay live.
         */
        private void overwriteDuringWalk() {
            NavigableSet<Integer> staying = live(store);
            try (Range.Cursor<byte[]> keys = store.range(null, null).keys()) {
                assertEquals(!staying.isEmpty(), keys.hasNext());
                Batch again = new Batch();
                staying.forEach(number -> again.put(key(number), new byte[2]));
                store.apply(again);
                compare(staying, store::range);
                assertEquals(
                        List.copyOf(staying),
                        keys.stream().map(Codec.INTEGER::decode).toList());
            }
        }

        private static NavigableSet<Integer> live(StaveReader source) {
            NavigableSet<Integer> live = new TreeSet<>();
            for (int i = 0; i < KEYS; i++) {
                if (source.contains(key(i))) {
                    live.add(i);
                }
            }
            return live;
        }

        private void compare(NavigableSet<Integer> live, BiFunction<byte[], byte[], Range> ranges) {
            for (int round = 0; round < 3; round++) {
                int from = random.nextBoolean() ? -1 : random.nextInt(KEYS);
                int to = random.nextBoolean() ? KEYS : from + random.nextInt(KEYS - from);
                Range range = ranges.apply(from < 0 ? null : key(from), to == KEYS ? null : key(to));
                NavigableSet<Integer> expected = live.subSet(from, true, to, false);
                boolean descending = random.nextBoolean();
                int limit = random.nextBoolean() ? 1 : KEYS;
                try (Range.Cursor<byte[]> keys = (descending ? range.descending() : range).keys()) {
                    assertEquals(
                            (descending ? expected.descendingSet() : expected)
                                    .stream().limit(limit).toList(),
                            keys.stream()
                                    .limit(limit)
                                    .map(Codec.INTEGER::decode)
                                    .toList());
                }
            }
        }

        private static byte[] key(int number) {
            return Codec.INTEGER.encode(number);
        }
    }
}
