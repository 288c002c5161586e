package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertSame;

import io.stave.Stave;
import io.stave.StoreLockedException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreCommandTest {

    @TempDir
    private Path directory;

    @Test
    void lockErrorOfEmbeddedStoreIsPassedThrough() {
        Stave.open(directory).close();
        StoreLockedException failure = locked();
        assertSame(failure, StoreCommand.explainLocked(failure, directory));
    }

    private StoreLockedException locked() {
        return new StoreLockedException(directory, null, null, null);
    }
}
