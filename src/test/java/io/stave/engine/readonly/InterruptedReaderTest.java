package io.stave.engine.readonly;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Changes;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An interrupt does not cut short a reader's wait for the writer, which would look like lost data (I13). */
class InterruptedReaderTest {

    private static final byte[] ALL = {};

    @AfterEach
    void clearInterrupt() {
        Thread.interrupted();
    }

    @Test
    void validTokenThatIsAheadOfTheReaderIsAccepted(@TempDir Path path) {
        try (Stave store = Stave.open(path);
                ReadOnlyStave reader = Stave.openReadOnly(path)) {
            for (byte key = 0; key < 3; key++) {
                long version = store.put(new byte[] {key}, new byte[1]);
                try (Changes.Cursor cursor = store.changes(ALL).after(version)) {
                    Thread.currentThread().interrupt();
                    reader.changes(ALL).resume(cursor.token()).close();
                    assertTrue(Thread.interrupted());
                    assertTrue(reader.contains(new byte[] {key}));
                }
            }
        }
    }
}
