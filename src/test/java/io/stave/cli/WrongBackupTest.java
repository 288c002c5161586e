package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Two forks of a store write files of the same names. Neither a repair nor a checkpoint may mix them up silently. */
@ExtendWith(QuietLog.class)
class WrongBackupTest {

    @TempDir
    Path directory;

    private SampleStore origin;

    @BeforeEach
    void createStore() {
        origin = new SampleStore(directory.resolve("origin"));
        origin.fill("old");
    }

    private SampleStore fork(String name, String method) throws IOException {
        if (method.equals("copy")) {
            return origin.copy(name);
        }
        SampleStore fork = new SampleStore(directory.resolve(name));
        fork.expected.putAll(origin.expected);
        Stave.restore(origin.path, fork.path);
        return fork;
    }

    /** Returns the new segment. */
    private static Path write(SampleStore fork, String value) throws IOException {
        try (Stave store = fork.open()) {
            for (int i = 0; i < 10; i++) {
                fork.put(store, "key" + i, value);
            }
        }
        List<Path> segments = fork.files(".seg");
        return segments.get(segments.size() - 1);
    }

    @ParameterizedTest
    @CsvSource({"restore, THEM", "copy, THEM", "copy, TH", "copy, THEIR LONGER VALUE"})
    void repairRefusesSegmentOfAnotherFork(String method, String theirValue) throws IOException {
        SampleStore ours = fork("ours", method);
        Path segment = write(ours, "OURS");
        byte[] original = Files.readAllBytes(segment);
        Path theirs = write(fork("theirs", method), theirValue);
        assertEquals(segment.getFileName(), theirs.getFileName());
        ours.copyIn(theirs);

        Map<Path, String> before = ours.image();
        String verified = ours.run(3, "verify");
        assertContains("put the original file back", verified);
        assertContains("put the original back", ours.run(3, "repair", "--dry-run"));
        String refusal = ours.run(3, "repair");
        assertContains("put the original back", refusal);
        assertFalse((verified + refusal).contains("came from elsewhere"), "the hint confirms the MANIFEST");
        assertEquals(before, ours.image());

        Files.write(segment, original);
        ours.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({"MANIFEST, THEM", "MANIFEST, THEIR LONGER VALUE", "header, THEM", "header, TH"})
    void repairRefusesSegmentOfAnotherCopyDespiteOtherDamage(String lost, String theirValue) throws IOException {
        SampleStore ours = fork("ours", "copy");
        Path segment = write(ours, "OURS");
        byte[] original = Files.readAllBytes(segment);
        byte[] theirs = Files.readAllBytes(write(fork("theirs", "copy"), theirValue));
        if (lost.equals("header")) {
            theirs[20] ^= 1;
        } else {
            Files.delete(ours.path.resolve(lost));
        }
        Files.write(segment, theirs);

        Map<Path, String> before = ours.image();
        assertContains("put the original back", ours.run(3, "repair"));
        assertEquals(before, ours.image());

        Files.write(segment, original);
        ours.run(0, "repair");
        ours.assertIntact();
    }

    /** The checkpoint finds the other digest. The merge that would mend the segment must not hide it. */
    @Test
    void mergeKeepsOutRecordsOfAnotherCopyBehindTheRightHeader() throws IOException {
        byte[] mixed = Files.readAllBytes(write(fork("theirs", "copy"), "THEM"));
        SampleStore ours = fork("ours", "copy");
        Path segment = write(ours, "OURS");
        System.arraycopy(Files.readAllBytes(segment), 0, mixed, 0, SegmentHeader.LENGTH);
        Files.write(segment, mixed);

        try (Stave store = ours.open()) {
            assertThrows(CorruptionException.class, () -> store.checkpoint(directory.resolve("backup")));
            store.merge();
        }

        assertContains("another copy", ours.run(3, "repair"));
    }

    @Test
    void hintOfAnotherCopyDoesNotCutTheSegmentShort() throws IOException {
        SampleStore ours = fork("ours", "copy");
        write(ours, "OUR LONGER VALUE");
        Path theirs = write(fork("theirs", "copy"), "THEM");
        String hint = theirs.getFileName().toString().replace(".seg", ".hint");
        ours.copyIn(theirs.resolveSibling(hint));
        Files.delete(ours.path.resolve("MANIFEST"));

        assertContains("If it is the hint that came from elsewhere, delete that", ours.run(3, "repair"));
        Files.delete(ours.path.resolve(hint));
        ours.run(0, "repair");
        ours.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({"restore", "copy"})
    void keysAreReportedAsLostOnceTheOtherSegmentIsMovedOut(String method) throws IOException {
        SampleStore ours = fork("ours", method);
        Path segment = write(ours, "OURS");
        ours.copyIn(write(fork("theirs", method), "THEM"));
        assertContains("Move that file out", ours.run(3, "repair"));

        Files.delete(segment);
        assertContains("lost in total 10 keys", ours.run(0, "repair"));
        ours.expected.keySet().removeIf(key -> key.startsWith("key"));
        ours.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({"restore", "copy"})
    void manifestOfAnotherForkIsRebuiltOnceItIsDeleted(String method) throws IOException {
        SampleStore ours = fork("ours", method);
        SampleStore theirs = fork("theirs", method);
        write(ours, "OURS");
        write(theirs, "THEM");
        ours.copyIn(theirs.path.resolve("MANIFEST"));
        if (method.equals("copy")) {
            assertContains("if it is the MANIFEST that came from elsewhere, delete that", ours.run(3, "verify"));
            assertContains("If it is the MANIFEST that came from elsewhere, delete that", ours.run(3, "repair"));
            Files.delete(ours.path.resolve("MANIFEST"));
        }
        ours.run(0, "repair");
        ours.assertIntact();
    }

    @Test
    void damagedLogIsNotRestoredFromABackup() throws IOException {
        SampleStore killed;
        try (Stave store = origin.open()) {
            origin.put(store, "synced", "damage me");
            store.sync();
            origin.put(store, "later", "value");
            store.sync();
            killed = fork("killed", "copy");
        }
        killed.damage(".seg", "damage me");
        assertContains("--from=BACKUPS", killed.run(3, "verify"));
    }

    @Test
    void damagedDestinationIsNamed() throws IOException {
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        try (Stave store = origin.open()) {
            store.checkpoint(backup.path);
            backup.damage("MANIFEST", "STAVEHIS");
            CorruptionException refusal = assertThrows(CorruptionException.class, () -> store.checkpoint(backup.path));
            assertContains(backup.path + ". Choose a new directory", refusal.getMessage());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"checkpoint", "restore"})
    void backupThatHasLostItsManifestIsNotOverwritten(String command) throws IOException {
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        backup.run(0, "checkpoint", origin.path.toString());
        Files.delete(backup.path.resolve("MANIFEST"));
        SampleStore other = new SampleStore(directory.resolve("other"));
        other.fill("other");

        Map<Path, String> before = backup.image();
        assertContains("in the destination, " + backup.path, backup.run(3, command, other.path.toString()));
        assertEquals(before, backup.image());

        backup.run(0, "repair");
        backup.expected.putAll(origin.expected);
        backup.assertIntact();
    }

    @Test
    @Tag("long")
    void checkpointOlderThanTheStoresHistoryCanBeUpdated() throws IOException {
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        for (int open = 0; open <= History.MAX_EPOCHS + 1; open++) {
            try (Stave store = origin.open()) {
                origin.put(store, "opens", "" + open);
                if (open == 0 || open > History.MAX_EPOCHS) {
                    store.checkpoint(backup.path);
                }
            }
        }
        backup.expected.putAll(origin.expected);
        backup.assertIntact();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void storeThatWasRolledBackKeepsItsNewerCheckpoint(boolean overtakesAndMerges) throws IOException {
        SampleStore stale = fork("stale", "copy");
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        CheckpointOptions copy = CheckpointOptions.defaults().link(false);
        try (Stave store = origin.open()) {
            origin.put(store, "newer", "value");
            store.checkpoint(backup.path, copy);
        }
        try (Stave store = stale.open()) {
            if (overtakesAndMerges) {
                stale.fill(store, "other");
                store.merge();
            }
            IllegalArgumentException refusal =
                    assertThrows(IllegalArgumentException.class, () -> store.checkpoint(backup.path, copy));
            assertContains("rolled back", refusal.getMessage());
        }
        backup.expected.putAll(origin.expected);
        backup.assertIntact();
    }

    /** A checkpoint of release 0.8 has no history, so only its version shows the rollback. */
    @Test
    void storeThatWasRolledBackKeepsANewerCheckpointWithoutHistory() throws IOException {
        SampleStore stale = fork("stale", "copy");
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        CheckpointOptions copy = CheckpointOptions.defaults().link(false);
        try (Stave store = origin.open()) {
            origin.put(store, "newer", "value");
            store.checkpoint(backup.path, copy);
        }
        try (StoreDirectory files = RealDirectory.open(backup.path)) {
            ManifestFile.install(files, ManifestFile.read(files).withHistory(History.NONE));
        }
        try (Stave store = stale.open()) {
            IllegalArgumentException refusal =
                    assertThrows(IllegalArgumentException.class, () -> store.checkpoint(backup.path, copy));
            assertContains("but the store is at", refusal.getMessage());
        }
        backup.expected.putAll(origin.expected);
        backup.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({"0, false", "0, true", "1, false", "1, true"})
    void rebuiltStoreDoesNotReplaceTheOnlyCopyOfASegment(int newerSegments, boolean merges) throws IOException {
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        CheckpointOptions copy = CheckpointOptions.defaults().link(false);
        try (Stave store = origin.open()) {
            origin.put(store, "newer", "value");
            store.checkpoint(backup.path, copy);
        }
        backup.expected.putAll(origin.expected);
        Files.delete(origin.path.resolve("MANIFEST"));
        for (String suffix : List.of(".seg", ".hint")) {
            List<Path> files = backup.files(suffix);
            Files.delete(origin.path.resolve(
                    files.get(files.size() - 1 - newerSegments).getFileName()));
        }
        origin.run(0, "repair");

        try (Stave store = origin.open()) {
            origin.put(store, "old0", "after the repair");
            if (merges) {
                store.merge();
            }
            SampleStore preserved =
                    new SampleStore(store.checkpoint(backup.path, copy).preserved());
            preserved.expected.putAll(backup.expected);
            preserved.assertIntact();
        }
    }

    /** Both have merged their logs away, so no file name is shared and only MERGED shows the fork. */
    @Test
    void rebuildTakesNoLaterSegmentOfAFork() throws IOException {
        SampleStore theirs = fork("theirs", "copy");
        Path backup = directory.resolve("backup");
        try (Stave store = theirs.open()) {
            IntStream.range(0, 6).forEach(round -> theirs.fill(store, "theirs"));
            store.merge();
            theirs.put(store, "old0", "theirs");
            store.checkpoint(backup);
        }
        SampleStore ours = fork("ours", "copy");
        try (Stave store = ours.open()) {
            ours.put(store, "old0", "ours");
            store.merge();
        }
        Files.delete(ours.path.resolve("MANIFEST"));

        ours.run(0, "repair", "--from", backup.toString());

        ours.assertIntact();
    }

    @Test
    void rebuildTakesNoRecordOfAForkWhoseKeysAndLengthsMatch() throws IOException {
        SampleStore theirs = fork("theirs", "copy");
        Path backup = directory.resolve("backup");
        write(theirs, "THEM".repeat(200));
        try (Stave store = theirs.open()) {
            store.checkpoint(backup);
        }
        SampleStore ours = fork("ours", "copy");
        write(ours, "OURS".repeat(200));
        Files.write(ours.fileWith(".seg", "OURS"), new byte[0]);
        Files.delete(ours.path.resolve("MANIFEST"));

        assertContains("lost in total 4 keys", ours.run(0, "repair", "--from", backup.toString()));

        IntStream.range(0, 4).forEach(i -> ours.expected.remove("key" + i));
        ours.assertIntact();
    }
}
