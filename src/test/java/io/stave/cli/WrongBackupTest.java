package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CheckpointOptions;
import io.stave.Stave;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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
        SampleStore fork = new SampleStore(directory.resolve(name));
        fork.expected.putAll(origin.expected);
        if (method.equals("restore")) {
            Stave.restore(origin.path, fork.path);
        } else {
            Files.createDirectory(fork.path);
            for (Path file : origin.files("")) {
                fork.copyIn(file);
            }
        }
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
        assertContains("put the original back", ours.run(3, "repair", "--dry-run"));
        assertContains("put the original back", ours.run(3, "repair"));
        assertEquals(before, ours.image());

        Files.write(segment, original);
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
            assertContains("If it is the MANIFEST that came from elsewhere, delete that", ours.run(3, "repair"));
            Files.delete(ours.path.resolve("MANIFEST"));
        }
        ours.run(0, "repair");
        ours.assertIntact();
    }

    @Test
    void storeThatWasRolledBackKeepsItsNewerCheckpoint() throws IOException {
        SampleStore stale = fork("stale", "copy");
        SampleStore backup = new SampleStore(directory.resolve("backup"));
        CheckpointOptions copy = CheckpointOptions.defaults().link(false);
        try (Stave store = origin.open()) {
            origin.put(store, "newer", "value");
            store.checkpoint(backup.path, copy);
        }
        try (Stave store = stale.open()) {
            IllegalArgumentException refusal =
                    assertThrows(IllegalArgumentException.class, () -> store.checkpoint(backup.path, copy));
            assertContains("rolled back", refusal.getMessage());
        }
        backup.expected.putAll(origin.expected);
        backup.assertIntact();
    }
}
