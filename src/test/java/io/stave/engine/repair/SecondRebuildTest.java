package io.stave.engine.repair;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.model.SimulatedProcess;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** The rebuild of a MANIFEST that was itself rebuilt. */
class SecondRebuildTest {

    private final SimulatedDirectory disk = new SimulatedDirectory();

    @Test
    void sequenceThatARepairHasSkippedIsNoMissingSegment() throws IOException {
        for (int key = 0; key < 2; key++) {
            try (Stave store = Engine.open(new SimulatedProcess(disk), Options.defaults(), INLINE)) {
                store.dropPrefix(Keys.key(key)); // replaces the empty first segment, whose id is then unused
                store.put(Keys.key(key), new byte[100]);
            }
            disk.delete(ManifestFile.NAME);
            Rebuild rebuild =
                    SimulatedRepair.run(disk, new SimulatedDirectory()).rebuild();
            assertEquals(0, rebuild.missingSegments(), rebuild::toString);
        }
    }
}
