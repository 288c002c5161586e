package io.stave.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.migrate.RedisImportCommand;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the jar and flags that the {@code stave} script selects, using a fake {@code java} that prints its arguments.
 */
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

    /** Makes the directory look like a checkout whose jars, and their class archives, are up to date. */
    private void checkOut() throws Exception {
        for (String source : List.of("main", "server/main", "server/package")) {
            Files.createDirectories(home.resolve("src").resolve(source));
        }
        for (String pom : List.of("pom.xml", "src/pom.xml", "src/server/pom.xml")) {
            Files.createFile(home.resolve(pom));
        }
        long time = System.currentTimeMillis();
        for (String built : List.of("cli.jar", "server.jar", "cli.jsa", "server.jsa", "server.serve.jsa")) {
            Path file = Files.write(home.resolve("stave-0-" + built), new byte[0]);
            Files.setLastModifiedTime(file, FileTime.fromMillis(time += 10_000));
        }
    }

    private boolean runsServer(String command) throws Exception {
        List<String> arguments = javaArguments("", command);
        boolean server = arguments.contains(Main.class.getName());
        assertTrue(arguments.stream().anyMatch(word -> word.endsWith(server ? "-server.jar" : "-cli.jar")), command);
        return server;
    }

    private List<String> javaArguments(String userOptions, String command) throws Exception {
        List<String> words =
                new ArrayList<>(List.of("bash", home.resolve("stave").toString()));
        words.addAll(List.of(command.split(" ")));
        ProcessBuilder builder = new ProcessBuilder(words).directory(home.toFile());
        builder.environment().put("JAVA_HOME", home.toString());
        builder.environment().put("JDK_JAVA_OPTIONS", userOptions);
        Process script = builder.redirectErrorStream(true).start();
        String output = new String(script.getInputStream().readAllBytes(), UTF_8);
        assertEquals(0, script.waitFor(), output);
        return output.lines().toList();
    }

    @Test
    void launcherSilencesUnsafeWarningsUnlessTheUserSetsAMode() throws Exception {
        assertTrue(javaArguments("", "cluster status").contains(ALLOW_UNSAFE));
        assertFalse(javaArguments("--sun-misc-unsafe-memory-access=debug", "cluster status")
                .contains(ALLOW_UNSAFE));
    }

    @Test
    void launcherAllowsNativeAccess() throws Exception {
        assertTrue(javaArguments("", "merge store").contains("--enable-native-access=ALL-UNNAMED"));
    }

    /** Runs a script as on a Mac whose {@code java} is Apple's stub, and returns its output. */
    private String runOnMac(String mavenVersion, String script, String argument) throws Exception {
        Path path = Files.createDirectories(home.resolve("path"));
        assertTrue(Files.writeString(path.resolve("java"), "#!/bin/sh\nexit 1\n")
                .toFile()
                .setExecutable(true));
        assertTrue(Files.writeString(path.resolve("mvn"), "#!/bin/sh\necho '" + mavenVersion + "'\n")
                .toFile()
                .setExecutable(true));
        ProcessBuilder builder = new ProcessBuilder("bash", home.resolve(script).toString(), argument);
        builder.environment().remove("JAVA_HOME");
        builder.environment().put("OSTYPE", "darwin24");
        builder.environment().put("PATH", path + ":" + System.getenv("PATH"));
        return new String(
                builder.redirectErrorStream(true).start().getInputStream().readAllBytes(), UTF_8);
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void applesStubIsPassedOverForMavensJdk() throws Exception {
        assertTrue(runOnMac("Java version: 21, vendor: Homebrew, runtime: " + home, "stave", "info")
                .contains(Main.class.getName()));
        assertTrue(runOnMac("", "stave", "info").contains("set JAVA_HOME"));
    }

    @Test
    void benchmarkThatNeedsLinuxSaysSoBeforeItBuilds() throws Exception {
        Files.copy(Path.of("bench"), home.resolve("bench"));
        assertTrue(runOnMac("", "bench", "quick").startsWith("bench: 'quick' needs Linux"));
    }

    @Test
    void packageRunsEveryCommandWithTheServerJar() throws Exception {
        assertTrue(runsServer("get store key"));
    }

    @Test
    void checkoutNeedsTheServerOnlyForItsCommands() throws Exception {
        checkOut();
        for (String name : Main.commands().keySet()) {
            assertTrue(runsServer(name), name);
            assertTrue(runsServer("help " + name), name);
        }
        assertTrue(runsServer("completion"));
        for (String command : List.of("--help", "help", "srve", "tour", "help import", "get store serve")) {
            assertFalse(runsServer(command), command);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-",
                "dump.RDB",
                "a.aof.gz",
                "appendonlydir/",
                "redis://host",
                "rediss:",
                "--to=x a b",
                "--delete",
                "--ca x",
                "store",
                "--create store",
                "store data.csv",
                "store -",
                "--help"
            })
    void importNeedsTheServerOnlyForRedis(String arguments) throws Exception {
        checkOut();
        String command = "import " + arguments;
        assertEquals(RedisImportCommand.matches(command.split(" ")), runsServer(command));
    }

    @Test
    void importOfASingleFileNeedsTheServerWhateverItsName() throws Exception {
        checkOut();
        Files.writeString(home.resolve("saved"), "REDIS0011");
        assertTrue(runsServer("import saved"));
    }
}
