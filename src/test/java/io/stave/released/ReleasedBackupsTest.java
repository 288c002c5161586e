package io.stave.released;

import static io.stave.released.SampleBackups.GENERATIONS;
import static io.stave.released.SampleBackups.OPTIONS;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Stave;
import io.stave.backup.BackupInfo;
import io.stave.backup.Backups;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupGenerations;
import io.stave.backup.repository.Repository;
import io.stave.engine.repair.Repair;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the {@link SampleBackups} of every release that has them, and those that the next release would archive. */
@ParameterizedClass(name = "{0}")
@MethodSource("releases")
@ExtendWith(QuietLog.class)
class ReleasedBackupsTest {

    private static final String THIS_BUILD = "this build";

    private final String release;

    @TempDir
    Path directory;

    private SampleBackups sample;
    private Backups backups;

    ReleasedBackupsTest(String release) {
        this.release = release;
    }

    static Stream<String> releases() throws IOException {
        return Stream.concat(
                Archives.releases().stream().filter(release -> new SampleStore(release).since("0.10.0")),
                Stream.of(THIS_BUILD));
    }

    @BeforeEach
    void unpack() throws IOException {
        sample = new SampleBackups(directory);
        if (release.equals(THIS_BUILD)) {
            sample.write();
        } else {
            Archives.unpack(release + "/backups.zip", directory);
        }
        backups = Backups.open(sample.repository());
    }

    @Test
    void everyBackupIsIntactAndCanBeRestored() {
        assertEquals(Map.of(), backups.verify());
        List<BackupInfo> all = backups.list();
        assertEquals(GENERATIONS, all.size());
        for (int generation = 0; generation < GENERATIONS; generation++) {
            Path restored = directory.resolve("restored-" + generation);
            backups.restore(all.get(generation).name(), restored);
            assertEquals(SampleBackups.contents(generation), contents(restored));
        }
    }

    @Test
    void nextBackupContinuesTheSeriesAndCopiesOnlyItsManifest() throws IOException {
        int stored = files(sample.repository().resolve("files")).size();

        backups.create(sample.store());

        assertEquals(stored + 1, files(sample.repository().resolve("files")).size());
        try (Repository repository = Repository.open(sample.repository(), false)) {
            List<Backup> all = repository.list().stream().map(repository::read).toList();
            assertEquals(1, all.stream().map(Backup::server).distinct().count());
            assertEquals(
                    List.of(false, false, true, true),
                    all.stream().map(Backup::followsLossyRepair).toList());
        }
    }

    @Test
    void repairTakesADamagedRecordFromTheBackups() throws IOException {
        for (Path file : files(sample.store())) {
            if (file.toString().endsWith(".seg")) {
                Files.writeString(file, Files.readString(file, ISO_8859_1).replace("never", "newer"), ISO_8859_1);
            }
        }

        try (Repository repository = Repository.open(sample.repository(), false)) {
            RepairPlan plan =
                    Repair.run(sample.store(), new BackupGenerations(repository, repository.list()), any -> true);
            assertEquals(1, plan.copies().size());
        }

        assertEquals(SampleBackups.contents(GENERATIONS - 1), contents(sample.store()));
    }

    /** An open deletes any other blob that no record refers to. */
    @Test
    void storeKeepsTheBlobThatItsRepairHasLost() throws IOException {
        Path restored = directory.resolve("restored");
        backups.restore(backups.list().get(0).name(), restored);
        Path blob = SampleBackups.blob(restored);
        Files.copy(blob, sample.store().resolve(blob.getFileName()));

        try (Stave store = Stave.open(sample.store(), OPTIONS)) {
            String health = store.health().toString();
            assertTrue(health.contains(blob.getFileName().toString()), health);
        }

        assertEquals(blob.getFileName(), SampleBackups.blob(sample.store()).getFileName());
    }

    private static Map<String, String> contents(Path directory) {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            return new TreeMap<>(store.typed(Codec.STRING, Codec.STRING).asMap());
        }
    }

    private static List<Path> files(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }
}
