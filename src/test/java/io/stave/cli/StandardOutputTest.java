package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
class StandardOutputTest {

    @Test
    void exportSharesTheFileOffsetWithTheCommandsAroundIt(@TempDir Path directory) throws Exception {
        try (Stave store = Stave.open(directory.resolve("store"))) {
            store.put(new byte[] {'k'}, new byte[] {'v'});
        }
        Process shell = new ProcessBuilder(
                        "sh",
                        "-c",
                        "{ echo head; \"$@\" export store /dev/stdout; echo tail; } > out",
                        "sh",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName())
                .directory(directory.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertEquals(0, shell.waitFor());
        List<String> lines = Files.readAllLines(directory.resolve("out"));
        assertEquals("head", lines.get(0));
        assertTrue(lines.get(1).startsWith("{"), lines.toString());
        assertEquals("tail", lines.get(lines.size() - 1));
    }
}
