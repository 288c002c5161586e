package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.Stave;
import io.stave.backup.Backups;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Repairs without the MANIFEST and {@code MERGED}, from backups that a store shares with a restored copy. */
class RestoredRepairTest {

    @TempDir
    Path directory;

    private Backups backups;
    private String from;
    private SampleStore original;
    private SampleStore restored;
    private String restorePoint;
    private String ofRestored;
    private List<Path> inherited;

    @BeforeEach
    void restoreAndWrite() throws IOException {
        backups = Backups.open(directory.resolve("backups"));
        from = "--from=" + directory.resolve("backups");
        original = new SampleStore(directory.resolve("original"));
        original.fill("old");
        restorePoint = backups.create(original.path).name();
        restored = restore("restored");
        inherited = restored.files("");
        ofRestored = writeAndBackUp(restored);
    }

    private SampleStore restore(String name) {
        SampleStore copy = new SampleStore(directory.resolve(name));
        backups.restore(restorePoint, copy.path);
        copy.expected.putAll(original.expected);
        return copy;
    }

    private String writeAndBackUp(SampleStore sample) {
        try (Stave store = sample.open()) {
            sample.put(store, "new", "written by " + sample.path.getFileName());
            sample.delete(store, "old1");
        }
        return backups.create(sample.path).name();
    }

    private void loseOwn(String suffix) throws IOException {
        for (Path file : restored.files(suffix)) {
            if (!inherited.contains(file)) {
                Files.delete(file);
            }
        }
    }

    private static void loseManifest(SampleStore sample) throws IOException {
        Files.delete(sample.path.resolve("MANIFEST"));
        Files.deleteIfExists(sample.path.resolve("MERGED"));
    }

    @Test
    void hintShowsWhichBackupsAreTheStoresOwn() throws IOException {
        writeAndBackUp(restore("sibling"));
        loseOwn(".seg");
        loseManifest(restored);

        assertContains("--no-loss has refused", restored.run(3, "repair", "--no-loss", from));
        restored.run(0, "repair", from);

        restored.assertIntact();
    }

    @Test
    void storeWithoutAnyOwnFileGetsNoLaterWritesOfItsSource() throws IOException {
        String ofOriginal = writeAndBackUp(original);
        SampleStore rehearsal = restore("rehearsal");
        writeAndBackUp(rehearsal);
        String ofRehearsal = writeAndBackUp(rehearsal);
        loseOwn(".seg");
        loseOwn(".hint");
        loseManifest(restored);
        Map<Path, String> before = restored.image();

        String refusal = restored.run(1, "repair", from);

        assertContains(ofOriginal + ". Its restored copies: " + ofRehearsal + ", " + ofRestored, refusal);
        assertEquals(before, restored.image());
    }

    @Test
    void hintKeepsOutTheLaterWritesOfItsSource() throws IOException {
        backups.delete(ofRestored);
        writeAndBackUp(original);
        loseOwn(".seg");
        loseManifest(restored);

        assertContains("an unknown number of keys in 1 segment", restored.run(0, "repair", from));

        try (Stave store = restored.open()) {
            assertNull(store.get("new".getBytes(UTF_8)));
        }
    }

    @Test
    void storeThatPassesForItsSourceIsWarnedOfItsLaterWrites() throws IOException {
        backups.delete(ofRestored);
        writeAndBackUp(original);
        loseOwn(".seg");
        loseOwn(".hint");
        loseManifest(restored);

        assertContains("the writes that the restore has undone", restored.run(3, "repair", "--dry-run", from));
    }

    @Test
    void noLossRefusesALossThatLeavesNoTrace() throws IOException {
        loseOwn(".seg");
        loseOwn(".hint");
        loseManifest(restored);
        Map<Path, String> before = restored.image();

        assertContains("only the MANIFEST proves", restored.run(3, "repair", "--no-loss"));

        assertEquals(before, restored.image());
    }

    @Test
    void restoreAndListNameTheBackupsThatAreLeftBehind() {
        String bad = writeAndBackUp(original);
        String target = directory.resolve("backups").toString();

        CommandResult back =
                CommandResult.of("backup", "restore", "--store", directory.resolve("back"), target, restorePoint);
        writeAndBackUp(restored);

        assertContains("The backups from " + bad + " on have later writes", back.out());
        List<String> kept = CommandResult.of("backup", "list", target)
                .out()
                .lines()
                .filter(line -> line.contains("the last of its store"))
                .map(line -> line.strip().split(" ")[0])
                .toList();
        assertEquals(List.of(bad), kept);
    }

    @Test
    void originalIsKnownByItsLaterWrites() throws IOException {
        writeAndBackUp(original);
        loseManifest(original);

        original.run(0, "repair", from);

        original.assertIntact();
    }

    @Test
    void originalThatHasNotWrittenSinceIsRepairedFromANamedBackup() throws IOException {
        loseManifest(original);
        assertContains("wrote them: " + restorePoint, original.run(1, "repair", from));

        original.run(0, "repair", from, "--backup=" + restorePoint);

        original.assertIntact();
    }

    @Test
    void copyThatHasNotWrittenIsNoReasonToRefuse() throws IOException {
        backups.delete(ofRestored);
        backups.create(restore("idle").path);
        loseManifest(original);

        original.run(0, "repair", from);

        original.assertIntact();
    }

    @Test
    void directoryWithoutAnySegmentNeedsARestore() throws IOException {
        for (Path segment : restored.files(".seg")) {
            Files.delete(segment);
        }
        loseManifest(restored);

        assertContains("restore a backup into a new directory", restored.run(2, "repair", from));
    }
}
