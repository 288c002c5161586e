package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Entry;
import io.stave.Isolation;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.ReadView;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.Transaction;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A store that drops ranges, its snapshots, readers and followers, beside a map of what each of them must see. */
final class DropModel {

    private static final int KEYS = 40;
    private static final int SPACE_KEYS = KEYS / 2;

    /** {@code number} determines the bytes. An {@code expiry} of 0 is none. */
    private record Value(int number, int length, long expiry) {
        byte[] bytes() {
            return Keys.text(number, length);
        }
    }

    private record Held<T>(T view, NavigableMap<Integer, Value> contents) {}

    private final Random random;
    private final TestClock clock = new TestClock(1_000_000);
    private final Options options;
    private final boolean keepsChanges;
    private final EngineSettings settings;

    /** The contents after each write, by its version. */
    private final TreeMap<Long, NavigableMap<Integer, Value>> states = new TreeMap<>(Map.of(0L, new TreeMap<>()));

    private final List<Held<Snapshot>> snapshots = new ArrayList<>();
    private final List<Follower> followers = List.of(new Follower(false), new Follower(true));
    private final List<String> log = new ArrayList<>();
    private SimulatedDirectory disk = new SimulatedDirectory();
    private Stave store;
    private ReadOnlyStave reader;
    private int written;

    DropModel(long seed, Options base, boolean keepsChanges) {
        this.random = new Random(seed);
        this.keepsChanges = keepsChanges;
        this.options = base.keepChanges(Duration.ofDays(keepsChanges ? 1 : 0)).clock(clock);
        this.settings = EngineSettings.INLINE.withDropStepKeys(2 + random.nextInt(12));
        this.store = Engine.open(new SimulatedProcess(disk), options, settings);
        this.reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, settings);
    }

    /** The actions so far, for a failure's message. */
    List<String> log() {
        return log;
    }

    void step() throws IOException {
        int choice = random.nextInt(100);
        if (choice < 55) {
            write(choice);
        } else if (choice < 85) {
            maintain(choice - 55);
        } else {
            restartOrCopy(choice - 85);
        }
        verify();
    }

    // ---- writes

    private void write(int choice) {
        NavigableMap<Integer, Value> next = new TreeMap<>(now());
        if (choice < 22) {
            Batch batch = new Batch();
            for (int i = random.nextInt(8); i >= 0; i--) {
                put(next, (key, value, how) -> batch.put(key, value, how));
            }
            store.apply(batch);
        } else if (choice < 26) {
            int key = random.nextInt(KEYS);
            log.add("delete " + key);
            assertEquals(visible(next).containsKey(key), store.delete(key(key)) != Stave.NO_VERSION);
            next.remove(key);
        } else if (choice < 30) {
            putIfAbsent(next);
        } else if (choice < 40) {
            drop(next, store::dropRange);
        } else if (choice < 45) {
            Batch batch = new Batch();
            mix(next, (key, value, how) -> batch.put(key, value, how), batch::dropRange, () -> {});
            store.apply(batch);
        } else if (choice < 50) {
            store.transaction(tx -> {
                mixIn(tx, next);
                return true;
            });
        } else {
            commitHandle(next);
        }
        states.put(store.stats().lastVersion(), next);
    }

    private interface Puts {
        void put(byte[] key, byte[] value, WriteOptions options);
    }

    private interface Drops {
        void drop(byte @Nullable [] from, byte @Nullable [] to);
    }

    private void put(NavigableMap<Integer, Value> contents, Puts target) {
        int key = random.nextInt(KEYS);
        long expiry = random.nextInt(6) == 0 ? clock.millis() + 1 + random.nextInt(50) : 0;
        Value value = new Value(++written, 8 + random.nextInt(500), expiry);
        log.add("put " + key + " " + value);
        WriteOptions defaults = WriteOptions.defaults();
        target.put(key(key), value.bytes(), expiry == 0 ? defaults : defaults.expiry(Instant.ofEpochMilli(expiry)));
        contents.put(key, value);
    }

    private void putIfAbsent(NavigableMap<Integer, Value> contents) {
        int key = random.nextInt(KEYS);
        Value value = new Value(++written, 8 + random.nextInt(900), 0);
        log.add("put if absent " + key + " " + value);
        boolean absent = !visible(contents).containsKey(key);
        assertEquals(absent, store.putIfAbsent(key(key), value.bytes()) != Stave.NO_VERSION);
        if (absent) {
            contents.put(key, value);
        }
    }

    private void drop(NavigableMap<Integer, Value> contents, Drops target) {
        int from = random.nextInt(KEYS);
        int to = Math.min(KEYS, from + 1 + random.nextInt(random.nextBoolean() ? 4 : KEYS));
        log.add("drop " + from + " to " + to);
        target.drop(from == 0 ? null : key(from), to == KEYS ? null : key(to));
        contents.subMap(from, to).clear();
    }

    private void mix(NavigableMap<Integer, Value> contents, Puts puts, Drops drops, Runnable check) {
        log.add("atomically:");
        for (int i = random.nextInt(6); i >= 0; i--) {
            if (random.nextInt(3) == 0) {
                drop(contents, drops);
            } else {
                put(contents, puts);
            }
            check.run();
        }
    }

    private void mixIn(Transaction tx, NavigableMap<Integer, Value> contents) {
        mix(contents, tx::put, tx::dropRange, () -> assertHolds(contents, tx));
    }

    /** Another caller may drop a range meanwhile, which conflicts with a read of everything. */
    private void commitHandle(NavigableMap<Integer, Value> contents) {
        boolean disturbed = random.nextInt(3) == 0;
        try (TransactionHandle tx = store.begin(Isolation.SERIALIZABLE)) {
            NavigableMap<Integer, Value> own = disturbed ? new TreeMap<>(contents) : contents;
            if (disturbed) {
                drop(contents, store::dropRange);
                states.put(store.stats().lastVersion(), contents);
            }
            assertHolds(own, tx);
            boolean stale = !visible(own).equals(visible(contents));
            mixIn(tx, own);
            if (stale) {
                assertThrows(TransactionConflictException.class, tx::commit);
            } else if (!disturbed) {
                tx.commit();
            }
        }
    }

    // ---- work that changes no contents

    private void maintain(int choice) {
        if (choice < 12) {
            log.add("purge");
            for (int i = random.nextInt(6); i >= 0; i--) {
                StoreInternals.purge(store);
            }
        } else if (choice < 18) {
            List<Long> chosen = store.stats().segments().stream()
                    .map(SegmentStats::id)
                    .filter(id -> random.nextBoolean())
                    .toList();
            log.add("merge " + chosen);
            store.merge(chosen);
        } else if (choice < 20) {
            log.add("merge all");
            store.merge();
            assertTrue(!snapshots.isEmpty() || store.stats().unfinishedDrops() == 0);
        } else if (choice < 22) {
            log.add("snapshot");
            snapshots.add(new Held<>(store.snapshot(), visible(now())));
        } else if (choice < 26) {
            if (!snapshots.isEmpty()) {
                log.add("close a snapshot");
                snapshots.remove(random.nextInt(snapshots.size())).view.close();
            }
        } else if (choice < 28) {
            log.add("save tables");
            StoreInternals.saveTables(store, table -> random.nextInt(4) == 0);
        } else {
            log.add("advance");
            clock.advance(random.nextInt(30));
            store.planMerge();
        }
    }

    private void restartOrCopy(int choice) throws IOException {
        if (choice < 3) {
            log.add("reopen");
            closeViews();
            store.close();
            store = Engine.open(new SimulatedProcess(disk), options, settings);
        } else if (choice < 8) {
            crash();
        } else if (choice < 11) {
            log.add("checkpoint");
            SimulatedDirectory copy = new SimulatedDirectory();
            StoreInternals.checkpoint(store, copy);
            assertOpensWhole(copy.afterCrash(CrashState.syncedOnly()));
        } else {
            log.add("rebuild from the segments");
            store.sync();
            SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
            for (String name : copy.list()) {
                if (name.equals(ManifestFile.NAME) || name.endsWith(".hint")) {
                    copy.delete(name);
                }
            }
            if (written > 0) {
                SimulatedRepair.run(copy, new SimulatedDirectory());
                assertOpensWhole(copy);
            }
        }
    }

    private void crash() {
        boolean kill = random.nextBoolean();
        log.add(kill ? "kill" : "power cut");
        closeViews();
        reader.close();
        SimulatedDirectory left = disk.crash(kill ? CrashState.everything() : CrashState.syncedOnly());
        try {
            store.close();
        } catch (StaveException e) {
            // The disk is gone.
        }
        disk = left;
        reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, settings);
        assertHolds(now(), reader);
        store = Engine.open(new SimulatedProcess(disk), options, settings);
    }

    private void assertOpensWhole(SimulatedDirectory copy) {
        try (Stave opened = Engine.open(new SimulatedProcess(copy), options, settings)) {
            assertHolds(now(), opened);
            opened.merge();
            assertEquals(0, opened.stats().unfinishedDrops());
            assertEquals(visible(now()).size(), opened.stats().keys());
        }
        try (Stave opened = Engine.open(new SimulatedProcess(copy), options, settings)) {
            assertHolds(now(), opened);
        }
    }

    private void closeViews() {
        followers.forEach(Follower::pause);
        snapshots.forEach(held -> held.view.close());
        snapshots.clear();
    }

    /** Finishes all drops, after which the followers must have caught up and no dropped value may be on the disk. */
    void end() {
        log.add("end");
        closeViews();
        store.merge();
        StoreInternals.periodicSync(store).mark();
        reader.refresh();
        for (Follower follower : followers) {
            follower.follow(Integer.MAX_VALUE);
            assertEquals(visible(now()), visible(follower.replica));
            assertEquals(now(), at(follower.version));
            follower.pause();
        }
        reader.close();
        assertEquals(visible(now()).size(), store.stats().keys());
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    // ---- checks

    private void verify() {
        assertHolds(now(), store);
        if (random.nextInt(3) == 0) {
            assertEquals(
                    visible(now()).headMap(SPACE_KEYS).size(), store.space("a").size());
            assertEquals(
                    visible(now()).tailMap(SPACE_KEYS).size(), store.space("b").size());
            assertEquals(visible(now()).size(), store.range(null, null).count());
        }
        for (Held<Snapshot> held : snapshots) {
            assertHoldsExactly(held.contents, held.view);
        }
        if (random.nextInt(3) == 0) {
            if (random.nextBoolean()) {
                StoreInternals.periodicSync(store).mark();
            }
            reader.refresh();
        }
        // Its blobs may have been deleted since.
        if (!usesBlobs() || reader.version() >= states.lastKey()) {
            assertHolds(at(reader.version()), reader);
        }
        for (Follower follower : followers) {
            if (random.nextInt(4) == 0) {
                follower.follow(random.nextInt(30));
            }
            if (random.nextInt(10) == 0) {
                follower.pause();
            }
        }
    }

    private boolean usesBlobs() {
        return options.blobThreshold() < Options.defaults().blobThreshold();
    }

    private NavigableMap<Integer, Value> now() {
        return states.lastEntry().getValue();
    }

    private NavigableMap<Integer, Value> at(long version) {
        return states.floorEntry(version).getValue();
    }

    private NavigableMap<Integer, Value> visible(NavigableMap<Integer, Value> contents) {
        NavigableMap<Integer, Value> visible = new TreeMap<>(contents);
        visible.values().removeIf(value -> value.expiry != 0 && value.expiry <= clock.millis());
        return visible;
    }

    private void assertHolds(NavigableMap<Integer, Value> contents, ReadView view) {
        assertHoldsExactly(visible(contents), view);
    }

    private void assertHoldsExactly(NavigableMap<Integer, Value> expected, ReadView view) {
        for (int key = 0; key < KEYS; key++) {
            Value value = expected.get(key);
            assertArrayEquals(value == null ? null : value.bytes(), view.get(key(key)), "key " + key);
            assertEquals(value != null, view.contains(key(key)), "key " + key);
        }
        int start = random.nextInt(KEYS);
        assertScans(expected, view.range(null, null));
        assertScans(expected.descendingMap(), view.range(null, null).descending());
        assertScans(expected.tailMap(start, true), view.range(key(start), null));
        assertEquals(
                expected.headMap(start).size(), view.range(null, key(start)).count());
    }

    private static void assertScans(NavigableMap<Integer, Value> expected, Range range) {
        List<Integer> found = new ArrayList<>();
        forEach(range, entry -> {
            found.add(index(entry.key()));
            assertEquals(expected.get(index(entry.key())), value(entry.value(), entry.expiry()));
        });
        assertEquals(List.copyOf(expected.keySet()), found);
    }

    private static void forEach(Range range, Consumer<Entry> action) {
        try (Range.Cursor<Entry> entries = range.entries()) {
            entries.forEachRemaining(action);
        }
    }

    private static byte[] key(int index) {
        return new byte[] {(byte) ('a' + index / SPACE_KEYS), 0, (byte) (index % SPACE_KEYS)};
    }

    private static int index(byte[] key) {
        return (key[0] - 'a') * SPACE_KEYS + key[2];
    }

    private static Value value(byte[] bytes, @Nullable Instant expiry) {
        int number = (int) ByteBuffer.wrap(bytes).getLong();
        assertTrue(Arrays.equals(Keys.text(number, bytes.length), bytes));
        return new Value(number, bytes.length, expiry == null ? 0 : expiry.toEpochMilli());
    }

    /** Keeps a copy through the change feed, which must be the store's whenever the cursor's version moves. */
    private final class Follower {
        private final boolean readOnly;
        private NavigableMap<Integer, Value> replica = new TreeMap<>();
        private Changes.@Nullable Cursor cursor;
        private @Nullable String token;
        private long version;

        Follower(boolean readOnly) {
            this.readOnly = readOnly;
        }

        void follow(int changes) {
            StaveReader source = readOnly ? reader : store;
            if (readOnly && usesBlobs()) {
                StoreInternals.periodicSync(store).mark();
                reader.refresh(); // a cursor that misses a blob waits for this
            }
            try {
                Changes.Cursor open = cursor == null ? resume(source.changes(new byte[0])) : cursor;
                cursor = open;
                for (int i = 0; i < changes && next(open); i++) {}
            } catch (ChangesLostException e) {
                assertFalse(keepsChanges, e::toString);
                pause();
                version = readOnly ? reader.version() : store.stats().lastVersion();
                token = null;
                store.sync();
                replica = new TreeMap<>(at(version));
            }
        }

        private Changes.Cursor resume(Changes feed) {
            if (token != null && random.nextBoolean()) {
                return feed.resume(token);
            }
            if (version == 0) {
                replica.clear(); // that means a new consumer
            }
            return feed.after(version);
        }

        private boolean next(Changes.Cursor open) {
            Change change = open.next(Duration.ZERO);
            if (open.version() > version) {
                version = open.version();
                assertEquals(visible(at(version)), visible(replica), "the copy at version " + version);
            }
            if (change != null && change.deleted()) {
                replica.remove(index(change.key()));
            } else if (change != null) {
                replica.put(index(change.key()), value(Objects.requireNonNull(change.value()), change.expiry()));
            }
            return change != null;
        }

        void pause() {
            if (cursor != null) {
                token = cursor.token();
                cursor.close();
                cursor = null;
            }
        }
    }
}
