package io.stave.engine.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.Stave;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CheckpointViewTest {

    @Test
    void viewOmitsTheHintOfASegmentThatWasSealedLater(@TempDir Path path) throws IOException {
        try (Stave store = Stave.open(path);
                StoreDirectory directory = ReadOnlyDirectory.open(path)) {
            store.put(new byte[] {1}, new byte[1]);
            try (CheckpointView view = RunningStore.of(directory).open()) {
                store.put(new byte[] {2}, new byte[1]);
                StoreInternals.checkpoint(store, new SimulatedDirectory());
                assertTrue(directory.exists(HintFile.name(1)));

                assertEquals(
                        List.of(SegmentNames.segment(1), "MANIFEST"),
                        view.filesWithoutBlobs().stream()
                                .map(CheckpointFile::name)
                                .toList());
            }
        }
    }
}
