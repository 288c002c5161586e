package io.stave.server.run;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests the JVM flags that the {@code stave} script passes, using a fake {@code java} that prints its arguments. */
@EnabledOnOs({OS.LINUX, OS.MAC})
class LauncherScriptTest {

    private static final String ALLOW_UNSAFE = "-Dsun.misc.unsafe.memory.access=allow";

    @TempDir
    private Path home;

    @BeforeEach
    void install() throws Exception {
        Files.copy(Path.of("stave"), home.resolve("stave"));
        Files.createFile(home.resolve("stave-0-server.jar"));
        Path java = Files.createDirectory(home.resolve("bin")).resolve("java");
        Files.writeString(java, "#!/bin/sh\nprintf '%s\\n' \"$@\"\n");
        assertTrue(java.toFile().setExecutable(true));
    }

    private List<String> javaArguments(String userOptions) throws Exception {
        ProcessBuilder builder =
                new ProcessBuilder("bash", home.resolve("stave").toString(), "cluster", "status");
        builder.environment().put("JAVA_HOME", home.toString());
        builder.environment().put("JDK_JAVA_OPTIONS", userOptions);
        Process script = builder.redirectErrorStream(true).start();
        String output = new String(script.getInputStream().readAllBytes(), UTF_8);
        assertEquals(0, script.waitFor(), output);
        return output.lines().toList();
    }

    @Test
    void launcherSilencesUnsafeWarningsUnlessTheUserSetsAMode() throws Exception {
        assertTrue(javaArguments("").contains(ALLOW_UNSAFE));
        assertFalse(javaArguments("--sun-misc-unsafe-memory-access=debug").contains(ALLOW_UNSAFE));
    }
}
