package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class HostNameTest {

    @Test
    @EnabledOnOs(OS.LINUX)
    void nameIsFoundWithoutProcAndEnvironment(@TempDir Path directory) {
        assumeTrue(Files.isExecutable(Path.of("/usr/bin/uname")));
        assertEquals(HostName.get(), HostName.find(directory.resolve("absent"), Map.of()));
    }
}
