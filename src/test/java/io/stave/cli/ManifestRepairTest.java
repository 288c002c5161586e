package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.SegmentStats;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that no accident with the MANIFEST loses data: opens refuse (I16), and {@code stave repair} rebuilds it. */
class ManifestRepairTest {

    @TempDir
    Path directory;

    private SampleStore sample;
    private Path manifest;
    private Path backup;

    @BeforeEach
    void createStore() {
        sample = new SampleStore(directory.resolve("store"));
        manifest = sample.path.resolve("MANIFEST");
        backup = directory.resolve("backup");
        sample.fill("old");
    }

    private String assertRefusedUntilRepaired() throws IOException {
        assertContains("'stave ", sample.refusal());
        Map<Path, String> before = sample.image();
        assertContains("stave repair", sample.run(3, "verify"));
        sample.run(3, "repair", "--dry-run");
        assertEquals(before, sample.image());
        String report = sample.run(0, "repair");
        assertContains("nothing to repair", sample.run(0, "repair", "--dry-run"));
        sample.assertIntact();
        return report;
    }

    private void checkpointAndWrite() {
        try (Stave store = sample.open()) {
            store.checkpoint(backup, CheckpointOptions.defaults().link(false));
            sample.fill(store, "new");
        }
    }

    @Test
    void interruptedCheckpointIsNotRepairedIntoAStore() throws IOException {
        checkpointAndWrite();
        Files.delete(backup.resolve("MANIFEST"));
        Files.createFile(backup.resolve("CHECKPOINT.tmp"));

        assertContains("Take the checkpoint again", new SampleStore(backup).run(3, "repair"));
        assertFalse(Files.exists(backup.resolve("MANIFEST")));
        assertContains("Take the checkpoint again", restoreRefusal());
    }

    private String restoreRefusal() {
        Path restored = backup.resolveSibling("restored");
        return assertThrows(CorruptionException.class, () -> Stave.restore(backup, restored))
                .getMessage();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void interruptedUpdateIsRecoveredFromItsMarker(boolean missing) throws IOException {
        checkpointAndWrite();
        SampleStore interrupted = new SampleStore(backup);
        Path marker = Files.copy(backup.resolve("MANIFEST"), backup.resolve("CHECKPOINT.tmp"));
        Path damaged = interrupted.damage("MANIFEST", "STAVEHIS");
        String advice = "Copy its file CHECKPOINT.tmp to MANIFEST";
        if (missing) {
            Files.delete(damaged);
            assertContains(advice, restoreRefusal());
        }
        assertContains(advice, interrupted.run(3, "verify"));
        assertContains(advice, interrupted.run(3, "repair"));

        Files.copy(marker, damaged, StandardCopyOption.REPLACE_EXISTING);
        interrupted.run(0, "verify");
    }

    @Test
    void missingManifestIsRebuilt() throws IOException {
        Files.delete(manifest);
        assertContains("stave repair", sample.run(3, "merge"));
        assertFalse(sample.run(3, "repair", "--dry-run").contains("quarantine"));
        assertFalse(assertRefusedUntilRepaired().contains("quarantine"));
    }

    @Test
    void damagedManifestIsRebuiltWithoutHintsAndKept() throws IOException {
        byte[] damaged = Files.readAllBytes(sample.damage("MANIFEST", "STAVEHIS"));
        for (Path hint : sample.files(".hint")) {
            Files.delete(hint);
        }
        assertContains("quarantine", sample.run(3, "repair", "--dry-run"));
        assertContains("quarantine", assertRefusedUntilRepaired());
        assertArrayEquals(damaged, Files.readAllBytes(sample.path.resolve("quarantine/MANIFEST")));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void manifestOfCheckpointIsRebuilt(boolean openedForWriting) throws IOException {
        checkpointAndWrite();
        if (openedForWriting) {
            Stave.open(backup).close();
        }
        sample.copyIn(backup.resolve("MANIFEST"));
        List<Path> segments = sample.files(".seg");
        assertContains(segments.get(segments.size() - 1).getFileName().toString(), sample.run(3, "verify"));
        assertRefusedUntilRepaired();
    }

    @Test
    void checkpointCopiedOverStoreNeitherLosesWritesNorResurrectsKeys() throws IOException {
        checkpointAndWrite();
        try (Stave store = sample.open()) {
            sample.delete(store, "old7");
            store.merge();
        }
        for (Path file : new SampleStore(backup).files("")) {
            sample.copyIn(file);
        }
        for (String message : List.of(sample.refusal(), sample.run(3, "verify"), sample.run(3, "repair"))) {
            assertContains("delete the file CHECKPOINT", message);
        }
        Files.delete(sample.path.resolve("CHECKPOINT"));
        assertContains("obsolete", assertRefusedUntilRepaired());
    }

    @ParameterizedTest
    @ValueSource(strings = {"write", "merge", "write and merge"})
    void olderManifestOfSameOpenIsRebuilt(String since) throws IOException {
        byte[] older;
        try (Stave store = sample.open()) {
            older = Files.readAllBytes(manifest);
            if (since.contains("write")) {
                sample.put(store, "only", "write");
            }
            if (since.contains("merge")) {
                store.merge();
            }
        }
        Files.write(manifest, older);
        assertRefusedUntilRepaired();
    }

    @Test
    void newerSegmentIsRecognizedWithoutHeaderAndHint() throws IOException {
        byte[] older = Files.readAllBytes(manifest);
        try (Stave store = sample.open()) {
            sample.put(store, "only", "write");
        }
        Files.write(manifest, older);
        int last = sample.files(".seg").size() - 1;
        Files.write(sample.files(".seg").get(last), new byte[64], StandardOpenOption.WRITE);
        Files.delete(sample.files(".hint").get(last));
        assertRefusedUntilRepaired();
    }

    @Test
    void manifestOfUnrelatedStoreIsRebuilt() throws IOException {
        new SampleStore(backup).fill("other");
        sample.copyIn(backup.resolve("MANIFEST"));
        assertRefusedUntilRepaired();
    }

    @Test
    void restoredStoreIsRebuiltFromOwnAndInheritedSegments() throws IOException {
        try (Stave store = sample.open()) {
            store.checkpoint(backup);
        }
        Files.move(sample.path, directory.resolve("source"));
        Stave.restore(backup, sample.path);
        sample.fill("new");
        sample.copyIn(backup.resolve("MANIFEST"));
        assertRefusedUntilRepaired();
    }

    @Test
    void rebuildRefusesToMixUnrelatedStores() throws IOException {
        SampleStore other = new SampleStore(backup);
        other.fill("other");
        sample.copyIn(other.files(".seg").get(1));
        Files.delete(manifest);
        Map<Path, String> before = sample.image();
        assertContains("other store", sample.run(3, "repair"));
        assertEquals(before, sample.image());
    }

    @Test
    void rebuildReportsKeysOfDamagedSegment() throws IOException {
        sample.damage(".seg", "value of old9;");
        sample.expected.remove("old9");
        Files.delete(manifest);
        assertContains("lost key      old9", assertRefusedUntilRepaired());
    }

    @Test
    void rebuildSkipsVersionsAndRejectsOldResumeTokens() throws IOException {
        String token;
        long dropped;
        try (Stave store = Stave.open(sample.path, SampleStore.OPTIONS.keepChanges(Duration.ZERO))) {
            try (Changes.Cursor cursor = store.changes(new byte[0]).after(0)) {
                token = cursor.token();
            }
            dropped = sample.put(store, "gone", "value");
            sample.delete(store, "gone");
            store.merge();
        }
        Files.delete(manifest);
        Files.delete(sample.path.resolve("MERGED"));
        sample.run(0, "repair");
        try (Stave store = sample.open()) {
            assertTrue(sample.put(store, "gone", "again") > dropped + 1);
            assertThrows(
                    ChangesLostException.class, () -> store.changes(new byte[0]).resume(token));
        }
    }

    /** With a filter under the old secret, the merge would take the tombstone to be unnecessary. */
    @Test
    void deleteAfterRebuildSurvivesMergeOfItsSegment() throws IOException {
        Files.delete(manifest);
        sample.run(0, "repair");
        try (Stave store = sample.open()) {
            sample.delete(store, "old5");
            store.merge(List.of(store.stats().segments().stream()
                    .mapToLong(SegmentStats::id)
                    .max()
                    .orElseThrow()));
        }
        sample.assertIntact();
    }

    @Test
    void checkpointFromBeforeRebuildCanBeUpdated() throws IOException {
        checkpointAndWrite();
        Files.delete(manifest);
        sample.run(0, "repair");
        try (Stave store = sample.open()) {
            store.checkpoint(backup, CheckpointOptions.defaults().link(false));
        }
        SampleStore updated = new SampleStore(backup);
        updated.expected.putAll(sample.expected);
        updated.assertIntact();
    }

    @Test
    void manifestNewerThanSegmentsIsRebuilt() throws IOException {
        try (Stave store = sample.open()) {
            store.checkpoint(backup, CheckpointOptions.defaults().link(false));
            store.merge();
        }
        SampleStore older = new SampleStore(backup);
        older.expected.putAll(sample.expected);
        older.copyIn(manifest);
        sample = older;
        assertRefusedUntilRepaired();
    }

    @Test
    void inputOfMissingOutputSuppliesItsKeysAndReportsThem() throws IOException {
        Path input = sample.files(".seg").get(0);
        byte[] content = Files.readAllBytes(input);
        sample.run(0, "merge");
        for (Path file : sample.files("")) {
            if (file.toString().matches(".*\\.(seg|hint)")) {
                Files.delete(file);
            }
        }
        Files.write(input, content);
        String report = sample.run(0, "repair");
        assertContains("old3 ", report.substring(report.indexOf("unconfirmed keys")));
        try (Stave store = sample.open()) {
            assertArrayEquals(SampleStore.bytes(sample.expected.get("old4")), store.get(SampleStore.bytes("old4")));
        }
    }

    @Test
    void olderCopyOfAllFilesDoesNotResurrectKeysUnnoticed() throws IOException {
        sample.run(0, "merge");
        Map<Path, String> older = sample.image();
        try (Stave store = sample.open()) {
            sample.delete(store, "old7");
            store.merge();
        }
        for (Map.Entry<Path, String> file : older.entrySet()) {
            Files.write(sample.path.resolve(file.getKey()), SampleStore.bytes(file.getValue()));
        }
        String report = assertRefusedUntilRepaired();
        assertContains("deleted keys may be back", report);
        assertContains("old7 ", report);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void rebuildReportsGapInTheLog(boolean lastOfItsOpen) throws IOException {
        int index = lastOfItsOpen ? sample.files(".seg").size() - 1 : 0;
        sample.fill("new");
        Files.delete(manifest);
        assertFalse(sample.run(3, "repair", "--dry-run").contains("are missing"));
        Path lost = sample.files(".seg").get(index);
        Path next = sample.files(".seg").get(index + 1);
        Files.delete(lost);
        Files.delete(sample.files(".hint").get(index));
        String report = sample.run(0, "repair");
        assertContains(
                "are missing: " + (lastOfItsOpen ? "the one before " + next.getFileName() : lost.getFileName()),
                report);
        assertContains("lost with its hint may be gone without a trace", report);
    }

    /** A merge has deleted the input with the tombstone, but not the one with the put. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void leftoverInputDoesNotResurrectDeletedKey(boolean withMergedFile) throws IOException {
        Path input = sample.files(".seg").get(0);
        byte[] content;
        try (Stave store = sample.open()) {
            content = Files.readAllBytes(input);
            store.merge();
        }
        Files.write(input, content);
        Files.delete(manifest);
        if (!withMergedFile) {
            Files.delete(sample.path.resolve("MERGED"));
        }
        String report = assertRefusedUntilRepaired();
        assertEquals(!withMergedFile, report.contains("undecided keys") && report.contains("old3 "), report);
        assertEquals(!withMergedFile, report.contains("warning"), report);
        assertArrayEquals(
                content, Files.readAllBytes(sample.path.resolve("quarantine").resolve(input.getFileName())));
    }
}
