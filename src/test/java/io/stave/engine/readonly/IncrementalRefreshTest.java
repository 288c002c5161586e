package io.stave.engine.readonly;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.TestDepth;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.repair.Repair;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a refresh after merges and restarts reads only what is new, and ends where a new reader starts. */
@ExtendWith(QuietLog.class)
class IncrementalRefreshTest {

    private static final int KEYS = 150;
    private static final String FIRST = "0000000000000001";

    private final AtomicLong millis = new AtomicLong(1_000_000);
    private final Options options = Options.defaults()
            .segmentLength(4096)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .clock(() -> Instant.ofEpochMilli(millis.get()));

    @TempDir
    Path path;

    private static byte[] key(int number) {
        return ("key" + number).getBytes();
    }

    static LongStream seeds() {
        return LongStream.range(0, TestDepth.of(4, 8, 300));
    }

    @Tag("proof")
    @ParameterizedTest
    @MethodSource("seeds")
    void refreshedReaderMatchesANewOneAndKeepsItsKeydir(long seed) throws IOException {
        Random random = new Random(seed);
        SimulatedDirectory disk = new SimulatedDirectory();
        SimulatedProcess process = new SimulatedProcess(disk);
        Stave writer = Engine.open(process, options, INLINE);
        GateDirectory files = new GateDirectory(new SimulatedProcess(disk));
        if (seed % 4 == 3) {
            files.fail(FileOp.OPEN, name -> name.endsWith(".hint"), new IOException("unreadable"));
        }
        write(writer, random);
        SecondaryStore store = SecondaryStore.open(files, options, INLINE);
        KeyDirectory keydir = store.view().keydir();
        try (ReadOnlyStave reader = ReadOnlyEngine.open(files, options, INLINE)) {
            for (int step = 0; step < 150; step++) {
                int choice = random.nextInt(20);
                if (choice < 9) {
                    write(writer, random);
                } else if (choice < 14) {
                    writer.merge(writer.stats().segments().stream()
                            .map(SegmentStats::id)
                            .filter(id -> choice == 9 || random.nextBoolean())
                            .toList());
                } else if (choice < 16) {
                    if (choice == 14) {
                        writer.close();
                    }
                    process.kill();
                    process = new SimulatedProcess(disk);
                    writer = Engine.open(process, options, INLINE);
                } else {
                    store.refresh();
                    assertSame(keydir, store.view().keydir(), "step " + step);
                    reader.refresh();
                    try (ReadOnlyStave fresh = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE)) {
                        assertIterableEquals(state(fresh), state(reader), "step " + step);
                        assertEquals(fresh.version(), reader.version());
                        assertIterableEquals(feed(fresh), feed(reader), "step " + step);
                    }
                }
            }
        } finally {
            store.close();
            writer.close();
        }
        assertEquals(0, files.mappings());
    }

    static LongStream rollbackSeeds() {
        return LongStream.range(0, TestDepth.of(6, 60, 3000));
    }

    /** The directory switches among copies of itself, of a closed or a running store, which then diverge. */
    @Tag("proof")
    @ParameterizedTest
    @MethodSource("rollbackSeeds")
    void refreshedReaderMatchesANewOneAfterRollbacks(long seed) throws IOException {
        Random random = new Random(seed * 0x9E37_79B9L);
        SimulatedDirectory disk = new SimulatedDirectory();
        List<SimulatedDirectory> copies = new ArrayList<>();
        Engine.open(new SimulatedProcess(disk), options, INLINE).close();
        GateDirectory files = new GateDirectory(new SimulatedProcess(disk));
        try (ReadOnlyStave reader = ReadOnlyEngine.open(files, options, INLINE)) {
            Follower follower = new Follower(reader);
            for (int open = 0; open < 8; open++) {
                millis.incrementAndGet(); // an inline store derives its epoch from the time
                SimulatedProcess process = new SimulatedProcess(disk);
                Stave writer = Engine.open(process, options, INLINE);
                for (int step = random.nextInt(5); step > 0; step--) {
                    change(writer, random);
                    if (random.nextBoolean()) {
                        copies.add(disk.afterCrash(CrashState.everything()));
                    }
                    if (random.nextBoolean()) {
                        assertRefreshes(reader, disk);
                        follower.assertCatchesUp();
                    }
                }
                if (random.nextBoolean()) {
                    writer.close();
                }
                process.kill();
                copies.add(disk.afterCrash(CrashState.everything()));
                do {
                    if (random.nextBoolean()) {
                        assertRefreshes(reader, disk);
                    }
                    replace(disk, copies.get(copies.size() - 1 - random.nextInt(Math.min(copies.size(), 5))));
                } while (random.nextBoolean());
            }
            assertRefreshes(reader, disk);
        }
        assertEquals(0, files.mappings());
    }

    private void change(Stave writer, Random random) {
        writer.put(key(random.nextInt(KEYS)), new byte[1]);
        switch (random.nextInt(6)) {
            case 0 -> writer.merge();
            case 1 -> writer.deleteRange(key(1), key(2 + random.nextInt(8)));
            case 2 -> writer.sync();
            default -> write(writer, random);
        }
    }

    private static void replace(SimulatedDirectory disk, SimulatedDirectory copy) throws IOException {
        for (String name : disk.list()) {
            disk.delete(name);
        }
        disk.forceNames();
        for (String name : copy.list()) {
            if (!name.equals("RESERVE")) {
                disk.damage(name, copy.content(name));
            }
        }
    }

    private void assertRefreshes(ReadOnlyStave reader, SimulatedDirectory disk) {
        reader.refresh();
        try (ReadOnlyStave fresh = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE)) {
            assertIterableEquals(state(fresh), state(reader));
            assertEquals(fresh.version(), reader.version());
            assertIterableEquals(feed(fresh), feed(reader));
        }
    }

    /** Keeps a cursor open across refreshes, and starts over when it reports lost changes. */
    private static final class Follower {
        private final ReadOnlyStave reader;
        private final Map<String, Change> newest = new TreeMap<>();
        private Changes.Cursor cursor;

        Follower(ReadOnlyStave reader) {
            this.reader = reader;
            this.cursor = reader.changes(new byte[0]).after(0);
        }

        void assertCatchesUp() {
            try {
                drain();
            } catch (ChangesLostException e) {
                newest.clear();
                cursor = reader.changes(new byte[0]).after(0);
                drain();
            }
            for (int i = 0; i < KEYS; i++) {
                Entry entry = reader.getEntry(key(i));
                Change change = newest.get(new String(key(i)));
                if (entry == null) {
                    assertTrue(change == null || change.deleted() || change.expiry() != null, "key " + i);
                } else {
                    assertEquals(entry.version(), change.version());
                    assertArrayEquals(entry.value(), change.value());
                }
            }
        }

        private void drain() {
            for (Change change = cursor.next(Duration.ZERO); change != null; change = cursor.next(Duration.ZERO)) {
                newest.put(new String(change.key()), change);
            }
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "symbolic links need a privilege")
    void refreshFollowsALinkToASiblingOfTheSameGeneration() throws IOException {
        Path first = path.resolve("first");
        Path second = Files.createDirectory(path.resolve("second"));
        Stave.open(first, options).close();
        try (Stream<Path> files = Files.list(first)) {
            for (Path file : files.toList()) {
                Files.copy(file, second.resolve(file.getFileName()));
            }
        }
        for (Path sibling : List.of(first, second)) {
            try (Stave writer = Stave.open(sibling, options)) {
                writer.put(key(0), sibling.toString().getBytes());
            }
        }
        Path link = Files.createSymbolicLink(path.resolve("current"), first);
        try (ReadOnlyStave reader = Stave.openReadOnly(link, options)) {
            Files.delete(link);
            Files.createSymbolicLink(link, second);
            assertTrue(reader.refresh());
            assertArrayEquals(second.toString().getBytes(), reader.get(key(0)));
            assertFalse(reader.refresh());
        }
    }

    private void write(Stave writer, Random random) {
        millis.addAndGet(1_000);
        for (int i = random.nextInt(60); i >= 0; i--) {
            byte[] key = key(random.nextInt(KEYS));
            byte[] value = new byte[random.nextInt(200)];
            switch (random.nextInt(5)) {
                case 0 -> writer.delete(key);
                case 1 -> writer.put(key, value, WriteOptions.defaults().timeToLive(Duration.ofSeconds(3)));
                default -> writer.put(key, value);
            }
            if (random.nextInt(20) == 0) {
                writer.sync();
            }
        }
    }

    /** Returns the results of gets, of an ordered read, and the statistics. */
    private static List<String> state(ReadOnlyStave reader) {
        List<String> lines = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            Entry entry = reader.getEntry(key(i));
            lines.add(entry == null ? "absent" : entry.version() + ": " + entry.value().length + " bytes");
        }
        try (Range.Cursor<byte[]> keys = reader.range(null, null).keys()) {
            keys.forEachRemaining(key -> lines.add(new String(key)));
        }
        Stats stats = reader.stats();
        lines.add(stats.keys() + " keys");
        stats.segments()
                .forEach(each ->
                        lines.add(each.fileName() + " " + each.state() + " " + each.liveBytes() + "/" + each.length()));
        return lines;
    }

    private static List<Long> feed(ReadOnlyStave reader) {
        Changes changes = reader.changes(new byte[0]);
        List<Long> versions = new ArrayList<>(List.of(changes.since()));
        try (Changes.Cursor cursor = changes.after(changes.since())) {
            Map<String, Long> newest = new TreeMap<>();
            for (Change change = cursor.next(Duration.ZERO); change != null; change = cursor.next(Duration.ZERO)) {
                newest.put(new String(change.key()), change.version());
            }
            versions.addAll(newest.values());
            versions.add(cursor.version());
        }
        return versions;
    }

    @Tag("long")
    @Test
    void largeMergeIsAppliedOffHeapWithoutReadingOtherSegments() throws IOException {
        Options large = options.segmentLength(64 << 20);
        try (Stave writer = Stave.open(path, large)) {
            writer.put(key(-1), new byte[1]);
        }
        try (Stave writer = Stave.open(path, large)) {
            Batch batch = new Batch();
            for (int i = 0; i < 100_000; i++) {
                batch.put(key(i), new byte[1]);
            }
            writer.apply(batch);
        }
        GateDirectory files = new GateDirectory(ReadOnlyDirectory.open(path));
        try (ReadOnlyStave reader = ReadOnlyEngine.open(files, large, INLINE)) {
            int mappings = files.mappings();
            try (Stave writer = Stave.open(path, large)) {
                writer.delete(key(7));
                writer.merge(writer.stats().segments().stream()
                        .map(SegmentStats::id)
                        .skip(1)
                        .toList());
            }
            int opens = files.count(FileOp.OPEN, name -> name.startsWith(FIRST));

            GateDirectory.Rule rule = files.fail(FileOp.ALLOCATE, name -> true, new IOException("no memory"));
            assertThrows(StoreIOException.class, reader::refresh);
            assertTrue(reader.contains(key(7)));
            files.remove(rule);
            assertTrue(reader.refresh());

            assertFalse(reader.contains(key(7)));
            assertEquals(100_000, reader.stats().keys());
            assertEquals(opens, files.count(FileOp.OPEN, name -> name.startsWith(FIRST)));
            assertEquals(mappings, files.mappings(), "the overlay and the input were released");
            assertMatchesNewReader(reader);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "deletes mapped files")
    void refreshFollowsARepairThatExposesAnOlderValue(boolean reopened) throws IOException {
        putInNewSegment(0, 10);
        String name = putInNewSegment(0, 20);
        try (ReadOnlyStave reader = Stave.openReadOnly(path, options)) {
            Files.delete(path.resolve(name));
            Files.delete(path.resolve(name.replace(".seg", ".hint")));
            Repair.run(path, plan -> {});
            if (reopened) {
                putInNewSegment(1, 30);
            }

            assertTrue(reader.refresh());

            assertArrayEquals(new byte[10], reader.get(key(0)));
            assertMatchesNewReader(reader);
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "deletes mapped files")
    void refreshFollowsARollbackThatReusesIdsAndSequences() throws IOException {
        putInNewSegment(0, 10);
        byte[] manifest = Files.readAllBytes(path.resolve("MANIFEST"));
        String name = putInNewSegment(0, 20);
        try (ReadOnlyStave reader = Stave.openReadOnly(path, options)) {
            assertMatchesNewReader(reader);
            Files.delete(path.resolve(name));
            Files.delete(path.resolve(name.replace(".seg", ".hint")));
            Files.write(path.resolve("MANIFEST"), manifest);
            assertEquals(name, putInNewSegment(1, 30));
            putInNewSegment(2, 40);

            assertTrue(reader.refresh());

            assertArrayEquals(new byte[10], reader.get(key(0)));
            assertMatchesNewReader(reader);
        }
    }

    private String putInNewSegment(int key, int length) {
        try (Stave writer = Stave.open(path, options)) {
            long version = writer.put(key(key), new byte[length]);
            return writer.stats().segments().stream()
                    .filter(segment -> segment.maxVersion() == version)
                    .findFirst()
                    .orElseThrow()
                    .fileName();
        }
    }

    private void assertMatchesNewReader(ReadOnlyStave reader) {
        try (ReadOnlyStave fresh = Stave.openReadOnly(path, options)) {
            assertIterableEquals(state(fresh), state(reader));
        }
    }
}
