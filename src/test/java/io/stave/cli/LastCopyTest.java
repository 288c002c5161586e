package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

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

    @Test
    void repairWithoutALossPreservesNothing() throws IOException {
        sample.damage(".seg", "value of a3;");
        sample.run(0, "repair");

        assertNull(update(COPY).preserved());
        assertRestoresAll(backup.path);
    }
}
