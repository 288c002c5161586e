package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.backup.Backups;
import io.stave.backup.Shop;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code stave backup} for a library's store, {@code repair --from} and {@code --salvage}. */
class BackupCommandsTest {

    @TempDir
    private Path root;

    private Path store;
    private Path target;
    private Path restored;
    private Map<Integer, String> content;

    @BeforeEach
    void backUpMonday() {
        store = root.resolve("store");
        target = root.resolve("backups");
        restored = root.resolve("restored");
        content = Shop.write(store, "monday", 0, Shop.KEYS);
        backUp();
    }

    private static String run(int code, Object... words) {
        CommandResult result = CommandResult.of(words);
        assertEquals(code, result.code(), result::toString);
        return result.out() + result.err();
    }

    private static void assertMentions(String output, String... parts) {
        for (String part : parts) {
            assertTrue(output.contains(part), output);
        }
    }

    private void backUp() {
        run(ExitCode.OK, "backup", "create", "--store", store, target);
    }

    @Test
    void firstBackupOnTheStoresFileSystemWarns() {
        Path fresh = target.resolveSibling("fresh");
        String first = run(ExitCode.OK, "backup", "create", "--store", store, fresh);
        String second = run(ExitCode.OK, "backup", "create", "--store", store, fresh);
        assertMentions(first, "store's file system");
        assertFalse(second.contains("store's file system"), second);
    }

    private void merge() {
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            open.merge();
        }
    }

    @Test
    void openStoreIsBackedUpListedVerifiedAndRestored() {
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            Shop.write(open, "tuesday", 0, 20);
            backUp();
            run(ExitCode.OK, "backup", "verify", target);
            run(ExitCode.OK, "backup", "restore", "--store", restored, target);
            assertEquals(Shop.content(open), Shop.content(restored));
        }
        String oldest =
                run(ExitCode.OK, "backup", "list", target).split("\n", -1)[1].split(" ", -1)[0];
        run(ExitCode.OK, "backup", "restore", "--store", root.resolve("monday"), target, oldest);
        assertEquals(content, Shop.content(root.resolve("monday")));
    }

    @Test
    void mistakesAreNamed() {
        assertMentions(run(ExitCode.USAGE, "backup", "create", "--store", restored, target), "does not exist");
        assertMentions(run(ExitCode.USAGE, "backup", "create", "--store", target, store), target.toString());
        assertMentions(run(ExitCode.USAGE, "backup", "restore", target), "--store");
        assertMentions(run(ExitCode.USAGE, "restore", target, restored), "stave backup restore");
        run(ExitCode.USAGE, "backup", "restore", "--store", store, target);
        run(ExitCode.USAGE, "repair", "--from", store, store);
        run(ExitCode.USAGE, "backup", "delete", target, "");
        assertEquals(content, Shop.content(store));
    }

    /** The lost segment was created while the deleted key was put. */
    @Test
    void repairOfALostEndOfTheLogKeepsMergedDeletes() throws IOException {
        Path copy = Files.createDirectory(root.resolve("copy"));
        Path backups = root.resolve("other backups");
        byte[] key = {1};
        try (Stave open = Stave.open(
                root.resolve("running"), Shop.OPTIONS.segmentLength(4096).blobThreshold(4096))) {
            Path running = root.resolve("running");
            open.put(new byte[] {2}, new byte[2500]);
            open.put(key, key);
            Background.await(() -> segments(running).size() == 2);
            run(ExitCode.OK, "backup", "create", "--store", running, backups);
            open.delete(key);
            open.merge();
            for (String name : segments(running)) {
                Files.copy(running.resolve(name), copy.resolve(name));
            }
            Files.copy(running.resolve("MANIFEST"), copy.resolve("MANIFEST"));
        }
        Files.delete(copy.resolve("0000000000000002.seg"));
        CommandResult repair = CommandResult.of("repair", "--from", backups, copy);
        assertMentions(repair.out(), "0000000000000002.seg");
        assertFalse(isVisible(copy, key), repair::toString);
    }

    private static boolean isVisible(Path directory, byte[] key) {
        try (ReadOnlyStave reader = Stave.openReadOnly(directory)) {
            return reader.contains(key);
        }
    }

    private static List<String> segments(Path directory) {
        return List.of(directory.toFile().list((parent, name) -> name.endsWith(".seg")));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void repairMendsRecordsAndBlobsAndKeepsNewerWrites(boolean merged) throws IOException {
        content = Shop.write(store, "tuesday", 30, Shop.KEYS);
        if (merged) {
            merge();
        }
        Shop.damage(store, 5, "monday");
        Shop.damage(store, 10, "monday");
        run(ExitCode.CORRUPTION, "repair", "--dry-run", "--from", target, store);
        assertMentions(run(ExitCode.OK, "repair", "--no-loss", "--from", target, store), "from backups", "0 keys");
        assertEquals(content, Shop.content(store));
        run(ExitCode.OK, "verify", store);
        backUp();
    }

    @Test
    void repairSearchesOlderBackups() throws IOException {
        content = Shop.write(store, "tuesday", 30, Shop.KEYS);
        merge();
        backUp();
        Path older = copyOfFileWith(5);
        byte[] intact = Files.readAllBytes(older);
        Shop.damage(target.resolve("files"), 5, "monday");
        Files.write(older, intact);
        Shop.damage(store, 5, "monday");
        run(ExitCode.OK, "repair", "--from", target, store);
        assertEquals(content, Shop.content(store));
    }

    /** The segment from before the merge, which still has all of Monday. */
    private Path copyOfFileWith(int key) throws IOException {
        try (Stream<Path> files = Files.list(target.resolve("files"))) {
            for (Path file : files.toList()) {
                byte[] bytes = Files.readAllBytes(file);
                if (Shop.find(bytes, key, "monday") >= 0 && Shop.find(bytes, 35, "monday") >= 0) {
                    return file;
                }
            }
        }
        throw new AssertionError("no such file");
    }

    @Test
    void repairListsWhatNoBackupHasAndNeverRollsAKeyBack() throws IOException {
        content = Shop.write(store, "tuesday", 30, Shop.KEYS);
        Shop.damage(store, 35, "tuesday");
        Shop.damage(store, 40, "tuesday");
        Map<String, Integer> before = DirectoryContent.of(store);
        run(ExitCode.CORRUPTION, "repair", "--no-loss", "--from", target, store);
        assertEquals(before, DirectoryContent.of(store));
        assertMentions(run(ExitCode.OK, "repair", "--from", target, store), "key 35", "key 40", "2 keys");
        content.keySet().removeAll(Set.of(35, 40));
        assertEquals(content, Shop.content(store));
    }

    @Test
    void repairRefusesTheBackupsOfATwin() throws IOException {
        Path twin = root.resolve("twin");
        Shop.write(twin, "friday", 0, Shop.KEYS);
        Shop.damage(twin, 5, "friday");
        Shop.damage(twin, 10, "friday");
        Map<String, Integer> before = DirectoryContent.of(twin);
        assertMentions(run(ExitCode.FAILED, "repair", "--from", target, twin), "another store");
        run(ExitCode.OK, "backup", "delete", target, "2");
        assertMentions(run(ExitCode.FAILED, "repair", "--from", target, twin), "no backup");
        assertEquals(before, DirectoryContent.of(twin));
    }

    @Test
    void backupsSurviveALostMarkerAndAStoreAmongThem() throws IOException {
        Files.delete(target.resolve("stave-backups"));
        run(ExitCode.OK, "backup", "verify", target);
        backUp();
        Shop.write(target, "friday", 0, 1);
        run(ExitCode.OK, "backup", "restore", "--store", restored, target);
        assertEquals(content, Shop.content(restored));
    }

    @Test
    void infoAndBackupsReportTheDamageThatTheStoreKnows() throws IOException {
        Shop.damage(store, 10, "monday");
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            assertThrows(CorruptionException.class, () -> open.get(Shop.key(10)));
        }
        assertMentions(run(ExitCode.CORRUPTION, "info", "--quick", store), ".blob");
        assertMentions(run(ExitCode.OK, "backup", "create", "--store", store, target), "damage", ".blob");
    }

    private Path snapshot() throws IOException {
        Path snapshot = Files.createDirectory(root.resolve("snapshot"));
        try (Stream<Path> files = Files.list(store)) {
            for (Path file : files.toList()) {
                try {
                    Files.copy(file, snapshot.resolve(file.getFileName()));
                } catch (NoSuchFileException e) {
                    continue; // an open store has just deleted or renamed it
                }
            }
        }
        return snapshot;
    }

    @Test
    void backupFromBeforeARollbackIsKept() throws IOException {
        Path snapshot = snapshot();
        Shop.write(store, "tuesday", 0, 5);
        run(ExitCode.OK, "backup", "create", "--keep=1s", "--store", store, target);
        assertMentions(run(ExitCode.OK, "backup", "create", "--store", snapshot, target), "earlier version");
        assertMentions(run(ExitCode.OK, "backup", "list", target), "rollback");
    }

    /** Its first open skips versions, which no file records until a write. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void unchangedStoreHasOneVersionInAllProcesses(boolean crashed) throws IOException {
        Path unchanged = restored;
        if (crashed) {
            try (Stave open = Stave.open(store, Shop.OPTIONS)) {
                open.put(new byte[1], new byte[1]);
                unchanged = snapshot();
            }
        } else {
            run(ExitCode.OK, "backup", "restore", "--store", restored, target);
        }
        try (Stave open = Stave.open(unchanged, Shop.OPTIONS)) {
            Backups backups = Backups.open(target);
            assertEquals(
                    backups.create(open).version(), backups.create(unchanged).version());
        }
    }

    @Test
    void repairReplacesALostManifestAndSegmentFromACheckpoint() throws IOException {
        Path checkpoint = root.resolve("checkpoint");
        run(ExitCode.OK, "checkpoint", "--copy", store, checkpoint);
        List<Path> old;
        try (Stream<Path> files = Files.list(store)) {
            old = files.filter(file -> file.toString().endsWith(".seg")).toList();
        }
        content = Shop.write(store, "tuesday", 30, Shop.KEYS);
        Files.delete(store.resolve("MANIFEST"));
        Files.delete(old.stream().min(Comparator.naturalOrder()).orElseThrow());
        run(ExitCode.OK, "repair", "--from", checkpoint, store);
        assertEquals(content, Shop.content(store));
    }

    @Test
    void rebuildReplacesAMergedSegmentWithoutAnyIntactRecord() throws IOException {
        content = Shop.write(store, "tuesday", 0, 20);
        merge();
        backUp();
        Path segment = largest(store, ".seg");
        byte[] bytes = Files.readAllBytes(segment);
        Arrays.fill(bytes, SegmentHeader.LENGTH, bytes.length, (byte) 0x55);
        Files.write(segment, bytes);
        Files.delete(Path.of(segment.toString().replace(".seg", ".hint")));
        Files.delete(store.resolve("MANIFEST"));
        Files.delete(store.resolve("MERGED"));
        run(ExitCode.OK, "repair", "--from", target, store);
        assertEquals(content, Shop.content(store));
    }

    @Test
    void restoredStoreThatLosesItsManifestReportsNoLoss() throws IOException {
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            open.put(new byte[] {-1}, new byte[1]);
            open.delete(new byte[] {-1});
            open.merge(); // drops the highest versions
        }
        backUp();
        run(ExitCode.OK, "backup", "restore", "--store", restored, target);
        content = Shop.write(restored, "tuesday", 0, 5);
        Files.delete(restored.resolve("MANIFEST"));
        assertMentions(
                run(ExitCode.OK, "repair", "--from", target, restored), "0 keys that the remaining files show\n");
        assertEquals(content, Shop.content(restored));
    }

    @Test
    void restoreWithoutANameWarnsThatTheNewestBackupMayBeARehearsal() {
        assertFalse(run(ExitCode.OK, "backup", "restore", "--store", restored, target)
                .contains("rehearsal"));
        run(ExitCode.OK, "backup", "create", "--store", restored, target);
        assertMentions(run(ExitCode.OK, "backup", "restore", "--store", root.resolve("second"), target), "rehearsal");
    }

    @Test
    void listNamesTheBackupsThatAVerificationHasFoundDamaged() throws IOException {
        assertFalse(run(ExitCode.OK, "backup", "list", target).contains("damaged"));
        Path file = largest(target.resolve("files"), "");
        Files.write(file, new byte[(int) Files.size(file)]);
        run(ExitCode.CORRUPTION, "backup", "verify", target);
        assertMentions(run(ExitCode.OK, "backup", "list", target), "damaged or missing in");
    }

    private static Path largest(Path directory, String suffix) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(suffix))
                    .max(Comparator.comparingLong(file -> file.toFile().length()))
                    .orElseThrow();
        }
    }

    @Test
    void rebuildTakesNoWritesThatARollbackHasAbandoned() throws IOException {
        Path snapshot = snapshot();
        Shop.write(store, "tuesday", 0, 1);
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            Shop.write(open, "tuesday", 0, Shop.KEYS);
            open.merge();
        }
        backUp();
        content = Shop.write(snapshot, "friday", 1, 3);
        Files.delete(snapshot.resolve("MANIFEST"));
        run(ExitCode.OK, "repair", "--from", target, snapshot);
        assertEquals(content, Shop.content(snapshot));
    }

    @Test
    void salvageRestoresEveryIntactRecordOfABackup() throws IOException {
        Shop.damage(target.resolve("files"), 5, "monday");
        Shop.damage(target.resolve("files"), 10, "monday");
        assertMentions(run(ExitCode.CORRUPTION, "backup", "restore", "--store", restored, target), "--salvage");
        assertMentions(
                run(ExitCode.CORRUPTION, "backup", "restore", "--salvage", "--store", restored, target),
                "key 5",
                "key 10");
        content.keySet().removeAll(Set.of(5, 10));
        assertEquals(content, Shop.content(restored));
        run(ExitCode.OK, "backup", "create", "--store", restored, target);
    }

    @Test
    void salvageWithoutAManifestTakesNoLaterWrites() throws IOException {
        String monday =
                run(ExitCode.OK, "backup", "list", target).split("\n", -1)[1].split(" ", -1)[0];
        try (Stream<Path> files = Files.list(target.resolve("files"))) {
            for (Path file : files.toList()) {
                if (Files.readString(file, StandardCharsets.ISO_8859_1).startsWith("STAVEMAN")) {
                    Files.delete(file);
                }
            }
        }
        Shop.write(store, "tuesday", 0, Shop.KEYS);
        backUp();
        CommandResult result = CommandResult.of("backup", "restore", "--salvage", "--store", restored, target, monday);
        assertEquals(content, Shop.content(restored), result::toString);
    }

    @Test
    void salvageRestoresEveryIntactRecordOfACheckpoint() throws IOException {
        Path checkpoint = root.resolve("checkpoint");
        run(ExitCode.OK, "checkpoint", "--copy", store, checkpoint);
        run(ExitCode.OK, "restore", "--salvage", checkpoint, root.resolve("intact"));
        assertEquals(content, Shop.content(root.resolve("intact")));
        Shop.damage(checkpoint, 5, "monday");
        Map<String, Integer> before = DirectoryContent.of(checkpoint);
        assertMentions(run(ExitCode.CORRUPTION, "restore", "--salvage", checkpoint, restored), "key 5");
        content.remove(5);
        assertEquals(content, Shop.content(restored));
        assertEquals(before, DirectoryContent.of(checkpoint));
    }
}
