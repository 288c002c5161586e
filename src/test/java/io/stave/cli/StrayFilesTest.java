package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An open deletes only the unlisted files that are its own garbage, and reports the rest (I20). */
@ExtendWith(QuietLog.class)
class StrayFilesTest {
    private SampleStore sample;
    private SampleStore backup;

    @BeforeEach
    void createStore(@TempDir Path directory) throws IOException {
        sample = new SampleStore(directory.resolve("store"));
        sample.fill("a");
        backup = sample.copy("backup");
    }

    private void assertKeptAndReported(Path original) throws IOException {
        sample.copyIn(original);
        String name = original.getFileName().toString();
        sample.open().close();
        try (Stave store = sample.open()) {
            assertEquals(-1, Files.mismatch(original, sample.path.resolve(name)));
            assertContains(name, store.health().describe());
            Files.delete(sample.path.resolve(name));
            assertFalse(store.health().describe().contains(name));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void segmentThatARepairHasGivenUpIsKept(boolean rebuilt) throws IOException {
        Path lost = sample.fileWith(".seg", "value of a30;");
        Files.delete(lost);
        if (rebuilt) {
            Files.delete(Path.of(lost.toString().replace(".seg", ".hint")));
            Files.delete(sample.path.resolve("MANIFEST"));
        }
        sample.run(0, "repair");
        sample.copyIn(backup.path.resolve(lost.getFileName()));

        assertContains("may hold the only copy", sample.run(0, "verify"));
        assertKeptAndReported(backup.path.resolve(lost.getFileName()));
    }

    @Test
    void blobThatARepairHasGivenUpIsKept() throws IOException {
        Files.delete(sample.files(".blob").get(0));
        sample.run(0, "repair");

        assertKeptAndReported(backup.files(".blob").get(0));
    }

    @ParameterizedTest
    @CsvSource({".seg, value of c5;", ".blob, large c"})
    void fileOfAnotherCopyIsKept(String suffix, String text) throws IOException {
        backup.fill("c");
        try (Stave store = sample.open()) {
            sample.fill(store, "b");
            sample.fill(store, "b");
            store.merge();
        }

        assertKeptAndReported(backup.fileWith(suffix, text));
    }

    @Test
    void inputOfADamagedSegmentIsKept() throws IOException {
        try (Stave store = sample.open()) {
            store.merge();
            Path input =
                    sample.path.resolve(backup.fileWith(".seg", "value of a5;").getFileName());
            Background.await(() -> !Files.exists(input));
            sample.delete(store, "a6");
            sample.damage(".seg", "value of a5;");
            store.merge();
        }

        assertKeptAndReported(backup.fileWith(".seg", "value of a5;"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void segmentThatIsPutBackAfterItsMergeIsKeptThroughCrashes(boolean whileOpen) throws IOException {
        Path input = backup.fileWith(".seg", "value of a5;");
        try (Stave store = sample.open()) {
            Snapshot openUntilTheClose = store.snapshot();
            store.merge();
            assertTrue(openUntilTheClose.contains(SampleStore.bytes("a5")));
        }
        if (!whileOpen) {
            sample.copyIn(input);
        }
        try (Stave store = sample.open()) {
            assertEquals(List.of(), store.recoveryReport().strayFilesDeleted());
            sample.copyIn(input);
        }
        SampleStore crashed;
        try (Stave store = sample.open()) {
            assertContains(input.getFileName().toString(), store.health().describe());
            crashed = sample.copy("crashed");
        }
        try (Stave store = crashed.open()) {
            assertContains(input.getFileName().toString(), store.health().describe());
        }
    }

    @Test
    void laterSegmentOfTheSourceIsKeptAndItsIdIsSkipped() throws IOException {
        SampleStore source = sample;
        sample = new SampleStore(source.path.resolveSibling("checkpoint"));
        try (Stave store = source.open()) {
            store.checkpoint(sample.path);
            sample.expected.putAll(source.expected);
            for (int i = 0; i < 30; i++) {
                source.fill(store, "c" + i + "/");
            }
        }
        sample.fill("b");
        Path later = source.fileWith(".seg", "value of c29/5;");
        sample.copyIn(later);
        try (Stave store = sample.open()) {
            for (int i = 0; i < 30; i++) {
                sample.fill(store, "d" + i + "/");
            }
        }

        assertEquals(-1, Files.mismatch(later, sample.path.resolve(later.getFileName())));
        assertKeptAndReported(later);
        sample.assertIntact();
    }

    @Test
    void leftoversOfLaterWorkAreStillDeleted() throws IOException {
        sample.damage(".seg", "value of a30;");
        sample.run(0, "repair");
        try (Stave store = sample.open()) {
            sample.delete(store, "ablob");
            store.merge();
            Path input = backup.fileWith(".seg", "value of a5;");
            Background.await(() -> !Files.exists(sample.path.resolve(input.getFileName())));
            sample.copyIn(input); // as if its deletion had failed
        }
        sample.copyIn(backup.files(".blob").get(0));

        try (Stave store = sample.open()) {
            assertEquals(2, store.recoveryReport().strayFilesDeleted().size());
            assertEquals(List.of(), store.health().problems());
        }
    }

    @Test
    void laterRepairKeepsWhatAnEarlierOneHasQuarantined() throws IOException {
        sample.damage(".seg", "value of a30;");
        sample.run(0, "repair");
        sample.copyIn(backup.damage(".seg", "value of a31;"));
        sample.damage(".seg", "value of a5;");
        sample.run(0, "repair");

        SampleStore quarantine = new SampleStore(sample.path.resolve("quarantine"));
        assertNotEquals(
                quarantine.fileWith("", "value of a30;".repeat(12)),
                quarantine.fileWith("", "value of a31;".repeat(12)));
    }
}
