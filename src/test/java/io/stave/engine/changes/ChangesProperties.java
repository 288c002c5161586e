package io.stave.engine.changes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StaveReader;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;
import org.jspecify.annotations.Nullable;

/**
 * Property tests with random store histories (crashes, merges, reopens, clock changes) and followers that stop and
 * resume at any point. Whenever a follower reaches a version, its copy must equal the store at that version.
 */
@Tag("proof")
class ChangesProperties {

    private static final int STEPS = 250;
    private static final int KEYS = 12;
    private static final long HOUR = Duration.ofHours(1).toMillis();

    static {
        Silence.enable();
    }

    @Property(shrinking = ShrinkingMode.OFF)
    void changeFeedDeliversEveryChangeOrThrows(@ForAll long seed) {
        Scenario scenario = new Scenario(seed, Options.defaults());
        for (int i = 0; i < STEPS; i++) {
            scenario.step();
        }
        scenario.end();
    }

    @Property(shrinking = ShrinkingMode.OFF)
    void readOnlyChangeFeedDeliversEveryChangeOrThrows(@ForAll long seed) {
        Scenario scenario = new Scenario(seed, Options.defaults().keepChanges(Duration.ofDays(1)));
        scenario.otherProcess = true;
        for (int i = 0; i < STEPS; i++) {
            scenario.step();
        }
        scenario.end();
    }

    /** A key's state as of a version; a delete has no value. */
    private record Written(
            long version, String key, @Nullable Integer value, long expiry) {}

    private static final class Scenario {
        private final Random random;
        private final Options options;
        private final TestClock clock = new TestClock(1_000_000 * HOUR);
        private final List<Reader> readers = new ArrayList<>();
        private final Resuming resuming = new Resuming();
        private List<Written> history = new ArrayList<>();
        private SimulatedDirectory disk = new SimulatedDirectory();
        private Stave store;
        private int number;

        /** Values that had expired by this time may be gone for good, even if the clock was set back. */
        private long latest = clock.millis();

        private boolean otherProcess;

        Scenario(long seed, Options options) {
            this.random = new Random(seed);
            this.options = options.segmentLength(4096)
                    .mergePolicy(MergePolicy.manual())
                    .clock(clock);
            this.store = Engine.open(disk, this.options, true);
            readers.add(new Reader());
            readers.add(new Reader());
        }

        void step() {
            int choice = random.nextInt(100);
            if (choice < 50) {
                write();
            } else if (choice < 55) {
                batch();
            } else if (choice < 62) {
                store.merge();
            } else if (choice < 67) {
                go(random.nextInt(4) == 0 ? 30 * HOUR : random.nextLong(3 * HOUR));
            } else if (choice < 68) {
                clock.advance(-random.nextLong(40 * HOUR));
            } else if (choice < 71) {
                readers.forEach(Reader::closeReadOnlyStore);
                store.close();
                disk = disk.crash(CrashState.everything());
                store = Engine.open(disk, options, true);
            } else if (choice < 74) {
                if (random.nextBoolean()) {
                    mergeUntilCrash();
                }
                crash();
            } else if (choice < 84) {
                resuming.read(random.nextInt(6) == 0 ? 1000 : random.nextInt(5));
            } else {
                readers.get(random.nextInt(readers.size())).read(random.nextInt(8) == 0 ? 1000 : random.nextInt(9));
            }
        }

        /** Syncs everything, then advances the clock. */
        private void go(long millis) {
            StoreInternals.periodicSync(store).mark();
            clock.advance(millis);
            latest = Math.max(latest, clock.millis());
            readers.forEach(reader -> reader.lagMillis += millis);
            resuming.lagMillis += millis;
        }

        private String key() {
            return "key" + random.nextInt(KEYS);
        }

        private void write() {
            WriteOptions how = random.nextInt(3) == 0
                    ? WriteOptions.defaults().durability(Durability.OS)
                    : WriteOptions.defaults();
            String key = key();
            if (random.nextInt(3) == 0) {
                long version = store.delete(key.getBytes(), how);
                if (version != Stave.NO_VERSION) {
                    history.add(new Written(version, key, null, 0));
                }
                return;
            }
            long expiry = random.nextInt(4) == 0 ? clock.millis() + random.nextLong(5 * HOUR) - HOUR : 0;
            if (expiry != 0) {
                how = how.expiry(Instant.ofEpochMilli(expiry));
            }
            int value = ++number;
            history.add(new Written(store.put(key.getBytes(), value(value), how), key, value, expiry));
        }

        private void batch() {
            Batch batch = new Batch();
            int first = random.nextInt(KEYS);
            List<String> keys = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                String key = "key" + (first + i) % KEYS;
                keys.add(key);
                batch.put(key.getBytes(), value(++number));
            }
            BatchResult result = store.apply(batch);
            assertTrue(result.applied());
            for (int i = 0; i < keys.size(); i++) {
                history.add(new Written(result.firstVersion() + i, keys.get(i), number - keys.size() + i + 1, 0));
            }
        }

        private void mergeUntilCrash() {
            disk.dieAt(disk.operations() + random.nextInt(30));
            try {
                store.merge();
            } catch (StaveException e) {
                assertTrue(disk.isDead());
            }
        }

        /** A crash may lose a suffix of the unsynced writes. */
        private void crash() {
            resuming.crashed = true;
            readers.forEach(Reader::closeReadOnlyStore);
            SimulatedDirectory after = disk.crash(CrashState.random(random.nextLong()));
            try {
                store.close();
            } catch (StaveException e) {
                // The disk is dead.
            }
            disk = after;
            store = Engine.open(disk, options, true);
            Map<String, Integer> left = contents(store);
            int kept = history.size();
            while (!alive(state(history.subList(0, kept))).equals(left)) {
                assertTrue(kept > 0, "the recovered state matches no earlier state");
                kept--;
            }
            history = new ArrayList<>(history.subList(0, kept));
        }

        void end() {
            StoreInternals.periodicSync(store).mark();
            readers.forEach(reader -> {
                reader.read(100_000);
                assertEquals(contents(store), alive(reader.copy));
                reader.closeReadOnlyStore();
            });
            store.close();
        }

        /** The last write of each key. */
        private Map<String, Written> state(Collection<Written> writes) {
            Map<String, Written> state = new TreeMap<>();
            writes.forEach(write -> state.put(write.key, write));
            return state;
        }

        /** Omits deleted and expired keys. */
        private Map<String, Integer> alive(Map<String, Written> state) {
            Map<String, Integer> alive = new TreeMap<>();
            state.forEach((key, write) -> {
                if (write.value != null && (write.expiry == 0 || write.expiry > latest)) {
                    alive.put(key, write.value);
                }
            });
            return alive;
        }

        private Map<String, Integer> contents(Stave from) {
            Map<String, Written> state = new TreeMap<>();
            try (Snapshot snapshot = from.snapshot();
                    Snapshot.Cursor<Entry> entries = snapshot.entries()) {
                entries.forEachRemaining(entry -> state.put(new String(entry.key()), written(entry)));
            }
            return alive(state);
        }

        private static Written written(Entry entry) {
            return new Written(entry.version(), new String(entry.key()), number(entry.value()), millis(entry.expiry()));
        }

        private static long millis(@Nullable Instant expiry) {
            return expiry == null ? 0 : expiry.toEpochMilli();
        }

        private static byte[] value(int number) {
            return (number + " ".repeat(number * 37 % 300)).getBytes();
        }

        private static int number(byte[] value) {
            return Integer.parseInt(new String(value).trim());
        }

        /** Applies each change immediately, and resumes from its token with a new cursor every few changes. */
        private final class Resuming {
            private final Map<String, Written> copy = new TreeMap<>();
            private @Nullable String token;
            private long last;
            private long lagMillis;

            /** A token may depend on writes that were not synced. */
            private boolean crashed;

            void read(int max) {
                try (Changes.Cursor changes = open()) {
                    for (int i = 0; i < max; i++) {
                        long before = changes.version();
                        Change change = changes.next(Duration.ZERO);
                        token = changes.token();
                        if (change == null || changes.version() > before) {
                            List<Written> until = history.stream()
                                    .filter(write -> write.version <= changes.version())
                                    .toList();
                            assertEquals(alive(state(until)), alive(copy), () -> "at version " + changes.version());
                        }
                        if (change == null) {
                            lagMillis = 0;
                            return;
                        }
                        assertTrue(change.version() > last, "no change is repeated");
                        last = change.version();
                        copy.put(new String(change.key()), readers.get(0).written(change));
                    }
                } catch (ChangesLostException e) {
                    assertTrue(crashed || lagMillis >= 22 * HOUR, e::getMessage);
                    copy.clear();
                    token = null;
                    last = 0;
                }
            }

            private Changes.Cursor open() {
                Changes all = store.changes(new byte[0]);
                try (Changes.Cursor checked = token == null ? all.after(0) : all.resume(token)) {
                    crashed = false;
                    ResumeToken start = ResumeToken.decode(checked.token());
                    StoreChanges feed = StoreChanges.of(StoreInternals.changes(store), new byte[0]);
                    return feed.cursor(start, 1 + random.nextInt(5));
                }
            }
        }

        /** Maintains a copy of the store, keeping only that copy and a version. */
        private final class Reader {
            private Map<String, Written> copy = new TreeMap<>();
            private long version;

            /** Time elapsed since this reader was last caught up. */
            private long lagMillis;

            private boolean fresh = true;

            /** A read-only store that follows the writer, as in another process. */
            private @Nullable ReadOnlyStave readOnlyStore;

            void read(int most) {
                if (!otherProcess) {
                    read(store, most);
                    return;
                }
                ReadOnlyStave shown = readOnlyStore;
                if (shown == null) {
                    shown = ReadOnlyEngine.open(new SimulatedProcess(disk), options, true);
                    readOnlyStore = shown;
                } else {
                    shown.refresh();
                }
                read(shown, most);
                if (random.nextInt(4) == 0) {
                    closeReadOnlyStore();
                }
            }

            private void closeReadOnlyStore() {
                ReadOnlyStave shown = readOnlyStore;
                if (shown != null) {
                    shown.close();
                    readOnlyStore = null;
                }
            }

            private void read(StaveReader from, int most) {
                Map<String, Written> next = new TreeMap<>(copy);
                try (Changes.Cursor changes = open(from)) {
                    long last = version;
                    for (int i = 0; i < most; i++) {
                        Change change = changes.next(Duration.ZERO);
                        if (changes.version() > version) {
                            // The copy is complete up to this version; the change just returned comes after it.
                            version = changes.version();
                            copy = new TreeMap<>(next);
                            compare();
                        }
                        if (change == null) {
                            lagMillis = 0;
                            fresh = false;
                            return;
                        }
                        assertTrue(change.version() > last, "changes arrive in version order");
                        last = change.version();
                        next.put(new String(change.key()), written(change));
                    }
                } catch (ChangesLostException e) {
                    assertTrue(
                            fresh || lagMillis >= 22 * HOUR,
                            () -> "lagging by " + lagMillis + ", but " + e.getMessage());
                    beginAgain();
                }
            }

            private Changes.Cursor open(StaveReader from) {
                return from instanceof ReadOnlyStave || random.nextBoolean()
                        ? from.changes(new byte[0]).after(version)
                        : cursorWithTinyWindow(version);
            }

            /** Returns a cursor with a tiny window, which needs many searches for few changes. */
            private Changes.Cursor cursorWithTinyWindow(long after) {
                try (Changes.Cursor unused = store.changes(new byte[0]).after(after)) {
                    StoreChanges.Store changes = StoreInternals.changes(store);
                    StoreChanges feed = StoreChanges.of(changes, new byte[0]);
                    return feed.cursor(feed.start(after), 1 + random.nextInt(5));
                }
            }

            private void compare() {
                List<Written> until = history.stream()
                        .filter(write -> write.version <= version)
                        .toList();
                assertEquals(alive(state(until)), alive(copy), () -> "at version " + version);
            }

            private Written written(Change change) {
                byte[] value = change.value();
                return new Written(
                        change.version(),
                        new String(change.key()),
                        value == null ? null : number(value),
                        millis(change.expiry()));
            }

            private void beginAgain() {
                store.sync();
                copy = new TreeMap<>();
                try (Snapshot snapshot = store.snapshot();
                        Snapshot.Cursor<Entry> entries = snapshot.entries()) {
                    entries.forEachRemaining(entry -> copy.put(new String(entry.key()), Scenario.written(entry)));
                    version = snapshot.version();
                }
                lagMillis = 0;
                fresh = true;
            }
        }
    }
}
