package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.StoreLockedException;
import io.stave.cli.CommandResult;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.replica.local.StandaloneService;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the CLI recognizes a store that a server has written. */
class ServerStoreTest {

    @TempDir
    private Path directory;

    @Test
    void dataCommandsRejectAStoreOwnedByAServer() {
        Path served = directory.resolve("served");
        StandaloneService.open(served, Durability.OS, Map.of()).close();
        for (CommandResult run : List.of(
                CommandResult.of("put", served, "planet", "world"),
                CommandResult.of("delete", served, "planet"),
                CommandResult.of("get", served, "planet"))) {
            assertEquals(1, run.code());
            assertTrue(run.err().contains("belongs to a server"), run.err());
        }
        assertEquals(0, CommandResult.of("merge", served).code());
    }

    @Test
    void lockErrorForServerStoreSuggestsOnlineBackup() {
        StandaloneService.open(directory, Durability.OS, Map.of()).close();
        RuntimeException refusal =
                StoreCommand.explainLocked(new StoreLockedException(directory, null, null, null), directory);
        assertEquals(ExitCode.LOCKED, ((CommandException) refusal).exitCode());
        assertTrue(refusal.getMessage().contains("/api/v1/checkpoint"), refusal.getMessage());
    }
}
