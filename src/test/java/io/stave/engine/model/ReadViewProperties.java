package io.stave.engine.model;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;

/**
 * Property tests with random writer histories and read-only stores that are opened, refreshed and closed at random. The
 * simulated disk poisons released memory and rejects the truncation of mapped files.
 */
@Tag("proof")
class ReadViewProperties {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
    private static final int STEPS = 120;

    static {
        Silence.enable();
    }

    @Property(shrinking = ShrinkingMode.OFF)
    void readersSeeSuccessiveConsistentStates(@ForAll long seed) throws IOException {
        live(seed, false, new SimulatedDirectory());
    }

    @Tag("long")
    @Property(shrinking = ShrinkingMode.OFF)
    void readersStayConsistentWithManyUnsealedSegments(@ForAll long seed) throws IOException {
        live(seed, true, new SimulatedDirectory());
    }

    @Tag("long")
    @Property(shrinking = ShrinkingMode.OFF)
    void readersStayConsistentWithWindowsFileSemantics(@ForAll long seed, @ForAll boolean sealsLate)
            throws IOException {
        live(seed, sealsLate, new SimulatedDirectory().windowsRules());
    }

    private static void live(long seed, boolean sealsLate, SimulatedDirectory disk) throws IOException {
        Scenario scenario = new Scenario(seed, sealsLate, disk);
        for (int i = 0; i < STEPS; i++) {
            scenario.step();
        }
        scenario.end();
    }

    /** A write, ordered by version; a delete has no value. */
    private record Written(long version, int key, byte[] value) {}

    private static final class Scenario {
        private final Random random;
        private final boolean sealsLate;
        private final SimulatedDirectory disk;
        private final List<Written> history = new ArrayList<>();
        private final List<TrackedReader> readers = new ArrayList<>();
        private SimulatedProcess process;
        private Stave writer;

        /** The highest version that is fsynced, and the highest that readers are guaranteed to see. */
        private long forced;

        private long synced;
        private int number;

        Scenario(long seed, boolean sealsLate, SimulatedDirectory disk) {
            this.disk = disk;
            this.random = new Random(seed);
            this.sealsLate = sealsLate;
            openWriter();
        }

        void step() throws IOException {
            int choice = random.nextInt(100);
            if (choice < 45) {
                // An fsync would wait for the blocked sealer, which has the segment locked.
                boolean weak = sealsLate || choice % 3 == 0;
                write(weak ? WriteOptions.defaults().durability(Durability.OS) : WriteOptions.defaults());
            } else if (choice < 48) {
                process.holdSealing(false);
                writer.sync();
                process.holdSealing(sealsLate);
                forced = last();
            } else if (choice < 55) {
                process.holdSealing(false);
                writer.merge();
                process.holdSealing(sealsLate);
                forced = last();
            } else if (choice < 58) {
                reopen();
            } else if (choice < 65) {
                readers.add(new TrackedReader(ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, !sealsLate)));
                checkOutcome(readers.get(readers.size() - 1));
            } else if (choice < 67) {
                idle();
            } else if (choice < 70 && !readers.isEmpty()) {
                readers.remove(random.nextInt(readers.size())).reader.close();
            } else if (!readers.isEmpty()) {
                TrackedReader shown = readers.get(random.nextInt(readers.size()));
                shown.isUnchanged();
                shown.reader.refresh();
                checkOutcome(shown);
            }
        }

        /** An idle writer syncs and marks its last writes, whatever their durability. */
        private void idle() {
            process.holdSealing(false);
            StoreInternals.periodicSync(writer).mark();
            process.holdSealing(sealsLate);
            forced = last();
            synced = forced;
        }

        private void write(WriteOptions how) {
            int key = random.nextInt(Keys.COUNT);
            long before = forced;
            long version;
            if (random.nextInt(3) == 0) {
                version = writer.delete(Keys.key(key), how);
                if (version == Stave.NO_VERSION) {
                    return;
                }
                history.add(new Written(version, key, null));
            } else {
                byte[] value = Keys.value(++number, random.nextInt(900));
                version = writer.put(Keys.key(key), value, how);
                history.add(new Written(version, key, value));
            }
            synced = before;
            forced = how.durability() == null ? version : forced;
        }

        private void reopen() throws IOException {
            process.holdSealing(false);
            if (random.nextBoolean()) {
                writer.close();
            } else {
                process.kill();
                allSeeTheLastWrite();
            }
            openWriter();
            forced = last(); // a kill loses nothing, and recovery syncs and seals what it finds
            synced = forced;
        }

        /** A kill loses nothing, so readers need not wait for recovery to see every write. */
        private void allSeeTheLastWrite() throws IOException {
            readers.add(new TrackedReader(ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, !sealsLate)));
            for (TrackedReader shown : readers) {
                shown.reader.refresh();
                checkOutcome(shown);
                assertEquals(last(), latestMomentThatIs(shown.contents), "no writer is active");
            }
        }

        private void openWriter() {
            process = new SimulatedProcess(disk);
            process.holdSealing(sealsLate);
            writer = Engine.open(process, OPTIONS, !sealsLate);
        }

        private long last() {
            return history.isEmpty() ? 0 : history.get(history.size() - 1).version;
        }

        /**
         * A reader must show a point in the history that is no older than its previous one, includes everything marked
         * as synced, and excludes anything a power failure could lose.
         */
        private void checkOutcome(TrackedReader shown) {
            TreeMap<Integer, String> contents = contents(shown.reader);
            long version = shown.reader.version();
            assertTrue(version >= shown.version, "the version decreased");
            shown.version = version;
            shown.contents = contents;
            long moment = latestMomentThatIs(contents);
            assertTrue(
                    moment >= Math.max(version, synced),
                    () -> "the reader is at version " + version + ", state " + moment + ", but the synced state is "
                            + synced + ": " + contents);
            try (Stave survivor = Engine.open(disk.afterCrash(CrashState.syncedOnly()), OPTIONS, true)) {
                assertTrue(
                        latestMomentThatIs(contents(survivor)) >= firstMomentThatIs(contents, version),
                        "a power failure loses data that was visible");
            }
        }

        private long latestMomentThatIs(TreeMap<Integer, String> contents) {
            return moments(contents).stream().mapToLong(m -> m).max().orElse(-1);
        }

        private long firstMomentThatIs(TreeMap<Integer, String> contents, long from) {
            return moments(contents).stream()
                    .mapToLong(m -> m)
                    .filter(m -> m >= from)
                    .min()
                    .orElseThrow();
        }

        /** Returns the versions at which the store had exactly these contents. */
        private Collection<Long> moments(TreeMap<Integer, String> contents) {
            List<Long> moments = new ArrayList<>();
            TreeMap<Integer, String> state = new TreeMap<>();
            if (state.equals(contents)) {
                moments.add(0L);
            }
            for (Written write : history) {
                if (write.value == null) {
                    state.remove(write.key);
                } else {
                    state.put(write.key, Arrays.toString(write.value));
                }
                if (state.equals(contents)) {
                    moments.add(write.version);
                }
            }
            return moments;
        }

        void end() throws IOException {
            process.holdSealing(false);
            writer.close();
            for (TrackedReader shown : readers) {
                shown.reader.refresh();
                assertEquals(
                        last(), latestMomentThatIs(contents(shown.reader)), "all writes of a closed store are visible");
                shown.reader.close();
            }
            assertEquals(
                    List.of(),
                    disk.leaks().stream().map(Object::toString).collect(Collectors.toList()),
                    "nothing is left open or mapped");
        }
    }

    private static TreeMap<Integer, String> contents(StaveReader store) {
        TreeMap<Integer, String> contents = new TreeMap<>();
        for (int key = 0; key < Keys.COUNT; key++) {
            byte[] value = store.get(Keys.key(key));
            if (value != null) {
                contents.put(key, Arrays.toString(value));
            }
        }
        try (Range.Cursor<Entry> entries = store.range(null, null).entries()) {
            contents.keySet().stream()
                    .map(Keys::key)
                    .sorted(Arrays::compareUnsigned)
                    .forEach(key -> assertArrayEquals(key, entries.next().key()));
            assertFalse(entries.hasNext());
        }
        return contents;
    }

    /** A reader and its contents at the last check. */
    private static final class TrackedReader {
        final ReadOnlyStave reader;
        long version;
        TreeMap<Integer, String> contents = new TreeMap<>();

        TrackedReader(ReadOnlyStave reader) {
            this.reader = reader;
        }

        /**
         * A reader's contents must not change until it is refreshed, even if the writer is killed, recovers or merges.
         */
        void isUnchanged() {
            assertEquals(contents, contents(reader));
            assertEquals(version, reader.version());
        }
    }
}
