package io.stave.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.released.Commands;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that scripts written for a release of the server's jar still run. */
class ReleasedServerCommandsTest {

    @Test
    void everyReleasedCommandKeepsItsFlags() throws Exception {
        List<String> released = Files.readAllLines(Path.of("src/test/resources/released/server-cli.txt"));

        assertFalse(released.isEmpty());
        assertEquals(List.of(), Commands.ofServer().removed(released));
    }
}
