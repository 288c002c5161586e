package io.stave.released;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.cli.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that scripts written for a release still run. The server's module checks the server's commands. */
class ReleasedCommandsTest {

    private final Commands current = Commands.of(CommandResult.of("completion").out());

    @Test
    void everyReleasedCommandKeepsItsFlags() throws IOException {
        List<String> released = Files.readAllLines(Path.of("src/test/resources/released/cli.txt"));

        assertFalse(released.isEmpty());
        assertEquals(List.of(), current.removed(released));
    }

    @Test
    void missingCommandsFlagsAndValuesAreReported() {
        assertEquals(
                List.of("stave gone", "stave hint show --gone", "stave hint show --json="),
                current.removed(List.of("stave gone: --help", "stave hint show: --gone --help --json=")));
    }
}
