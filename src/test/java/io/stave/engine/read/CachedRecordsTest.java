package io.stave.engine.read;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.Codec;
import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.ReadView;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.WriteOptions;
import io.stave.backup.Backups;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.spi.NonBlockingReads;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A store with a cache, whose records are all reported as cold (I24). */
@EnabledOnOs(OS.LINUX)
class CachedRecordsTest {

    private static final int KEYS = 200;
    private static final List<byte[]> ALL =
            IntStream.range(0, KEYS).mapToObj(CachedRecordsTest::key).toList();

    @TempDir
    Path root;

    private Instant now = Instant.ofEpochSecond(1_000);
    private final Options options = Options.defaults()
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .warmUp(false)
            .clock(() -> now)
            .cacheBytes(1 << 20);
    private Path path;
    private GateDirectory directory;
    private Stave store;

    private static byte[] key(int number) {
        return Codec.LONG.encode((long) number);
    }

    private static byte[] value(int number, String day) {
        return Codec.STRING.encode((day + " " + number + " ").repeat(20));
    }

    private void write(Path where, String day) {
        try (Stave writer = Stave.open(where, options)) {
            IntStream.range(0, KEYS).forEach(i -> writer.put(key(i), value(i, day)));
        }
    }

    private Stave open(Path where, Options chosen) throws IOException {
        directory = new GateDirectory(RealDirectory.open(where));
        directory.resident(false);
        return Engine.open(directory, chosen, INLINE);
    }

    private void reopen(Options chosen) throws IOException {
        store.close();
        store = open(path, chosen);
    }

    private ReadOnlyStave openReader() throws IOException {
        GateDirectory files = new GateDirectory(ReadOnlyDirectory.open(path));
        files.resident(false);
        return ReadOnlyEngine.open(files, options, INLINE);
    }

    @BeforeEach
    void fill() throws IOException {
        path = root.resolve("store");
        write(path, "monday");
        store = open(path, options);
    }

    @AfterEach
    void closeReturnsAllMemory() {
        store.close();
        assertEquals(0, directory.mappings());
    }

    private static void assertAll(ReadView view, String day) {
        IntStream.range(0, KEYS).forEach(i -> assertArrayEquals(value(i, day), view.get(key(i))));
    }

    private void assertOnlyHits(StaveReader reader, Runnable readAll) {
        Stats.Cache before = reader.stats().cache();
        int fileReads = directory.count(FileOp.READ, GateDirectory::segment);
        readAll.run();
        assertEquals(before.hits() + KEYS, reader.stats().cache().hits());
        assertEquals(before.diskReads(), reader.stats().cache().diskReads());
        assertEquals(fileReads, directory.count(FileOp.READ, GateDirectory::segment));
    }

    private NonBlockingReads nonBlocking() {
        return ((NonBlockingReads.Source) store).nonBlocking();
    }

    enum Read {
        GET,
        GET_ALL,
        VIEW,
        SNAPSHOT,
        TRANSACTION,
        DEFERRED,
        LOADED
    }

    private void readAll(Read read) {
        switch (read) {
            case GET -> assertAll(store, "monday");
            case GET_ALL ->
                assertArrayEquals(value(7, "monday"), store.getAll(ALL).get(7));
            case VIEW -> ALL.forEach(key -> store.read(key, (value, version) -> value.remaining()));
            case SNAPSHOT -> {
                try (Snapshot snapshot = store.snapshot()) {
                    assertAll(snapshot, "monday");
                }
            }
            case TRANSACTION -> ALL.forEach(key -> store.runInTransaction(transaction -> transaction.get(key)));
            case DEFERRED ->
                ALL.forEach(key -> {
                    if (nonBlocking().readIfCold(key, (value, version) -> version, Runnable::run) == null) {
                        store.get(key);
                    }
                });
            case LOADED ->
                ALL.forEach(key -> {
                    if (nonBlocking().loadIfCold(List.of(key), Runnable::run) == null) {
                        store.get(key);
                    }
                });
        }
    }

    @ParameterizedTest
    @EnumSource
    void secondReadDoesNotTouchTheFile(Read read) {
        readAll(read);
        assertEquals(KEYS, store.stats().cache().diskReads());
        assertOnlyHits(store, () -> readAll(read));
    }

    @Test
    void storeThatFitsIntoThePageCacheTakesNoMemory() {
        directory.resident(true);
        assertAll(store, "monday");
        assertEquals(new Stats.Cache(0, 1 << 20, 0, 0, 0), store.stats().cache());
    }

    @Test
    void everyRecordEntersIfThePlatformCannotTellWhatIsCold() {
        directory.hideResidency();
        assertAll(store, "monday");
        assertOnlyHits(store, () -> assertAll(store, "monday"));
    }

    @Test
    void writesDropsAndExpiryShowAtOnce() {
        store.put(key(3), value(3, "monday"), WriteOptions.defaults().timeToLive(Duration.ofSeconds(1)));
        assertAll(store, "monday");
        try (Snapshot snapshot = store.snapshot()) {
            store.put(key(0), value(0, "friday"));
            store.delete(key(1));
            store.dropRange(key(2), key(3));
            assertArrayEquals(value(0, "friday"), store.get(key(0)));
            assertAll(snapshot, "monday");
            assertArrayEquals(value(0, "friday"), store.get(key(0)));
        }
        now = now.plusSeconds(1);
        IntStream.of(1, 2, 3).forEach(i -> assertNull(store.get(key(i))));
    }

    @ParameterizedTest
    @EnumSource
    void recordsStayCachedWhenAMergeMovesThem(Compression compression) throws IOException {
        reopen(options.compression(compression));
        store.put(key(0), value(0, "monday"));
        assertAll(store, "monday");
        assertTrue(store.merge().bytesWritten() > 0);
        assertOnlyHits(store, () -> assertAll(store, "monday"));
    }

    @Test
    void recordThatIsDamagedInMemoryIsReadAgain() {
        assertAll(store, "monday");
        int damaged = 0;
        for (Mapping allocation : directory.allocations()) {
            ByteBuffer memory = allocation.buffer();
            for (int at = 0; at + 6 < memory.capacity(); at++) {
                if (memory.slice(at, 6).equals(ByteBuffer.wrap(Codec.STRING.encode("monday")))) {
                    memory.put(at, (byte) 'M');
                    damaged++;
                }
            }
        }
        assertEquals(20 * KEYS, damaged);
        assertAll(store, "monday");
        assertEquals(0, store.stats().damage().found());
        assertOnlyHits(store, () -> assertAll(store, "monday"));
    }

    @Test
    void backupFindsTheDamageThatTheCacheHides() throws IOException {
        assertAll(store, "monday");
        try (RandomAccessFile file = new RandomAccessFile(
                path.resolve(store.stats().segments().get(0).fileName()).toFile(), "rw")) {
            file.seek(1000);
            file.writeLong(-1);
        }
        assertAll(store, "monday");
        assertThrows(
                BackupException.class,
                () -> Backups.open(root.resolve("backups")).create(store));
    }

    private static void copy(Path from, Path to) throws IOException {
        Files.createDirectories(to);
        try (Stream<Path> files = Files.list(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(file.getFileName()), StandardCopyOption.REPLACE_EXISTING);
            }
        }
    }

    /** Both copies have the same id, and the same keys at the same offsets of segments with the same names. */
    private Path fork() throws IOException {
        store.close();
        Path other = root.resolve("other");
        copy(path, other);
        write(path, "friday");
        write(other, "sunday");
        return other;
    }

    @Test
    void readerServesNoRecordFromBeforeARollback() throws IOException {
        Path other = fork();
        try (ReadOnlyStave reader = openReader()) {
            assertAll(reader, "friday");
            copy(other, path);
            reader.refresh();
            assertAll(reader, "sunday");
        }
    }

    @Test
    void readerKeepsItsCacheWhenOtherSegmentsAreMerged() throws IOException {
        IntStream.range(KEYS, 5 * KEYS).forEach(i -> store.put(key(i), value(i, "other")));
        store.put(key(KEYS), value(0, "garbage"));
        reopen(options);
        try (ReadOnlyStave reader = openReader()) {
            assertAll(reader, "monday");
            store.merge(List.of(store.stats().segments().get(1).id()));
            assertTrue(reader.refresh());
            assertOnlyHits(reader, () -> assertAll(reader, "monday"));
        }
    }

    @Test
    void storesWithOneCacheNameShareItsMemoryButNoRecords() throws IOException {
        Path other = fork();
        Options shared = options.cacheName(root.toString());
        try (Stave second = open(other, shared)) {
            GateDirectory secondFiles = directory;
            store = open(path, shared);
            assertAll(store, "friday");
            assertEquals(store.stats().cache().bytes(), second.stats().cache().bytes());
            assertAll(second, "sunday");
            assertOnlyHits(store, () -> assertAll(store, "friday"));
            store.close();
            assertTrue(directory.mappings() > 0, "the other store still uses this memory");
            assertOnlyHits(second, () -> assertAll(second, "sunday"));
            second.close();
            assertEquals(0, secondFiles.mappings());
        }
    }

    @Test
    void repeatedReadsAreEstimatedWithinOneGibibyte() {
        for (int records : List.of(100_000, 20_000_000)) {
            DiskReads reads = new DiskReads();
            SplittableRandom random = new SplittableRandom(1);
            for (int i = 0; i < 2_000_000; i++) {
                int record = random.nextInt(records);
                reads.count(record / 50_000, record % 50_000 * 4096, 4096);
            }
            assertEquals(
                    records == 100_000 ? 0.95 : 0.01,
                    (double) reads.repeated() / reads.total(),
                    records == 100_000 ? 0.25 : 0.01);
        }
    }
}
