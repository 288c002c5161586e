package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.Durability;
import io.stave.cli.backup.BackupCreateCommand;
import io.stave.cli.backup.BackupListCommand;
import io.stave.cli.backup.BackupRestoreCommand;
import io.stave.cli.backup.BackupVerifyCommand;
import io.stave.cli.backup.TargetCommand;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.repair.Repair;
import io.stave.server.backup.BackupScheduler;
import io.stave.server.backup.BitRot;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.cluster.TestNodes;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.StartException;
import io.stave.server.lifecycle.TestServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests backups of a running server, from the command line and on a schedule. */
@Tag("long")
class BackupCommandTest {

    private static final HttpClient HTTP = HttpClient.newHttpClient();

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final Terminal terminal =
            new Terminal(new PrintStream(out, true), new PrintStream(err, true), Style.PLAIN, Style.PLAIN, false);

    @TempDir
    private Path directory;

    private String run(TargetCommand command, Object... words) throws IOException {
        out.reset();
        err.reset();
        String[] arguments = new String[words.length];
        for (int i = 0; i < words.length; i++) {
            arguments[i] = words[i].toString();
        }
        new CommandLine(command).parseArgs(arguments);
        assertEquals(ExitCode.OK, command.call());
        return out.toString(StandardCharsets.UTF_8);
    }

    private static Server start(Path data) {
        return TestServer.in(data).durability(Durability.SYNC).start();
    }

    private static HttpResponse<String> send(Server server, HttpRequest.Builder request, String path) {
        URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + path);
        try {
            return HTTP.send(request.uri(uri).build(), BodyHandlers.ofString());
        } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    private static void put(Server server, String value) {
        assertEquals(
                200,
                send(server, HttpRequest.newBuilder().PUT(BodyPublishers.ofString(value)), "/kv/hello")
                        .statusCode());
    }

    private static String get(Server server, String path) {
        return send(server, HttpRequest.newBuilder(), path).body();
    }

    /** Splits the data of a single-node cluster into two shards. */
    private static void splitIntoTwoShards(Path data) throws Exception {
        try (ClusterClient client = new ClusterClient(data)) {
            TestNodes.retryUntilAccepted(() -> client.split(2));
            while (client.shards().size() < 2) {
                Thread.sleep(50);
            }
        }
    }

    private static void await(Server server, String path, Predicate<String> wanted) throws InterruptedException {
        while (!wanted.test(get(server, path))) {
            Thread.sleep(50);
        }
    }

    /** The OS limits a Unix socket path to about 100 bytes. */
    @Test
    void backupWorksForADataDirectoryWithAVeryLongPath() throws IOException {
        Path data = directory.resolve("d".repeat(200)).resolve("e".repeat(200));
        try (Server server = start(data)) {
            put(server, "world");
            assertTrue(run(new BackupCreateCommand(terminal), directory.resolve("target"), "--data", data)
                    .contains("Created backup "));
        }
    }

    @Test
    void backupRetentionPeriodIsDisplayedWithoutRounding() {
        String output = List.of("20s", "90m", "1d", "36h", "7d").stream()
                .map(time -> BackupListCommand.kept(OptionValues.time("--keep", time)))
                .toList()
                .toString();
        assertEquals("[20 s, 90 min, 24 h, 36 h, 7 days]", output);
    }

    @Test
    void backupsRoundTripBetweenStandaloneServersAndClusters() throws Exception {
        Path target = directory.resolve("target");
        Path data = directory.resolve("data");
        try (Server server = start(data)) {
            put(server, "one");
            run(new BackupCreateCommand(terminal), target, "--data", data);
            put(server, "two");
            run(new BackupCreateCommand(terminal), target, "--data", data);
        }
        String[] lines = run(new BackupListCommand(terminal), target).split("\n");
        assertEquals(3, lines.length);
        Path first = directory.resolve("first");
        run(new BackupRestoreCommand(terminal), target, lines[1].split(" ")[0], "--data", first);
        try (Server server = start(first)) {
            assertEquals("one", get(server, "/kv/hello"));
        }
        Path second = directory.resolve("second");
        run(new BackupRestoreCommand(terminal), target, "--data", second);
        ClusterBootstrap.create(second, "127.0.0.1:" + NetworkTest.freePort());
        try (Server node = start(second)) {
            await(node, "/readyz", "ready\n"::equals);
            assertEquals("two", get(node, "/kv/hello"));
            put(node, "three");
            run(new BackupCreateCommand(terminal), target, "--data", second);
            splitIntoTwoShards(second);
            put(node, "four");
            run(new BackupCreateCommand(terminal), target, "--data", second);
        }
        String[] all = run(new BackupListCommand(terminal), target).split("\n");
        assertTrue(all[4].contains("2 shards"), all[4]);
        Path spread = directory.resolve("spread");
        run(new BackupRestoreCommand(terminal), target, all[4].split(" ")[0], "--data", spread);
        try (Server server = start(spread)) {
            assertEquals("four", get(server, "/kv/hello"));
        }
        String last = run(new BackupVerifyCommand(terminal), target).split("\n")[2];
        assertTrue(last.endsWith("good"), last);
        Path third = directory.resolve("third");
        run(new BackupRestoreCommand(terminal), target, last.split(" ")[0], "--data", third);
        try (Server server = start(third)) {
            assertEquals("three", get(server, "/kv/hello"));
        }
    }

    private String create(Path data, Path target) throws IOException {
        return run(new BackupCreateCommand(terminal), target, "--data", data, "--keep", "1h");
    }

    private void assertRestores(Path target, String value) throws IOException {
        run(new BackupVerifyCommand(terminal), target);
        run(new BackupRestoreCommand(terminal), target, "--data", directory.resolve("restored"));
        try (Server server = start(directory.resolve("restored"))) {
            assertEquals(value, get(server, "/kv/hello"));
        }
    }

    @Test
    void backupOfADamagedServerWarnsAndUsesTheIntactCopy() throws IOException {
        Path target = directory.resolve("target");
        Path data = directory.resolve("data");
        try (Server server = start(data)) {
            put(server, "precious");
            create(data, target);
            Path damaged = BitRot.flip(data.resolve("store"), "precious");
            BitRot.touch(damaged);
            create(data, target);
            assertTrue(err.toString().contains(damaged.getFileName() + " is damaged"), err.toString());
            assertTrue(get(server, "/metrics").matches("(?s).*\nstave_damaged_segments\\S* 1.*"));
        }
        assertRestores(target, "precious");
    }

    @Test
    void damageInAnOverwrittenValueBlocksNoBackup() throws IOException {
        Path data = directory.resolve("data");
        try (Server server = start(data)) {
            put(server, "obsolete");
            create(data, directory.resolve("first")); // later checkpoints keep this segment without reading it
            put(server, "current");
            BitRot.flip(data.resolve("store"), "obsolete");
            create(data, directory.resolve("second"));
        }
        assertRestores(directory.resolve("second"), "current");
    }

    @Test
    void backupBeforeALossyRepairIsKeptAndNamed() throws IOException {
        Path target = directory.resolve("target");
        Path data = directory.resolve("data");
        String before;
        try (Server server = start(data)) {
            put(server, "precious");
            before = create(data, target).split("[ :]")[2];
        }
        BitRot.flip(data.resolve("store"), "precious");
        Repair.run(data.resolve("store"), plan -> {});
        try (Server server = start(data)) {
            put(server, "later");
            create(data, target);
            assertTrue(err.toString().contains(before), err.toString());
            try (Stream<Path> files = Files.walk(target)) {
                for (Path file : files.toList()) {
                    Files.setLastModifiedTime(file, FileTime.fromMillis(0));
                }
            }
            create(data, target);
            assertFalse(err.toString().contains(before), err.toString());
        }
        String oldest = run(new BackupListCommand(terminal), target).split("\n")[1];
        assertTrue(oldest.startsWith(before) && oldest.contains("precedes a repair"), oldest);
    }

    /** The existing checkpoint belongs to the store that was moved aside. */
    @Test
    void restoredServerCanBeBackedUpAgain() throws IOException {
        Path target = directory.resolve("target");
        Path data = directory.resolve("data");
        try (Server server = start(data)) {
            put(server, "one");
            run(new BackupCreateCommand(terminal), target, "--data", data);
        }
        Files.move(data.resolve("store"), directory.resolve("lost"));
        run(new BackupRestoreCommand(terminal), target, "--data", data);
        try (Server server = start(data)) {
            put(server, "two");
            run(new BackupCreateCommand(terminal), target, "--data", data);
        }
        Path last = directory.resolve("last");
        run(new BackupRestoreCommand(terminal), target, "--data", last);
        try (Server server = start(last)) {
            assertEquals("two", get(server, "/kv/hello"));
        }
    }

    /** An unmounted directory is empty and looks like a new target. */
    @Test
    void backupTargetUnmountedAfterARestartIsReported() throws Exception {
        Path target = directory.resolve("target");
        Path data = directory.resolve("data");
        BackupScheduler.Plan plan =
                new BackupScheduler.Plan(target.toString(), Duration.ofHours(1), Duration.ofDays(7));
        try (Server server = start(data)) {
            server.startBackups(plan);
            await(server, "/metrics", metrics -> metrics.matches("(?s).*\nstave_backup_age_seconds [0-9].*"));
        }
        Files.move(target, directory.resolve("disk"));
        Files.createDirectory(target);
        try (Server server = start(data)) {
            server.startBackups(plan);
            await(server, "/api/v1/status", status -> status.contains("Is its disk mounted?"));
            run(new BackupCreateCommand(terminal), target, "--data", data);
        }
    }

    @Test
    void failingBackupsAreReportedWithoutAffectingReadiness() throws Exception {
        Path target = directory.resolve("target");
        Files.writeString(target, "in the way");
        BackupScheduler.Plan plan =
                new BackupScheduler.Plan(target.toString(), Duration.ofHours(1), Duration.ofDays(7));
        try (Server server = start(directory.resolve("data"))) {
            server.startBackups(plan);
            await(server, "/metrics", metrics -> metrics.contains("stave_backup_failures_total 1.0"));
            String status = get(server, "/api/v1/status");
            assertTrue(status.contains("backups are failing, and there is no backup yet"), status);
            assertEquals("ready\n", get(server, "/readyz"));
        }
        Files.delete(target);
        try (Server server = start(directory.resolve("data"))) {
            server.startBackups(plan);
            await(server, "/metrics", metrics -> metrics.matches("(?s).*\nstave_backup_age_seconds [0-9].*"));
            assertTrue(get(server, "/api/v1/status").contains("\"problems\":[]"));
        }
    }

    @Test
    void serverRefusesToStartAfterAnInterruptedRestore() throws IOException {
        Path data = directory.resolve("data");
        Files.createDirectories(data.resolve("restoring/store"));
        assertThrows(StartException.class, () -> start(data).close());
        ClusterCommand.Create create = new ClusterCommand.Create(terminal);
        create.data = data;
        assertThrows(CommandException.class, create::call);
    }

    @Test
    void backupRequiresARunningServer() {
        BackupException error = assertThrows(
                BackupException.class,
                () -> run(new BackupCreateCommand(terminal), directory.resolve("target"), "--data", directory));
        assertEquals(ExitCode.FAILED, ExitCode.of(error));
        assertTrue(error.getMessage().contains("--data"), error.getMessage());
    }
}
