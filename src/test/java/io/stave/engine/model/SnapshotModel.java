package io.stave.engine.model;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Entry;
import io.stave.Range;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.support.TestClock;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/**
 * Checks snapshots against a reference map: each must keep returning the map's content as of its creation, during all
 * kinds of writes, batches, expiry with a clock that moves both ways, sweeps and merges.
 */
final class SnapshotModel {

    private static final int MAX_SNAPSHOTS = 5;

    private final Stave store;
    private final TestClock clock;
    private final boolean backwards;
    private final Random random;

    /** The store's values, including expired ones, which reappear if the clock goes back before they are swept. */
    private final Map<ByteBuffer, Value> values = new TreeMap<>();

    private final List<TrackedSnapshot> snapshots = new ArrayList<>();
    private int written;

    SnapshotModel(Stave store, TestClock clock, boolean backwards, long seed) {
        this.store = store;
        this.clock = clock;
        this.backwards = backwards;
        this.random = new Random(seed);
    }

    /** A value and its expiry time, or {@link #NEVER}. */
    private record Value(ModelValue held, long expiry) {}

    private static final long NEVER = Long.MAX_VALUE;

    /** Returns the visible values. */
    private Map<ByteBuffer, ModelValue> now() {
        Map<ByteBuffer, ModelValue> visible = new TreeMap<>();
        values.forEach((key, value) -> {
            if (value.expiry > clock.millis()) {
                visible.put(key, value.held);
            }
        });
        return visible;
    }

    /** A snapshot, its expected contents, and a scan in progress. */
    private final class TrackedSnapshot {
        final Snapshot snapshot = store.snapshot();
        final Map<ByteBuffer, ModelValue> expected = now();
        private final Map<ByteBuffer, ModelValue> seen = new HashMap<>();
        private Snapshot.Cursor<Entry> walk = snapshot.entries();

        void walkOn(int steps) {
            for (int i = 0; i < steps; i++) {
                if (!walk.hasNext()) {
                    assertEquals(expected, new TreeMap<>(seen), "incremental scan");
                    walk.close();
                    seen.clear();
                    walk = snapshot.entries();
                    return;
                }
                Entry entry = walk.next();
                assertNull(seen.put(ByteBuffer.wrap(entry.key()), new ModelValue(entry.version(), entry.value())));
                if (random.nextInt(4) == 0) {
                    String place = walk.position().toString();
                    if (random.nextBoolean()) {
                        walk.close();
                    }
                    walk = snapshot.entries(new byte[0], Snapshot.Position.parse(place));
                }
            }
        }

        void compare() {
            assertEquals(expected, entries(snapshot, new byte[0]));
            List<ByteBuffer> keys = keys(snapshot, new byte[0]);
            assertEquals(List.copyOf(expected.keySet()), keys.stream().sorted().toList());
            assertEquals(sorted(expected), inOrder(snapshot.range(null, null)));
            byte[] prefix = {(byte) random.nextInt(KINDS)};
            Map<ByteBuffer, ModelValue> filtered = new TreeMap<>(expected);
            filtered.keySet().removeIf(key -> key.get(0) != prefix[0]);
            assertEquals(filtered, entries(snapshot, prefix));
            assertEquals(
                    List.copyOf(filtered.keySet()),
                    keys(snapshot, prefix).stream().sorted().toList());
            List<Map.Entry<ByteBuffer, ModelValue>> backwards = sorted(filtered);
            Collections.reverse(backwards);
            assertEquals(backwards, inOrder(snapshot.prefix(prefix).descending()));
            expected.keySet().forEach(this::comparePointReads);
            now().keySet().forEach(this::comparePointReads);
        }

        private void comparePointReads(ByteBuffer key) {
            Entry entry = snapshot.getEntry(key.array());
            assertEquals(expected.get(key), entry == null ? null : new ModelValue(entry.version(), entry.value()));
            assertEquals(expected.containsKey(key), snapshot.contains(key.array()));
        }

        void close() {
            if (random.nextBoolean()) {
                walk.close();
            }
            snapshot.close();
        }
    }

    private static final int KINDS = 3;

    private static List<Map.Entry<ByteBuffer, ModelValue>> sorted(Map<ByteBuffer, ModelValue> all) {
        List<Map.Entry<ByteBuffer, ModelValue>> sorted = new ArrayList<>(all.entrySet());
        sorted.sort((one, other) ->
                Arrays.compareUnsigned(one.getKey().array(), other.getKey().array()));
        return sorted;
    }

    private static List<Map.Entry<ByteBuffer, ModelValue>> inOrder(Range range) {
        List<Map.Entry<ByteBuffer, ModelValue>> all = new ArrayList<>();
        try (Range.Cursor<byte[]> keys = range.keys();
                Range.Cursor<Entry> entries = range.entries()) {
            entries.forEachRemaining(entry -> {
                assertArrayEquals(keys.next(), entry.key());
                all.add(Map.entry(ByteBuffer.wrap(entry.key()), new ModelValue(entry.version(), entry.value())));
            });
            assertFalse(keys.hasNext());
        }
        return all;
    }

    static Map<ByteBuffer, ModelValue> entries(Snapshot snapshot, byte[] prefix) {
        Map<ByteBuffer, ModelValue> all = new TreeMap<>();
        try (Snapshot.Cursor<Entry> entries = snapshot.entries(prefix)) {
            entries.forEachRemaining(entry -> assertNull(
                    all.put(ByteBuffer.wrap(entry.key()), new ModelValue(entry.version(), entry.value())),
                    "each key is returned once"));
        }
        return all;
    }

    static List<ByteBuffer> keys(Snapshot snapshot, byte[] prefix) {
        List<ByteBuffer> all = new ArrayList<>();
        try (Snapshot.Cursor<byte[]> keys = snapshot.keys(prefix)) {
            keys.forEachRemaining(key -> all.add(ByteBuffer.wrap(key)));
        }
        return all;
    }

    /** Runs random steps, and lists them if one fails. */
    void run(int steps) {
        List<String> log = new ArrayList<>();
        try {
            for (int i = 0; i < steps; i++) {
                log.add(step());
            }
            snapshots.forEach(TrackedSnapshot::compare);
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("after " + log, e);
        }
        snapshots.forEach(TrackedSnapshot::close);
    }

    private String step() {
        int dice = random.nextInt(100);
        if (dice < 30) {
            return put();
        }
        if (dice < 40) {
            return delete();
        }
        if (dice < 46) {
            return compareAndSet();
        }
        if (dice < 54) {
            return batch();
        }
        if (dice < 58) {
            return setExpiry();
        }
        if (dice < 64) {
            return moveClock();
        }
        if (dice < 74) {
            return sweepOrMerge();
        }
        if (dice < 82) {
            return openOrClose();
        }
        if (snapshots.isEmpty()) {
            return "nothing";
        }
        TrackedSnapshot one = snapshots.get(random.nextInt(snapshots.size()));
        if (dice < 92) {
            int steps = random.nextInt(8);
            one.walkOn(steps);
            return "walk " + steps;
        }
        one.compare();
        return "compare " + one.snapshot;
    }

    private byte[] key() {
        int i = random.nextInt(24);
        byte[] key = new byte[1 + i % 5];
        key[0] = (byte) (i % KINDS);
        key[key.length - 1] += (byte) (i / 5 * 8);
        return key;
    }

    private byte[] value() {
        int kind = random.nextInt(12);
        int length = kind == 0 ? 0 : kind == 1 ? 2000 + random.nextInt(4000) : 1 + random.nextInt(700);
        return Keys.value(++written, length);
    }

    /** Returns a random expiry: usually never, otherwise soon or just past. */
    private long expiry() {
        return random.nextInt(3) > 0 ? NEVER : clock.millis() + random.nextInt(60) - 5;
    }

    private static WriteOptions expiring(long expiry) {
        WriteOptions defaults = WriteOptions.defaults();
        return expiry == NEVER ? defaults : defaults.expiry(Instant.ofEpochMilli(expiry));
    }

    private String put() {
        byte[] key = key();
        byte[] value = value();
        long expiry = expiry();
        long version = store.put(key, value, expiring(expiry));
        values.put(ByteBuffer.wrap(key), new Value(new ModelValue(version, value), expiry));
        return "put " + HexFormat.of().formatHex(key);
    }

    private String delete() {
        byte[] key = key();
        boolean there = now().containsKey(ByteBuffer.wrap(key));
        assertEquals(there, store.delete(key) != Stave.NO_VERSION);
        if (there) {
            values.remove(ByteBuffer.wrap(key));
        }
        return "delete " + HexFormat.of().formatHex(key) + there;
    }

    private String compareAndSet() {
        byte[] key = key();
        byte[] value = value();
        ModelValue held = now().get(ByteBuffer.wrap(key));
        long version = store.compareAndSet(key, held == null ? 0 : held.version(), value);
        assertTrue(version > 0);
        values.put(ByteBuffer.wrap(key), new Value(new ModelValue(version, value), NEVER));
        return "compare and set " + HexFormat.of().formatHex(key);
    }

    private String batch() {
        Batch batch = new Batch();
        List<ByteBuffer> keys = new ArrayList<>();
        List<Value> written = new ArrayList<>();
        for (int i = random.nextInt(6); i >= 0; i--) {
            byte[] key = key();
            keys.add(ByteBuffer.wrap(key));
            if (random.nextInt(3) == 0) {
                batch.delete(key);
                written.add(new Value(new ModelValue(0, new byte[0]), 0));
            } else {
                byte[] value = value();
                long expiry = expiry();
                batch.put(key, value, expiring(expiry));
                written.add(new Value(new ModelValue(1, value), expiry));
            }
        }
        BatchResult result = store.apply(batch);
        assertTrue(result.applied());
        for (int i = 0; i < keys.size(); i++) {
            Value value = written.get(i);
            if (value.held.version() == 0) {
                values.remove(keys.get(i));
            } else {
                ModelValue held = new ModelValue(result.version(i), value.held.value());
                values.put(keys.get(i), new Value(held, value.expiry));
            }
        }
        return "batch of " + keys.size();
    }

    private String setExpiry() {
        byte[] key = key();
        ModelValue held = now().get(ByteBuffer.wrap(key));
        long expiry = expiry();
        long version = store.setExpiry(key, expiry == NEVER ? null : Instant.ofEpochMilli(expiry));
        assertEquals(held != null, version != Stave.NO_VERSION);
        if (held != null) {
            values.put(ByteBuffer.wrap(key), new Value(new ModelValue(version, held.value()), expiry));
        }
        return "set expiry " + HexFormat.of().formatHex(key) + expiry;
    }

    private String moveClock() {
        int by = random.nextInt(80) - 30;
        if (by < 0 && backwards) {
            forgetSwept();
        }
        clock.set(Math.max(1, clock.millis() + (backwards ? by : Math.abs(by))));
        return "clock " + clock.millis();
    }

    private String sweepOrMerge() {
        if (random.nextInt(3) == 0) {
            return "plan " + store.planMerge().segmentIds();
        }
        if (random.nextBoolean()) {
            return "merge " + store.merge().inputs();
        }
        List<Long> chosen = store.stats().segments().stream()
                .map(SegmentStats::id)
                .filter(id -> random.nextBoolean())
                .toList();
        return "merge of " + chosen + ": " + store.merge(chosen).inputs();
    }

    /** Expired values may have been swept before the clock goes back; a read at a very early time shows which. */
    private void forgetSwept() {
        long present = clock.millis();
        clock.set(1);
        values.entrySet().removeIf(entry -> {
            boolean gone = !store.contains(entry.getKey().array());
            assertTrue(!gone || entry.getValue().expiry <= present, "unexpired keys remain");
            return gone && entry.getValue().expiry > 1;
        });
        clock.set(present);
    }

    private String openOrClose() {
        if (snapshots.size() == MAX_SNAPSHOTS || (!snapshots.isEmpty() && random.nextInt(4) == 0)) {
            TrackedSnapshot gone = snapshots.remove(random.nextInt(snapshots.size()));
            gone.compare();
            gone.close();
            return "close " + gone.snapshot;
        }
        TrackedSnapshot opened = new TrackedSnapshot();
        assertEquals(store.stats().lastVersion(), opened.snapshot.version());
        assertEquals(clock.millis(), opened.snapshot.time().toEpochMilli());
        snapshots.add(opened);
        assertFalse(snapshots.isEmpty());
        return "open " + opened.snapshot;
    }
}
