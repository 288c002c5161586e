package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.backup.Backups;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.repair.Repair;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that repair makes a store writable again, keeps all intact records and reports what was lost. */
class RepairTest {

    private static final Options MANUAL = Options.defaults().segmentLength(8192).mergePolicy(MergePolicy.manual());
    private static final int KEYS = 200;

    @TempDir
    Path directory;

    private static byte[] key(int i) {
        return ("key-" + i).getBytes(StandardCharsets.UTF_8);
    }

    private static byte[] value(int i) {
        return ("value-" + i + "-" + "x".repeat(i)).getBytes(StandardCharsets.UTF_8);
    }

    private Path filled() {
        Path store = directory.resolve("store");
        try (Stave open = Stave.open(store, MANUAL)) {
            for (int i = 0; i < KEYS; i++) {
                open.put(key(i), value(i));
            }
        }
        return store;
    }

    /** Corrupts a key's record and returns the segment that contains it. */
    private static Path damage(Path store, int i) throws IOException {
        byte[] wanted = value(i);
        try (var segments = Files.newDirectoryStream(store, "*.seg")) {
            for (Path segment : segments) {
                byte[] bytes = Files.readAllBytes(segment);
                String text = new String(bytes, StandardCharsets.ISO_8859_1);
                int at = text.indexOf(new String(wanted, StandardCharsets.ISO_8859_1));
                if (at > 0) {
                    bytes[at] ^= 1;
                    Files.write(segment, bytes);
                    return segment;
                }
            }
        }
        throw new AssertionError("no segment holds key " + i);
    }

    private static void removeHints(Path store) throws IOException {
        try (var hints = Files.newDirectoryStream(store, "*.hint")) {
            for (Path hint : hints) {
                Files.delete(hint);
            }
        }
    }

    private static List<Integer> missing(Path store) {
        List<Integer> missing = new ArrayList<>();
        try (Stave open = Stave.open(store, MANUAL)) {
            for (int i = 0; i < KEYS; i++) {
                byte[] found = open.get(key(i));
                if (found == null) {
                    missing.add(i);
                } else {
                    assertArrayEquals(value(i), found);
                }
            }
            assertTrue(open.put(key(KEYS), value(KEYS)) > 0);
        }
        return missing;
    }

    @Test
    void repairReportsLostKeyNamedInHintAndLeavesItAbsent() throws IOException {
        Path store = filled();
        Path segment = damage(store, 77);
        byte[] damaged = Files.readAllBytes(segment);
        CommandResult plan = CommandResult.of("repair", "--dry-run", store);
        assertTrue(plan.out().contains("key-77") && plan.out().contains("nothing was changed"), plan.out());
        CommandResult repair = CommandResult.of("repair", store);
        assertEquals(0, repair.code(), repair.err());
        assertTrue(
                repair.out().contains("lost key      key-77") && repair.out().contains("writable again"), repair.out());
        assertArrayEquals(
                damaged, Files.readAllBytes(store.resolve("quarantine").resolve(segment.getFileName())));
        assertEquals(List.of(77), missing(store));
        assertEquals(0, CommandResult.of("verify", store).code());
        assertTrue(CommandResult.of("repair", store).out().contains("nothing to repair"));
    }

    @Test
    void reportNamesOnlyLostValuesAndIsSaved() throws IOException {
        Path store = filled();
        try (Stave open = Stave.open(store, MANUAL)) {
            open.put(key(20), value(0));
        }
        damage(store, 20);
        damage(store, 77);
        String first = CommandResult.of("repair", store).out();
        assertTrue(first.contains("key-77") && !first.contains("key-20") && first.contains("report.json"), first);
        damage(store, 150);
        assertEquals(0, CommandResult.of("repair", store).code());
        assertTrue(Files.readString(store.resolve("quarantine/report.json")).contains("key-77"));
        assertTrue(Files.readString(store.resolve("quarantine/report.1.json")).contains("key-150"));
    }

    @Test
    void repairThatFailsStillNamesTheLostKeys() throws IOException {
        Path store = filled();
        damage(store, 77);
        Files.createFile(store.resolve("quarantine"));

        CommandResult failed = CommandResult.of("repair", "--json", store);

        assertTrue(failed.code() != 0 && failed.err().matches("(?s).*key-77.*has not finished.*"), failed::toString);
    }

    @Test
    void repairThatFailsAfterItsCommitStillNamesTheLostKeys() throws IOException {
        Path store = filled();
        damage(store, 77);
        // Hints are written last, and this one cannot be.
        long repaired = Repair.plan(store).manifest().segmentIdCeiling() + 1;
        Path obstacle = store.resolve(HintFile.temporaryName(repaired));
        Files.createDirectories(obstacle.resolve("content"));

        CommandResult failed = CommandResult.of("repair", store);

        assertTrue(failed.code() != 0 && failed.err().matches("(?s).*key-77.*has not finished.*"), failed::toString);
        Files.move(obstacle, directory.resolve("obstacle"));
        assertEquals(List.of(77), missing(store));
    }

    @Test
    void verifyCallsAMissingSegmentMissing() throws IOException {
        Path store = filled();
        Files.delete(damage(store, 77));
        String output = CommandResult.of("verify", store).out();
        assertTrue(output.contains("!! missing") && !output.contains("!! damaged"), output);
    }

    @Test
    void totalCountsOnlyKeysWhoseNewestValueIsLost() throws IOException {
        Path store = filled();
        try (Stave open = Stave.open(store, MANUAL)) {
            open.put(key(20), value(0));
        }
        for (int i : new int[] {20, 77, 150}) {
            damage(store, i);
        }
        assertTrue(CommandResult.of("repair", "--dry-run", store).out().contains("lost in total 2 keys"));
        assertTrue(CommandResult.of("repair", store).out().contains("lost in total 2 keys"));
    }

    /** The blobs of overwritten, deleted and expired values are missing too, but nothing needs them. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keyWhoseBlobIsMissingIsListedAndDeleted(boolean withoutManifest) throws IOException {
        Path store = directory.resolve("store");
        byte[] blob = new byte[5_000];
        try (Stave open = Stave.open(
                store, MANUAL.blobThreshold(4_096).clock(InstantSource.fixed(Instant.parse("2020-01-01T00:00:00Z"))))) {
            open.put(key(1), value(1));
            for (int i = 1; i <= 3; i++) {
                open.put(key(i), blob);
            }
            open.put(key(2), value(2));
            open.delete(key(3));
            open.put(key(4), blob, WriteOptions.defaults().timeToLive(Duration.ofDays(1)));
        }
        assertEquals(0, CommandResult.of("repair", "--dry-run", store).code());
        try (var files = Files.newDirectoryStream(store, withoutManifest ? "{*.blob,MANIFEST}" : "*.blob")) {
            for (Path file : files) {
                Files.delete(file);
            }
        }
        assertEquals(3, CommandResult.of("repair", "--dry-run", store).code());
        CommandResult repair = CommandResult.of("repair", store);
        assertEquals(0, repair.code(), repair.err());
        assertTrue(
                repair.out().matches("(?s).*missing or damaged blobs.*key-1 +\\w+\\.blob.*lost in total 1 key\\b.*"),
                repair.out());
        assertEquals(0, CommandResult.of("verify", store).code());
        assertTrue(CommandResult.of("repair", store).out().contains("nothing to repair"));
        try (Stave open = Stave.open(store, MANUAL)) {
            assertNull(open.get(key(1)));
            assertArrayEquals(value(2), open.get(key(2)));
        }
    }

    @Test
    void corruptStoreWithoutHintsOpensAfterRepair() throws IOException {
        Path store = filled();
        damage(store, 20);
        damage(store, 150);
        removeHints(store);
        assertThrows(CorruptionException.class, () -> Stave.open(store, MANUAL).close());
        CommandResult repair = CommandResult.of("repair", store);
        assertEquals(0, repair.code(), repair.err());
        assertTrue(repair.out().contains("no hint lists them"), repair.out());
        assertTrue(repair.out().contains("lost in total an unknown number of keys in 2 segments"), repair.out());
        assertEquals(List.of(20, 150), missing(store));
    }

    @Test
    void missingSegmentLosesOnlyItsOwnKeys() throws IOException {
        Path store = filled();
        Path segment = damage(store, 100);
        Files.delete(segment);
        assertThrows(CorruptionException.class, () -> Stave.open(store, MANUAL).close());
        CommandResult repair = CommandResult.of("repair", "--json", store);
        assertEquals(0, repair.code(), repair.err());
        List<Integer> missing = missing(store);
        assertTrue(missing.contains(100) && missing.size() < KEYS / 2, missing.toString());
        for (int i : missing) {
            assertTrue(repair.out().contains("\"key-" + i + "\""), () -> "key-" + i + " is named");
        }
    }

    /** Overwritten and deleted values stay hidden although the record that shadowed them is lost. */
    @Test
    void repairDoesNotResurrectValueOverwrittenByLostRecord() throws IOException {
        Path store = directory.resolve("store");
        try (Stave open = Stave.open(store, MANUAL)) {
            open.put(key(1), value(1));
            open.put(key(2), value(2));
        }
        try (Stave open = Stave.open(store, MANUAL)) {
            open.put(key(1), value(9));
            open.delete(key(2));
        }
        damage(store, 9);
        Path second = store.resolve("0000000000000002.seg");
        byte[] bytes = Files.readAllBytes(second);
        String text = new String(bytes, StandardCharsets.ISO_8859_1);
        bytes[text.indexOf("key-2")] ^= 1;
        Files.write(second, bytes);
        assertEquals(0, CommandResult.of("repair", store).code());
        try (Stave open = Stave.open(store, MANUAL)) {
            assertNull(open.get(key(1)));
            assertNull(open.get(key(2)));
        }
    }

    /** Copies the files of an open store, except LOCK and STATS, which the writer may replace at any time. */
    private static void copy(Path store, Path into) throws IOException {
        try (var files = Files.newDirectoryStream(
                store, file -> !file.getFileName().toString().matches("LOCK|STATS.*"))) {
            for (Path file : files) {
                Files.copy(file, into.resolve(file.getFileName()));
            }
        }
    }

    /** The segments of a killed writer's log are linked, so the valid records of all of them are kept. */
    @Test
    void corruptionInUnsealedLogIsRepaired() throws IOException {
        Path store = directory.resolve("store");
        Path copy = Files.createDirectory(directory.resolve("copy"));
        try (Stave open = Stave.open(store, MANUAL)) {
            for (int i = 0; i < 20; i++) {
                open.put(key(i), value(i));
            }
            copy(store, copy);
        }
        damage(copy, 7);
        assertThrows(CorruptionException.class, () -> Stave.open(copy, MANUAL).close());
        CommandResult repair = CommandResult.of("repair", copy);
        assertEquals(0, repair.code(), repair.err());
        try (Stave open = Stave.open(copy, MANUAL)) {
            for (int i = 0; i < 20; i++) {
                assertEquals(i != 7, open.contains(key(i)), "key " + i);
            }
        }
    }

    /** The writer zero-fills ahead of the log, and those zeros must be told apart from a record's own. */
    @Test
    void repairKeepsLastRecordThatEndsInZeros() throws IOException {
        Path store = directory.resolve("store");
        Path copy = Files.createDirectory(directory.resolve("copy"));
        byte[] zeros = new byte[100];
        try (Stave open = Stave.open(store, MANUAL)) {
            for (int i = 0; i < 20; i++) {
                open.put(key(i), value(i));
            }
            open.put(key(20), zeros);
            copy(store, copy);
        }
        damage(copy, 7);
        assertEquals(0, CommandResult.of("repair", copy).code());
        try (Stave open = Stave.open(copy, MANUAL)) {
            assertArrayEquals(zeros, open.get(key(20)));
        }
    }

    /** A format that this release cannot read is not corruption. */
    @Test
    void segmentOfNewerFormatIsNotModified() throws IOException {
        Path store = filled();
        Path segment = store.resolve("0000000000000001.seg");
        byte[] bytes = Files.readAllBytes(segment);
        ByteBuffer header = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        header.putInt(8, 99);
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, 60);
        header.putInt(60, (int) crc.getValue());
        Files.write(segment, bytes);
        for (CommandResult run :
                List.of(CommandResult.of("repair", "--dry-run", store), CommandResult.of("repair", store))) {
            assertEquals(1, run.code(), run.out());
            assertTrue(run.err().contains("99"), run.err());
        }
        assertArrayEquals(bytes, Files.readAllBytes(segment));
    }

    /** The next open cuts the log before that put (I4). */
    @Test
    void putBehindATornTailDoesNotHideALostValue() throws IOException {
        SampleStore running = new SampleStore(directory.resolve("running"));
        running.fill("old");
        SampleStore crashed;
        try (Stave store = running.open()) {
            running.put(store, "torn", "the torn value");
            running.put(store, "old5", "behind the tail");
            crashed = running.copy("crashed");
        }
        crashed.damage(".seg", "the torn value");
        crashed.damage(".seg", "value of old5;");

        SampleStore.assertContains("lost in total 1 key", crashed.run(0, "repair"));

        crashed.expected.keySet().removeAll(List.of("torn", "old5"));
        crashed.assertIntact();
    }

    @Test
    void backupSuppliesASegmentOfWhichOnlyTheHeaderIsLeft() throws IOException {
        SampleStore sample = new SampleStore(directory.resolve("sample"));
        sample.fill("old");
        Path backup = directory.resolve("backup");
        try (Stave store = sample.open()) {
            sample.put(store, "last", "the only record");
            store.checkpoint(backup, CheckpointOptions.defaults().link(false));
        }
        Path segment = sample.fileWith(".seg", "the only record");
        Files.write(segment, Arrays.copyOf(Files.readAllBytes(segment), SegmentHeader.LENGTH));
        Files.delete(Path.of(segment.toString().replace(".seg", ".hint")));
        Files.delete(sample.path.resolve("MANIFEST"));

        sample.run(0, "repair", "--from", backup.toString());

        sample.assertIntact();
    }

    /** The history of a rebuilt MANIFEST does not know the earlier writes, and no hint names the lost one. */
    @Test
    void restoredStoreTakesARecordFromBeforeARebuildFromItsBackup() throws IOException {
        SampleStore original = new SampleStore(directory.resolve("original"));
        original.fill("old");
        Files.delete(original.path.resolve("MANIFEST"));
        original.run(0, "repair");
        Path backup = directory.resolve("backup");
        try (Stave store = original.open()) {
            original.put(store, "new", "after the rebuild");
        }
        Backups backups = Backups.open(backup);
        backups.create(original.path);
        SampleStore restored = new SampleStore(directory.resolve("restored"));
        backups.restore(restored.path);
        restored.expected.putAll(original.expected);
        try (Stave store = restored.open()) {
            restored.put(store, "old4", "makes garbage");
            store.merge();
        }
        Files.delete(
                Path.of(restored.damage(".seg", "value of old5;").toString().replace(".seg", ".hint")));

        restored.run(0, "repair", "--from", backup.toString());

        restored.assertIntact();
    }

    /** The backup's segments are not lost ones, and would bring the deleted keys back (I6). */
    @Test
    void manifestFromBeforeAMergeWithoutOutputIsRebuilt() throws IOException {
        SampleStore sample = new SampleStore(directory.resolve("sample"));
        Path backup = directory.resolve("backup");
        try (Stave store = sample.open()) {
            sample.put(store, "key", "value");
            store.checkpoint(backup);
            sample.delete(store, "key");
        }
        byte[] earlier = Files.readAllBytes(sample.path.resolve("MANIFEST"));
        try (Stave store = sample.open()) {
            store.merge();
        }
        Files.write(sample.path.resolve("MANIFEST"), earlier);

        SampleStore.assertContains("a later merge has removed", sample.run(0, "repair", "--from", backup.toString()));

        try (Stave store = sample.open()) {
            assertEquals(0, store.stats().keys());
        }
    }
}
