package io.stave.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.util.internal.MacAddressUtil;
import io.stave.cli.CommandResult;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledForJreRange;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine.Command;

class MainTest {

    @Test
    void helpWithoutTheServerListsItsCommandsFirst() {
        List<String> expected = new ArrayList<>();
        Main.commands()
                .forEach((name, type) -> expected.add(
                        name + " " + type.getAnnotation(Command.class).header()[0]));
        List<String> listed = CommandResult.of("--help")
                .out()
                .lines()
                .dropWhile(line -> !line.equals("Commands:"))
                .skip(1)
                .map(line -> line.strip().replaceFirst(" +", " "))
                .takeWhile(line -> !line.startsWith("get "))
                .toList();
        assertEquals(expected, listed);
    }

    /** Netty logs a warning both for a missing network card and for a machine id that it cannot parse. */
    @Test
    void nettyMachineIdIsPresetSoNoNetworkInterfaceIsNeeded() {
        Properties system = new Properties();
        Main.prepareLog(system);
        assertEquals(6, MacAddressUtil.parseMAC(system.getProperty("io.netty.machineId")).length);
    }

    @Tag("long")
    @Test
    @EnabledForJreRange(minVersion = 24)
    void creatingAClusterPrintsNoSunMiscUnsafeWarning(@TempDir Path directory) throws Exception {
        String warning = "sun.misc.Unsafe";
        assertTrue(createCluster(directory.resolve("a"), 0, "--sun-misc-unsafe-memory-access=warn")
                .contains(warning));
        String output = createCluster(directory.resolve("b"), 0);
        assertFalse(output.contains(warning), output);
    }

    @Tag("long")
    @Test
    @EnabledForJreRange(minVersion = 24)
    void creatingAClusterWithoutSunMiscUnsafeSaysWhatToDo(@TempDir Path directory) throws Exception {
        String output = createCluster(directory, 1, "--sun-misc-unsafe-memory-access=deny");
        assertTrue(output.contains("--sun-misc-unsafe-memory-access=allow"), output);
        assertFalse(output.contains("\tat "), output);
    }

    private static String createCluster(Path data, int exitCode, String... jvmOptions) throws Exception {
        int port;
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = socket.getLocalPort();
        }
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of(jvmOptions));
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path")));
        command.addAll(List.of(Main.class.getName(), "cluster", "create", "--data", data.toString()));
        command.addAll(List.of("--cluster-address", "127.0.0.1:" + port));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertEquals(exitCode, process.waitFor(), output);
        return output;
    }
}
