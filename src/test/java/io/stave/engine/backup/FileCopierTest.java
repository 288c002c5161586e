package io.stave.engine.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreClosedException;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Tests the transfer of a single, possibly large, segment to a checkpoint. */
class FileCopierTest {

    private static final int WINDOWS = 4;

    /** Close waits for a running checkpoint, so that must not finish reading a segment first. */
    @Test
    void cancelStopsFileVerificationWithinOneReadBuffer() throws IOException {
        SimulatedDirectory source = new SimulatedDirectory();
        LogFile log = new LogFile(1, 1);
        String value = "v".repeat(1000);
        for (int i = 1; log.end() < WINDOWS * FileWindow.CAPACITY; i++) {
            log.put(i, "key-" + i, value);
        }
        log.saveTo(source);
        AtomicBoolean closed = new AtomicBoolean();
        GateDirectory target = new GateDirectory(new SimulatedDirectory());
        FileCopier copier = new FileCopier(source, target, true, () -> {
            if (closed.get()) {
                throw new StoreClosedException();
            }
        });
        target.rule((act, name, position, length) -> {
            if (act == FileOp.READ && length == FileWindow.CAPACITY) {
                closed.set(true);
            }
        });
        assertThrows(StoreClosedException.class, () -> copier.transfer(log.sealed(), false));
        assertTrue(closed.get(), "the segment was not read");
        assertEquals(2, target.count(FileOp.READ, GateDirectory::segment), "the header and the first read buffer");
    }
}
