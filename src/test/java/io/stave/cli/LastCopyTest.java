package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.QuietLog;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The update of a checkpoint never removes the last intact copy of a record (I20). */
@ExtendWith(QuietLog.class)
class LastCopyTest {
    private static final CheckpointOptions COPY = CheckpointOptions.defaults().link(false);

    private SampleStore sample;
    private SampleStore backup;

    @BeforeEach
    void backUp(@TempDir Path directory) {
        sample = new SampleStore(directory.resolve("store"));
        backup = new SampleStore(directory.resolve("backup"));
        try (Stave store = sample.open()) {
            sample.fill(store, "a");
            store.checkpoint(backup.path, COPY);
        }
        backup.expected.putAll(sample.expected);
    }

    private CheckpointReport update(CheckpointOptions options) {
        try (Stave store = sample.open()) {
            return store.checkpoint(backup.path, options);
        }
    }

    private void assertRestoresAll(Path checkpoint) {
        SampleStore restored = new SampleStore(sample.path.resolveSibling("restored"));
        Stave.restore(checkpoint, restored.path);
        restored.expected.putAll(backup.expected);
        restored.assertIntact();
    }

    @Test
    void eachLossPreservesTheCheckpointBeforeIt() throws IOException {
        sample.damage(".seg", "value of a5;");
        assertContains("before-repair-N", sample.run(0, "repair"));
        Path first = backup.path.resolve("before-repair-1");
        assertContains("is in " + first, backup.run(0, "checkpoint", "--copy", sample.path.toString()));

        sample.run(0, "merge");
        assertNull(update(COPY).preserved());

        Files.delete(sample.files(".blob").get(0));
        sample.run(0, "repair");
        assertEquals(1, new SampleStore(update(COPY).preserved()).files(".blob").size());
        assertRestoresAll(first);
    }

    /** A repair needs the writer stopped, which may have the only copy. */
    @Test
    void verifyAsksToKeepTheWriterOfAMissingSegment() throws IOException {
        Files.delete(sample.files(".seg").get(0));
        try (RealDirectory writer = RealDirectory.open(sample.path);
                Closeable unused = writer.tryLock("LOCK")) {
            assertContains("do not stop the writer", sample.run(3, "verify"));
        }
        assertFalse(sample.run(3, "verify").contains("do not stop"));
    }

    @Test
    void repairWithoutALossPreservesNothing() throws IOException {
        sample.damage(".seg", "value of a3;");
        sample.run(0, "repair");

        assertNull(update(COPY).preserved());
        assertRestoresAll(backup.path);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void blobThatTheStoreHasLostStays(boolean verify) throws IOException {
        Files.delete(sample.files(".blob").get(0));

        assertEquals(1, update(COPY.verify(verify)).blobs());
        assertRestoresAll(backup.path);
    }

    @Test
    void newCheckpointOfAStoreWithoutItsBlobFails() throws IOException {
        Files.delete(sample.files(".blob").get(0));

        assertContains(
                ".blob is missing",
                new SampleStore(backup.path.resolveSibling("new")).run(3, "checkpoint", sample.path.toString()));
    }

    @Test
    void blobWhoseRecordIsDamagedStays() throws IOException {
        sample.damage(".seg", "ablob");

        assertEquals(1, update(COPY).blobs());
        assertRestoresAll(backup.path);
    }

    @Test
    void blobOfAnotherStoreDoesNotReplaceIt() throws IOException {
        SampleStore other = new SampleStore(sample.path.resolveSibling("other"));
        other.fill("b");
        Files.write(
                sample.files(".blob").get(0),
                Files.readAllBytes(other.files(".blob").get(0)));

        assertThrows(CorruptionException.class, () -> update(COPY));
        assertRestoresAll(backup.path);
    }

    @Test
    void unverifiedUpdateChecksWhatAMergeHasCopied() throws IOException {
        sample.run(0, "merge");
        sample.damage(".seg", "value of a5;");

        assertThrows(CorruptionException.class, () -> update(COPY.verify(false)));
        assertRestoresAll(backup.path);
    }

    @ParameterizedTest
    @CsvSource({".seg, value of b5;, b5", ".blob, large b, bblob"})
    void unverifiedUpdateChecksWhatIsKnownToBeDamaged(String suffix, String text, String key) throws IOException {
        sample.fill("b");
        sample.damage(suffix, text);
        try (Stave store = sample.open()) {
            assertThrows(CorruptionException.class, () -> store.get(SampleStore.bytes(key)));
            assertThrows(CorruptionException.class, () -> store.checkpoint(backup.path, COPY.verify(false)));
        }
        assertRestoresAll(backup.path);
    }

    @Test
    void segmentWithABadHeaderIsReplacedOnlyByAnIntactOne() throws IOException {
        assertEquals(
                backup.damage(".seg", "STAVESEG").getFileName(),
                sample.damage(".seg", "value of a5;").getFileName());

        assertThrows(CorruptionException.class, () -> update(COPY));

        backup.run(0, "repair");
        backup.assertIntact();
    }
}
