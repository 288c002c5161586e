package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Stave;
import io.stave.StoreLockedException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.replica.local.StandaloneService;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreCommandTest {

    @TempDir
    private Path directory;

    @Test
    void lockErrorForServerStoreSuggestsOnlineBackup() {
        StandaloneService.open(directory, Durability.OS, Map.of()).close();
        RuntimeException refusal = StoreCommand.explainLocked(locked(), directory);
        assertEquals(ExitCode.LOCKED, ((CommandException) refusal).exitCode());
        assertTrue(refusal.getMessage().contains("/api/v1/checkpoint"), refusal.getMessage());
    }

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
