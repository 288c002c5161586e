package io.stave.engine.readonly;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreIOException;
import io.stave.TestDepth;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests a read-only store next to its writer on a real directory: what it sees, that it modifies nothing, and how it
 * refreshes.
 */
@ExtendWith(QuietLog.class)
class ReadOnlyStoreTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
    private static final WriteOptions OS = WriteOptions.defaults().durability(Durability.OS);

    @TempDir
    Path path;

    private Stave writer;

    /** An inline writer never goes idle, so its last writes get no sync marker until the test writes more. */
    @BeforeEach
    void openWriter() throws IOException {
        writer = Engine.open(RealDirectory.create(path), OPTIONS, INLINE);
    }

    @AfterEach
    void closeWriter() {
        writer.close();
    }

    private static byte[] key(String key) {
        return key.getBytes();
    }

    private void put(String key, String value) {
        writer.put(key(key), value.getBytes());
    }

    /** This write carries the sync marker for the earlier ones. */
    private void markSynced() {
        writer.put(key("certify"), new byte[8]);
    }

    private void fill() {
        writer.put(key("filler"), new byte[3900]);
    }

    private static String get(ReadOnlyStave reader, String key) {
        byte[] value = reader.get(key(key));
        return value == null ? null : new String(value);
    }

    // ---- visibility

    @Test
    void readOnlyStoreSeesDataSyncedBeforeItOpened() {
        put("a", "1");
        put("b", "2");
        writer.delete(key("b"));
        markSynced();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            put("a", "later");
            markSynced();
            assertEquals("1", get(reader, "a"));
            assertNull(get(reader, "b"));
            assertFalse(reader.contains(key("b")));
            assertTrue(reader.contains(ByteBuffer.wrap(key("a"))));
            assertNull(reader.get(ByteBuffer.wrap(key("c"))));
            assertEquals(1, reader.getEntry(key("a")).version());
            assertEquals(1, reader.<Long>read(key("a"), (value, version) -> version));
            assertArrayEquals(
                    key("1"), reader.getAll(List.of(key("c"), key("a"))).get(1));
        }
    }

    @Test
    void readOnlyStoreSeesLastWriteOnlyAfterItsSyncMarker() {
        put("a", "1");
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertNull(get(reader, "a"), "no sync marker covers the write yet");
            assertEquals(Stave.NO_VERSION, reader.version());
            assertFalse(reader.refresh());
            put("b", "2");
            assertTrue(reader.refresh());
            assertEquals("1", get(reader, "a"));
            assertEquals(1, reader.version());
            assertNull(get(reader, "b"));
        }
    }

    /** Each mode has to wait for the idle timer. */
    static List<String> modes() {
        return TestDepth.some(List.of("OS", "INTERVAL", "SYNC"), 3);
    }

    @Tag("proof")
    @ParameterizedTest
    @MethodSource("modes")
    void lastWriteOfAnIdleWriterBecomesVisible(String mode) {
        writer.close();
        writer = Stave.open(path, OPTIONS);
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            for (String value : List.of("1", "2", "3")) {
                writer.put(key("a"), key(value), WriteOptions.defaults().durability(durability(mode)));
                Background.await(() -> reader.refresh() && value.equals(get(reader, "a")));
                try (ReadOnlyStave another = Stave.openReadOnly(path)) {
                    assertEquals(value, get(another, "a"));
                }
            }
        }
    }

    private static Durability durability(String mode) {
        return switch (mode) {
            case "OS" -> Durability.OS;
            case "INTERVAL" -> Durability.interval(Duration.ofHours(1));
            default -> Durability.SYNC;
        };
    }

    @Test
    void readOnlyStoreSeesAllWritesOfAClosedStore() {
        put("a", "1");
        put("a", "2");
        writer.close();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertEquals("2", get(reader, "a"));
            assertEquals(2, reader.version());
            assertFalse(reader.refresh());
        }
    }

    @Test
    void readOnlyStoreNeverSeesUnsyncedWrites() {
        put("a", "1");
        for (int i = 0; i < 20; i++) {
            writer.put(key("a"), new byte[] {(byte) i}, OS);
        }
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertEquals(1, reader.version());
            writer.put(key("a"), key("22"), OS);
            assertFalse(reader.refresh());
            assertEquals("1", get(reader, "a"));
            writer.sync();
            writer.put(key("b"), key("23"), OS);
            assertTrue(reader.refresh());
            assertEquals("22", get(reader, "a"));
            assertEquals(22, reader.version());
        }
    }

    @Test
    void emptyStoreHasNoKeys() {
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertNull(get(reader, "a"));
            assertEquals(0, reader.stats().keys());
            assertEquals(Stave.NO_VERSION, reader.version());
            put("a", "1");
            markSynced();
            assertTrue(reader.refresh());
            assertEquals("1", get(reader, "a"));
        }
    }

    /** The merge drops the old record in favour of the new one, which no sync marker covers yet. */
    @Test
    void keyStaysVisibleAfterMergeDropsItsOldRecord() {
        put("k", "old");
        fill();
        put("x", "1");
        writer.put(key("k"), key("new")); // the last group: fsynced, but without a sync marker
        while (writer.stats().segments().get(0).state() != SegmentStats.State.SEALED) {
            Thread.onSpinWait(); // otherwise the merge rolls
        }
        writer.merge(List.of(1L));
        assertEquals(
                SegmentStats.State.ACTIVE,
                writer.stats().segments().get(0).state(),
                "the active segment holds the new record");
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertEquals("new", get(reader, "k"));
        }
    }

    /**
     * The merged records were written after the last refresh, so all known segments still exist, and the copy is listed
     * last.
     */
    @Test
    void copyOfAnOlderRecordDoesNotHideTheNewerOne() {
        put("x", "1");
        fill();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            put("k", "dead");
            put("k", "old");
            fill();
            put("y", "1");
            while (writer.stats().segments().get(1).state() != SegmentStats.State.SEALED) {
                Thread.onSpinWait(); // otherwise the merge rolls
            }
            assertEquals(List.of(2L), writer.merge(List.of(2L)).inputs());
            put("k", "new");
            markSynced();
            assertTrue(reader.refresh());
            assertEquals("new", get(reader, "k"));
            assertEquals("1", get(reader, "y"));
            assertEquals(writer.getEntry(key("k")).version(), reader.version());
        }
    }

    // ---- no side effects

    /** Uses a copy of the writer's files, so that any change must come from the reader. */
    @Test
    void readOnlyStoreWritesNoFiles() throws IOException {
        for (int i = 0; i < 200; i++) {
            writer.put(Keys.key(i % 12), Keys.value(i, 300));
        }
        awaitSeals();
        Path copy = copy("copy");
        Map<String, String> before = listing(copy);
        try (ReadOnlyStave reader = Stave.openReadOnly(copy)) {
            assertEquals(before, listing(copy));
            reader.refresh();
            for (int i = 0; i < 12; i++) {
                assertNotNull(reader.get(Keys.key(i)));
            }
            assertEquals(before, listing(copy));
        }
        assertEquals(before, listing(copy));
    }

    /** Waits until all segments but the newest are sealed. */
    private void awaitSeals() {
        List<SegmentStats> segments;
        do {
            Thread.onSpinWait();
            segments = writer.stats().segments();
        } while (segments.stream()
                        .filter(segment -> segment.state() != SegmentStats.State.SEALED)
                        .count()
                > 1);
    }

    /** Returns the names, lengths, modification times and contents of the files. */
    private static Map<String, String> listing(Path directory) throws IOException {
        Map<String, String> listing = new TreeMap<>();
        listing.put(".", Files.getLastModifiedTime(directory).toString());
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                int content = java.util.Arrays.hashCode(Files.readAllBytes(file));
                String name = file.getFileName().toString();
                listing.put(name, Files.size(file) + " " + Files.getLastModifiedTime(file) + " " + content);
            }
        }
        return listing;
    }

    @Test
    void readOnlyStoreTakesNoLock() {
        try (ReadOnlyStave first = Stave.openReadOnly(path);
                ReadOnlyStave second = Stave.openReadOnly(path)) {
            writer.close();
            writer = Stave.open(path, OPTIONS);
            put("a", "1");
            markSynced();
            assertTrue(first.refresh());
            assertTrue(second.refresh());
            assertEquals("1", get(first, "a"));
            assertEquals("1", get(second, "a"));
            assertThrows(
                    io.stave.StoreLockedException.class, () -> Stave.open(path, OPTIONS), "the writer's lock holds");
        }
    }

    @Test
    void readOnlyOpenDoesNotCreateAMissingStore() throws IOException {
        Path none = path.resolve("none");
        assertThrows(StoreIOException.class, () -> Stave.openReadOnly(none));
        assertFalse(Files.exists(none));
        Path empty = Files.createDirectory(path.resolve("empty"));
        StoreIOException e = assertThrows(StoreIOException.class, () -> Stave.openReadOnly(empty));
        assertTrue(e.getMessage().contains("there is no store"), e.getMessage());
        try (Stream<Path> files = Files.list(empty)) {
            assertEquals(List.of(), files.toList());
        }
        Files.createFile(empty.resolve("0000000000000001.seg"));
        assertThrows(CorruptionException.class, () -> Stave.openReadOnly(empty), "the MANIFEST is missing");
    }

    @Test
    @DisabledOnOs(value = org.junit.jupiter.api.condition.OS.WINDOWS, disabledReason = "deletes mapped files")
    void deletedDirectoryFailsRefreshButKeepsTheView() throws IOException {
        put("a", "1");
        writer.close();
        Path copy = copy("copy");
        try (ReadOnlyStave reader = Stave.openReadOnly(copy)) {
            deleteAll(copy);
            assertThrows(StoreIOException.class, reader::refresh);
            assertEquals("1", get(reader, "a"));
        }
    }

    @Test
    @DisabledOnOs(value = org.junit.jupiter.api.condition.OS.WINDOWS, disabledReason = "deletes mapped files")
    void refreshDetectsThatTheStoreWasReplaced() throws IOException {
        put("a", "1");
        writer.close();
        Path copy = copy("copy");
        try (ReadOnlyStave reader = Stave.openReadOnly(copy)) {
            deleteAll(copy);
            Stave.open(copy, OPTIONS).close();
            CorruptionException e = assertThrows(CorruptionException.class, reader::refresh);
            assertEquals("MANIFEST", e.file());
            assertEquals("1", get(reader, "a"));
        }
    }

    private Path copy(String name) throws IOException {
        Path copy = Files.createDirectory(path.resolve(name));
        try (Stream<Path> files = Files.list(path)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                // A running writer creates and deletes the last two at any time.
                if (!file.endsWith("LOCK")
                        && !file.endsWith("STATS")
                        && !file.toString().endsWith(".tmp")) {
                    Files.copy(file, copy.resolve(file.getFileName()));
                }
            }
        }
        return copy;
    }

    private static void deleteAll(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
        }
        Files.delete(directory);
    }

    // ---- refresh

    @Test
    void refreshFollowsAppendsAndDeletes() {
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            put("a", "1");
            put("b", "1");
            markSynced();
            assertTrue(reader.refresh());
            assertFalse(reader.refresh());
            put("a", "2");
            writer.delete(key("b"));
            put("c", "2");
            markSynced();
            assertTrue(reader.refresh());
            assertEquals("2", get(reader, "a"));
            assertNull(get(reader, "b"));
            assertEquals("2", get(reader, "c"));
            assertEquals(6, reader.version());
        }
    }

    @Test
    void refreshFollowsSegmentRolls() {
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            for (int i = 0; i < 60; i++) {
                writer.put(Keys.key(i % 12), Keys.value(i, 700));
                if (i % 7 == 0) {
                    reader.refresh();
                }
            }
            markSynced();
            assertTrue(reader.refresh());
            for (int i = 48; i < 60; i++) {
                assertArrayEquals(Keys.value(i, 700), reader.get(Keys.key(i % 12)));
            }
            assertTrue(reader.stats().segments().size() > 10);
        }
    }

    @Test
    void refreshFollowsMerges() throws IOException {
        for (int i = 0; i < 60; i++) {
            writer.put(Keys.key(i % 12), Keys.value(i, 700));
        }
        markSynced();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertFalse(writer.merge().inputs().isEmpty());
            markSynced();
            Background.await(() -> Files.notExists(path.resolve("0000000000000001.seg")));
            for (int i = 48; i < 60; i++) {
                assertArrayEquals(Keys.value(i, 700), reader.get(Keys.key(i % 12)), "unlinked files stay readable");
            }
            assertTrue(reader.refresh());
            assertFalse(reader.refresh());
            for (int i = 48; i < 60; i++) {
                assertArrayEquals(Keys.value(i, 700), reader.get(Keys.key(i % 12)));
            }
            writer.put(Keys.key(3), Keys.value(100, 700));
            markSynced();
            assertTrue(reader.refresh());
            assertArrayEquals(Keys.value(100, 700), reader.get(Keys.key(3)));
        }
    }

    @Test
    void readOnlyStoreVersionNeverDecreases() {
        for (int i = 0; i < 10; i++) {
            put("k" + i, "v");
        }
        writer.delete(key("k9"));
        long deleted = writer.delete(key("k8"));
        markSynced();
        long synced = writer.put(key("certify"), new byte[8]) - 1;
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            assertEquals(synced, reader.version());
            writer.delete(key("certify"));
            writer.merge();
            assertTrue(reader.refresh());
            assertTrue(reader.version() >= synced && synced > deleted);
            assertNull(get(reader, "k8"));
            assertNull(get(reader, "certify"));
            assertEquals("v", get(reader, "k7"));
        }
    }

    @Test
    void readerSeesTheWriterCloseAndOpenAgain() {
        put("a", "1");
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            writer.close();
            assertTrue(reader.refresh());
            assertEquals("1", get(reader, "a"));
            writer = Stave.open(path, OPTIONS);
            assertFalse(reader.stats().segments().isEmpty());
            put("a", "2");
            markSynced();
            assertTrue(reader.refresh());
            assertEquals("2", get(reader, "a"));
        }
    }

    // ---- statistics and close

    @Test
    void statsMatchTheVisibleState() {
        for (int i = 0; i < 40; i++) {
            writer.put(Keys.key(i % 12), Keys.value(i, 700));
        }
        writer.delete(Keys.key(1));
        markSynced();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            for (int i = 0; i < 40; i++) {
                writer.put(Keys.key(i % 12), Keys.value(i, 600));
                if (i % 9 == 0) {
                    writer.delete(Keys.key(i % 12));
                    reader.refresh();
                }
            }
            writer.close(); // makes everything visible
            assertTrue(reader.refresh());
            try (ReadOnlyStave fresh = Stave.openReadOnly(path)) {
                Stats grown = reader.stats();
                Stats loaded = fresh.stats();
                assertEquals(loaded.segments(), grown.segments());
                assertEquals(loaded.keys(), grown.keys());
                assertEquals(loaded.space().liveBytes(), grown.space().liveBytes());
                assertEquals(loaded.space().tombstoneBytes(), grown.space().tombstoneBytes());
                assertEquals(loaded.lastVersion(), grown.lastVersion());
                assertEquals(0, grown.operations().puts());
            }
        }
    }

    @Test
    void readOnlyOpenReportsThatNothingWasRecovered() {
        put("a", "1");
        fill();
        fill();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            RecoveryReport report = reader.recoveryReport();
            assertTrue(report.clean());
            assertFalse(report.created());
            assertEquals(1, report.segments(), "the second segment has no synced data");
            assertEquals(0, report.segmentsSealed());
            assertEquals(2, report.recordsRecovered());
            assertEquals(List.of(), report.strayFilesDeleted());
            assertEquals(1, report.segmentsFromHints() + report.segmentsScanned());
            assertTrue(report.describe().startsWith("Opened"), report.describe());
            assertEquals(report, reader.stats().recovery());
        }
    }

    @Test
    void closedReaderRejectsCalls() {
        put("a", "1");
        markSynced();
        ReadOnlyStave reader = Stave.openReadOnly(path);
        reader.close();
        reader.close();
        assertThrows(StoreClosedException.class, () -> reader.get(key("a")));
        assertThrows(StoreClosedException.class, () -> reader.contains(key("a")));
        assertThrows(StoreClosedException.class, reader::refresh);
        assertThrows(StoreClosedException.class, reader::version);
        assertThrows(StoreClosedException.class, reader::stats);
        assertEquals(1, reader.recoveryReport().recordsRecovered());
    }

    @Test
    void readOnlyStoreWorksOnAnInterruptedThread() {
        for (int i = 0; i < 30; i++) {
            writer.put(Keys.key(i % 12), Keys.value(i, 700));
        }
        Thread.currentThread().interrupt();
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            writer.put(key("a"), key("1"));
            writer.merge();
            markSynced();
            assertTrue(reader.refresh());
            Entry entry = reader.getEntry(key("a"));
            assertTrue(Thread.interrupted());
            assertArrayEquals(key("1"), entry.value());
        }
    }
}
