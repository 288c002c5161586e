package io.stave.engine.readonly;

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
import io.stave.engine.common.EngineSettings;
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
        Stave writer = Engine.open(process, options, true);
        GateDirectory files = new GateDirectory(new SimulatedProcess(disk));
        if (seed % 4 == 3) {
            files.fail(FileOp.OPEN, name -> name.endsWith(".hint"), new IOException("unreadable"));
        }
        write(writer, random);
        SecondaryStore store = SecondaryStore.open(files, options, EngineSettings.INLINE);
        KeyDirectory keydir = store.view().keydir();
        try (ReadOnlyStave reader = ReadOnlyEngine.open(files, options, true)) {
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
                    writer = Engine.open(process, options, true);
                } else {
                    store.refresh();
                    assertSame(keydir, store.view().keydir(), "step " + step);
                    reader.refresh();
                    try (ReadOnlyStave fresh = ReadOnlyEngine.open(new SimulatedProcess(disk), options, true)) {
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
        try (ReadOnlyStave reader = ReadOnlyEngine.open(files, large, true)) {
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
