package io.stave.engine;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that {@code close} releases all resources even when it runs out of memory. */
class CloseWithoutMemoryTest {

    @Test
    void closeReleasesEverythingWhenOutOfMemory() {
        SimulatedDirectory disk = new SimulatedDirectory();
        GateDirectory gate = new GateDirectory(disk);
        Stave store = Engine.open(gate, Options.defaults().segmentLength(4096), INLINE);
        store.put(new byte[] {1}, new byte[] {2});
        int[] manifests = {0}; // the first seals the segment, the second completes the close
        gate.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && name.equals("MANIFEST.tmp") && ++manifests[0] == 2) {
                throw new OutOfMemoryError("simulated");
            }
        });
        assertInstanceOf(
                OutOfMemoryError.class,
                assertThrows(StoreFailedException.class, store::close).getCause());
        assertEquals(List.of(), disk.leaks());
        try (Stave again = Engine.open(
                disk.afterCrash(CrashState.everything()), Options.defaults().segmentLength(4096), INLINE)) {
            assertArrayEquals(new byte[] {2}, again.get(new byte[] {1}));
        }
    }
}
