package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.Main;
import java.io.BufferedReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class SystemdTest {

    /** A fake {@code systemd-notify} prints its arguments. */
    @Test
    void systemdIsNotifiedOfReadiness(@TempDir Path directory) throws Exception {
        Path program = Files.writeString(directory.resolve("systemd-notify"), "#!/bin/sh\necho \"said $@\"\n");
        assertTrue(program.toFile().setExecutable(true));
        ProcessBuilder builder = serve(directory.resolve("data"));
        builder.environment().put("PATH", directory.toString());
        builder.environment().put("NOTIFY_SOCKET", "its socket");
        Process server = builder.start();
        try (BufferedReader printed = server.inputReader()) {
            String line;
            do {
                line = printed.readLine();
                assertNotNull(line, "the server exited without reporting readiness");
            } while (!line.equals("said --ready"));
        } finally {
            server.destroy();
            assertEquals(0, server.waitFor());
        }
    }

    /** Termination during startup is not a failure either. This server waits for an unreachable cluster. */
    @Test
    void sigtermDuringStartupExitsWithCodeZero(@TempDir Path directory) throws Exception {
        int closedPort;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            closedPort = free.getLocalPort();
        }
        Path data = directory.resolve("data");
        Process server = serve(data, "--join=127.0.0.1:" + closedPort + "/" + "s".repeat(48))
                .start();
        while (!Files.exists(data.resolve("tokens.unknown"))) {
            assertTrue(
                    server.isAlive(),
                    () -> String.join("\n", server.inputReader().lines().toList()));
            Thread.onSpinWait();
        }
        server.destroy();
        assertEquals(0, server.waitFor());
    }

    private static ProcessBuilder serve(Path data, String... more) {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName(),
                "serve",
                "--data=" + data,
                "--http-port=0",
                "--redis-port=0"));
        command.addAll(List.of(more));
        return new ProcessBuilder(command).redirectErrorStream(true);
    }
}
