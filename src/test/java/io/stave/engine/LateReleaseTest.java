package io.stave.engine;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class LateReleaseTest {

    /** The pin stands for a snapshot whose thread has ended it, and is paused before it releases the files. */
    @Test
    void closeDeletesTheFilesOfAHolderThatReleasesThemTooLate() throws IOException {
        SimulatedDirectory disk = new SimulatedDirectory();
        try (Stave store = Engine.open(new SimulatedProcess(disk), Options.defaults(), INLINE)) {
            store.put(new byte[1], new byte[1]);
            long version = store.put(new byte[1], new byte[2]);
            ((Engine) store).components.storage.pinnedFiles.pin(version);
            assertEquals(List.of(1L), store.merge().inputs());
            assertTrue(disk.exists(SegmentNames.segment(1)));
        }
        assertFalse(disk.exists(SegmentNames.segment(1)));
    }
}
