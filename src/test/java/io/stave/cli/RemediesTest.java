package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static io.stave.cli.SampleStore.bytes;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Follows the remedies that error messages and the manual give for a store's files, literally. The store has been
 * written since its backup, and must end up complete and healthy. See also {@link ManifestRepairTest}.
 */
class RemediesTest {

    @TempDir
    Path directory;

    private SampleStore sample;
    private SampleStore backup;

    @BeforeEach
    void createStoreAndBackup() {
        Silence.enable();
        sample = new SampleStore(directory.resolve("store"));
        backup = new SampleStore(directory.resolve("backup"));
        try (Stave store = sample.open()) {
            sample.fill(store, "old");
            store.checkpoint(backup.path, CheckpointOptions.defaults().link(false));
            backup.expected.putAll(sample.expected);
            sample.fill(store, "new");
        }
    }

    private void restoreFromBackup(Path file) throws IOException {
        sample.copyIn(backup.path.resolve(file.getFileName()));
    }

    @ParameterizedTest
    @CsvSource({".seg, value of old9", ".seg, STAVESEG", ".blob, large old"})
    void restoringDamagedFileFromBackup(String suffix, String text) throws IOException {
        Path damaged = sample.damage(suffix, text);
        assertContains("--from=BACKUPS", sample.run(3, "verify"));
        restoreFromBackup(damaged);
        sample.assertIntact();
    }

    @ParameterizedTest
    @ValueSource(strings = {".seg", ".blob"})
    void restoringMissingFileFromBackup(String suffix) throws IOException {
        Path file = sample.files(suffix).get(0);
        Files.delete(file);
        assertContains("--from=BACKUPS", sample.run(3, "verify"));
        restoreFromBackup(file);
        sample.assertIntact();
    }

    @Test
    void restoringSegmentThatAMergeFoundDamaged() throws IOException {
        Path damaged = sample.damage(".seg", "value of old9");
        try (Stave store = sample.open()) {
            store.merge();
            assertContains("stave repair", store.health().toString());
        }
        restoreFromBackup(damaged);
        sample.run(0, "repair");
        sample.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({".seg, value of old9, old9", ".blob, large old, oldblob", ".seg, oldblob, oldblob"})
    void puttingDamagedValueAgain(String suffix, String text, String key) throws IOException {
        sample.damage(suffix, text);
        try (Stave store = sample.open()) {
            CorruptionException damage = assertThrows(CorruptionException.class, () -> store.get(bytes(key)));
            assertContains("Put the value again", damage.getMessage());
            assertArrayEquals(bytes(key), damage.key());
            sample.put(store, key, "again");
            assertArrayEquals(bytes("again"), store.get(bytes(key)));
        }
        sample.run(0, "repair");
        sample.assertIntact();
    }

    @ParameterizedTest
    @ValueSource(strings = {"hint rebuild", "repair"})
    void rebuildingDamagedHint(String command) throws IOException {
        sample.damage(".hint", "old");
        assertContains("stave hint rebuild", sample.run(3, "verify"));
        sample.run(0, command.split(" "));
        sample.assertIntact();
    }

    @Test
    void deletingHintsAndAuxiliaryFilesOfClosedStore() throws IOException {
        sample.run(0, "merge");
        for (Path file : sample.files("")) {
            if (!file.toString().matches(".*(\\.seg|\\.blob|MANIFEST)")) {
                Files.delete(file);
            }
        }
        sample.open().close();
        sample.run(0, "hint", "rebuild");
        sample.assertIntact();
    }

    @Test
    void salvagingBackupWithDamagedBlob() throws IOException {
        backup.damage(".blob", "large old");
        SampleStore restored = new SampleStore(directory.resolve("restored"));
        CorruptionException refusal =
                assertThrows(CorruptionException.class, () -> Stave.restore(backup.path, restored.path));
        assertContains("stave restore --salvage", refusal.getMessage());

        assertContains("oldblob", restored.run(3, "restore", "--salvage", backup.path.toString()));
        restored.expected.putAll(backup.expected);
        restored.expected.remove("oldblob");
        restored.assertIntact();
    }

    @Test
    void salvagingBackupWithoutManifest() throws IOException {
        Files.delete(backup.path.resolve("MANIFEST"));
        SampleStore restored = new SampleStore(directory.resolve("restored"));
        assertContains(
                "stave restore --salvage",
                CommandResult.of("restore", backup.path, restored.path).err());

        restored.run(0, "restore", "--salvage", backup.path.toString());
        restored.expected.putAll(backup.expected);
        restored.assertIntact();
    }

    @Test
    void verifyRecommendsToSalvageADamagedBackup() throws IOException {
        backup.damage(".seg", "value of old9");
        assertContains("stave restore --salvage", backup.run(3, "verify"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void verifyPredictsThatBadHeaderOrLengthFailsTheOpen(boolean header) throws IOException {
        if (header) {
            sample.damage(".seg", "STAVESEG");
        } else {
            Path segment = sample.files(".seg").get(0);
            Files.write(segment, Arrays.copyOf(Files.readAllBytes(segment), 1000));
        }
        assertContains("opening the store for writing fails", sample.run(3, "verify"));
        sample.refusal();
    }

    @Test
    void checkpointIntoTheStoreItselfIsAUsageError() {
        assertContains("is the store itself", sample.run(2, "checkpoint", sample.path.toString()));
    }

    @Test
    void remedyNamesTheDirectory() throws IOException {
        sample.damage(".seg", "value of old9");
        for (String command : List.of("verify", "info", "segment verify", "hint verify")) {
            assertContains("run 'stave repair " + sample.path + "'", sample.run(3, command.split(" ")));
        }
        Files.delete(sample.path.resolve("MANIFEST"));
        for (String command : List.of("scan", "merge", "verify", "info")) {
            assertContains("stave repair " + sample.path + "'", sample.run(3, command));
        }
    }

    @Test
    void missingFileIsNotCalledCorrupt() throws IOException {
        Path segment = sample.files(".seg").get(0);
        Files.delete(segment);
        assertContains(segment.getFileName() + "\n    expected", sample.run(3, "verify"));
        Files.delete(sample.path.resolve("MANIFEST"));
        assertContains("MANIFEST is missing", sample.refusal());
        assertContains("MANIFEST is missing", sample.run(3, "verify"));
    }

    @Test
    void renamingFileBack() throws IOException {
        Path segment = sample.files(".seg").get(0);
        Path renamed = Files.move(segment, segment.resolveSibling("00000000000000ff.seg"));
        sample.refusal();
        assertContains("Rename the file back: its name starts with 0000000000000001", sample.run(3, "repair"));
        Files.move(renamed, segment);
        sample.assertIntact();
    }

    @Test
    void movingFileOfAnotherStoreOut() throws IOException {
        SampleStore other = new SampleStore(directory.resolve("other"));
        List.of("a", "b", "c", "d").forEach(other::fill);
        Path foreign = other.files(".seg").get(other.files(".seg").size() - 1);
        sample.copyIn(foreign);
        assertContains("Move that file out", sample.refusal());
        assertContains("move the file out", sample.run(3, "verify"));
        assertContains("Move that file out", sample.run(3, "repair"));
        Files.delete(sample.path.resolve(foreign.getFileName()));
        sample.assertIntact();
    }

    @Test
    void restoringWholeBackupNeverOverwritesStore() throws IOException {
        assertContains(
                "restore into a new directory",
                CommandResult.of("restore", backup.path, sample.path).err());
        Files.delete(sample.path.resolve("MANIFEST"));
        assertContains("stave verify", sample.run(3, "restore", backup.path.toString()));
        assertContains("stave repair", sample.run(3, "verify"));
        sample.run(0, "repair");
        sample.assertIntact();

        SampleStore restored = new SampleStore(directory.resolve("restored"));
        restored.expected.putAll(backup.expected);
        restored.run(0, "restore", backup.path.toString());
        restored.assertIntact();
    }
}
