package io.stave.engine.query.range;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.OldHints;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import io.stave.engine.support.TestIndex;
import java.io.IOException;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;

/**
 * Property tests that compare ranges of a store and its snapshots with sorted maps, under puts, deletes, expiry,
 * merges, reopens, crashes, and missing, corrupt or old-format hints.
 */
class RangeProperties {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.SYNC).mergePolicy(MergePolicy.manual());
    private static final int KEYS = 150;
    private static final int STEPS = 250;

    static {
        Silence.enable();
    }

    private record Value(int number, long expiry) {}

    @Property(tries = 10, seed = "7", shrinking = ShrinkingMode.OFF)
    void rangeScansMatchASortedMap(@ForAll long seed) throws IOException {
        new Scenario(seed, TestIndex.none(true)).run();
        new Scenario(seed, EngineSettings.of(true)).run();
    }

    private static final class Scenario {
        private final Random random;
        private final TestClock clock = new TestClock(1000);
        private final TreeMap<byte[], Value> map = new TreeMap<>(Arrays::compareUnsigned);
        private SimulatedDirectory disk = new SimulatedDirectory();
        private final EngineSettings settings;
        private Stave store;
        private Snapshot snapshot;
        private NavigableMap<byte[], Value> snapshotted;

        Scenario(long seed, EngineSettings settings) {
            this.random = new Random(seed);
            this.settings = settings;
            store = Engine.open(disk, OPTIONS.clock(clock), settings);
            openSnapshot();
        }

        void run() throws IOException {
            for (int i = 0; i < STEPS; i++) {
                step(i);
            }
            store.close();
        }

        private void step(int number) throws IOException {
            int choice = random.nextInt(100);
            if (choice < 60) {
                long expiry = random.nextInt(5) == 0 ? clock.millis() + random.nextInt(40) : Long.MAX_VALUE;
                byte[] key = key();
                store.put(key, value(number), options(expiry));
                map.put(key, new Value(number, expiry));
            } else if (choice < 75) {
                byte[] key = key();
                store.delete(key);
                map.remove(key);
            } else if (choice < 80) {
                clock.advance(random.nextInt(20));
            } else if (choice < 84) {
                store.merge();
            } else if (choice < 88) {
                snapshot.close();
                openSnapshot();
            } else if (choice < 91) {
                reopen();
            } else {
                compare(visible(), store.range(null, null), store);
                compare(snapshotted, snapshot.range(null, null), null);
            }
        }

        private static WriteOptions options(long expiry) {
            return expiry == Long.MAX_VALUE
                    ? WriteOptions.defaults()
                    : WriteOptions.defaults().expiry(Instant.ofEpochMilli(expiry));
        }

        private void openSnapshot() {
            snapshot = store.snapshot();
            snapshotted = visible();
        }

        /** Reopens after a crash or a close, with some hints corrupted. */
        private void reopen() throws IOException {
            if (random.nextBoolean()) {
                disk = disk.afterCrash(CrashState.random(random.nextLong()));
            } else {
                store.close();
                disk = disk.afterCrash(CrashState.everything());
            }
            for (String name : disk.list()) {
                if (name.endsWith(".hint")) {
                    corrupt(name);
                }
            }
            store = Engine.open(disk, OPTIONS.clock(clock), settings);
            openSnapshot();
        }

        private void corrupt(String name) throws IOException {
            switch (random.nextInt(6)) {
                case 0 -> disk.delete(name);
                case 1 -> {
                    byte[] bytes = disk.content(name);
                    bytes[random.nextInt(bytes.length)] ^= 1;
                    disk.damage(name, bytes);
                }
                case 2, 3 -> {
                    try {
                        OldHints.replace(disk, name);
                    } catch (BadHintException e) {
                        disk.delete(name); // already corrupted
                    }
                }
                default -> {}
            }
        }

        private NavigableMap<byte[], Value> visible() {
            TreeMap<byte[], Value> visible = new TreeMap<>(map);
            visible.values().removeIf(value -> value.expiry <= clock.millis());
            return visible;
        }

        /** Returns random keys that share prefixes; some are prefixes of others. */
        private byte[] key() {
            int number = random.nextInt(KEYS);
            byte[] key = {(byte) (number % 3 * 100), 'k', (byte) (number / 9), (byte) (number * 7), 0};
            return Arrays.copyOf(key, 2 + number % 4);
        }

        private static byte[] value(int number) {
            return new byte[] {(byte) number, (byte) (number >> 8), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
        }

        private void compare(NavigableMap<byte[], Value> expected, Range all, Stave bounded) {
            assertSame(expected, all);
            assertSame(expected.descendingMap(), all.descending());
            byte[] one = key();
            byte[] other = key();
            assertSame(expected.tailMap(one, false), all.after(one));
            assertSame(
                    expected.headMap(one, false).descendingMap(),
                    all.descending().after(one));
            if (bounded != null && Arrays.compareUnsigned(one, other) <= 0) {
                assertSame(expected.subMap(one, other), bounded.range(one, other));
                byte[] prefix = Arrays.copyOf(one, 1 + random.nextInt(one.length));
                TreeMap<byte[], Value> begin = new TreeMap<>(expected);
                begin.keySet().removeIf(key -> !Arrays.equals(prefix, Arrays.copyOf(key, prefix.length)));
                begin.keySet().removeIf(key -> key.length < prefix.length);
                assertSame(begin.descendingMap(), bounded.prefix(prefix).descending());
            }
        }

        private static void assertSame(Map<byte[], Value> expected, Range range) {
            try (Range.Cursor<byte[]> keys = range.keys();
                    Range.Cursor<Entry> entries = range.entries()) {
                expected.forEach((key, value) -> {
                    assertArrayEquals(key, keys.next());
                    Entry entry = entries.next();
                    assertArrayEquals(key, entry.key());
                    assertArrayEquals(value(value.number), entry.value());
                });
                assertFalse(keys.hasNext());
                assertFalse(entries.hasNext());
            }
        }
    }
}
