package io.stave.engine.blob;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.TestSettings;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An {@code Error} may leave a file for the next open to delete, but no open handle. */
class BlobErrorTest {

    @ParameterizedTest
    @ValueSource(strings = {".blob", ".upload"})
    void errorDuringTheFirstWriteLeavesNoFileOpen(String suffix) {
        SimulatedDirectory disk = new SimulatedDirectory();
        GateDirectory gate = new GateDirectory(disk);
        gate.rule((operation, name, position, length) -> {
            if (operation == GateDirectory.FileOp.WRITE && name.endsWith(suffix)) {
                throw new OutOfMemoryError("injected");
            }
        });
        try (Stave store = Engine.open(gate, Options.defaults(), TestSettings.INLINE)) {
            assertThrows(OutOfMemoryError.class, () -> store.beginUpload(new byte[1]));
        }
        assertEquals(List.of(), disk.leaks());
    }
}
