package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands in directories that macOS has added its files to. */
class DesktopFilesTest {

    @TempDir
    private Path directory;

    private Path visited(String name) throws IOException {
        Path visited = Files.createDirectories(directory.resolve(name));
        for (String file : List.of(".DS_Store", "._0000000000000001.seg", "._0000000000000001.hint")) {
            Files.writeString(visited.resolve(file), "Finder");
        }
        return visited;
    }

    private static void succeeds(Object... arguments) {
        CommandResult run = CommandResult.of(arguments);
        assertEquals(0, run.code(), arguments[0] + ": " + run.out() + run.err());
    }

    @Test
    void commandsIgnoreThem() throws IOException {
        Path store = visited("store");
        assertTrue(CommandResult.of("info", store).err().contains("is not a store"));
        succeeds("put", "--create", store, "key", "value");
        for (String command : List.of("info", "verify", "merge", "repair", "export")) {
            succeeds(command, store);
        }
        succeeds("hint", "verify", store);
        succeeds("checkpoint", store, visited("checkpoint"));
        succeeds("restore", visited("checkpoint"), visited("restored"));
        succeeds("get", directory.resolve("restored"), "key");
    }
}
