package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import io.stave.server.Main;
import io.stave.server.backup.BackupRestorer;
import io.stave.server.backup.S3Server;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Kills {@code stave backup} during a backup and during a restore, and checks that no partial result is ever usable.
 */
@Tag("long")
class BackupCrashIT {

    private static final HttpClient HTTP = HttpClient.newHttpClient();

    private static Server start(Path data) {
        return TestServer.in(data).durability(Durability.SYNC).start();
    }

    private static Jvm stave(Object... words) throws Exception {
        List<String> options = new ArrayList<>();
        S3Server.PROPERTIES.forEach((name, value) -> options.add("-D" + name + "=" + value));
        List<String> arguments = new ArrayList<>(List.of("backup"));
        for (Object word : words) {
            arguments.add(word.toString());
        }
        return Jvm.start(Main.class, options, arguments);
    }

    private static void run(Object... words) throws Exception {
        try (Jvm jvm = stave(words)) {
            assertEquals(0, jvm.join(), jvm.output());
        }
    }

    /** Kills the command while the target stalls its first matching request. */
    private static void kill(S3Server target, String request, Object... words) throws Exception {
        CountDownLatch reached = new CountDownLatch(1);
        CountDownLatch killed = new CountDownLatch(1);
        target.fault = asked -> {
            if (asked.startsWith(request)) {
                reached.countDown();
                try {
                    killed.await();
                } catch (InterruptedException e) {
                    return 500;
                }
                return 500;
            }
            return 0;
        };
        try (Jvm jvm = stave(words)) {
            reached.await();
            assertEquals(Jvm.KILLED, jvm.kill(), jvm.output());
        }
        killed.countDown();
        target.fault = asked -> 0;
    }

    @Test
    void killedBackupOrRestoreLeavesNoUsablePartialResult() throws Exception {
        Scratch scratch = Scratch.create("backup");
        byte[] value = new byte[3 << 20];
        new Random(1).nextBytes(value);
        Path data = scratch.resolve("data");
        Path restored = scratch.resolve("restored");
        try (S3Server target = new S3Server(scratch.resolve("bucket"), 0)) {
            try (Server server = start(data)) {
                URI key = URI.create("http://127.0.0.1:" + server.httpPort() + "/kv/key");
                HttpRequest put = HttpRequest.newBuilder(key)
                        .PUT(BodyPublishers.ofByteArray(value))
                        .build();
                assertEquals(200, HTTP.send(put, BodyHandlers.discarding()).statusCode());
                kill(target, "PUT prefix/files/", "create", target.address(), "--data", data);
                kill(target, "PUT prefix/backups/", "create", target.address(), "--data", data);
                try (Jvm list = stave("list", target.address())) {
                    assertEquals(0, list.join(), list.output());
                    assertFalse(list.output().contains("-"), list.output());
                }
                run("create", target.address(), "--data", data);
            }
            run("verify", target.address());
            kill(target, "GET prefix/files/", "restore", target.address(), "--data", restored);
            assertTrue(BackupRestorer.isIncomplete(restored));
            run("restore", target.address(), "--data", restored);
        }
        assertFalse(Files.exists(restored.resolve("restoring")));
        try (Server server = start(restored)) {
            URI key = URI.create("http://127.0.0.1:" + server.httpPort() + "/kv/key");
            assertArrayEquals(
                    value,
                    HTTP.send(HttpRequest.newBuilder(key).build(), BodyHandlers.ofByteArray())
                            .body());
        }
        scratch.delete();
    }
}
