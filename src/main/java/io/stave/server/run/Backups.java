package io.stave.server.run;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.stave.engine.io.DurableFiles;
import io.stave.server.backup.BackupException;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Checkpoint;
import io.stave.server.backup.Node;
import io.stave.server.backup.Progress;
import io.stave.server.backup.Repository;
import io.stave.server.backup.Schedule;
import io.stave.server.backup.Upload;
import io.stave.server.cluster.ReplicatedStore;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.MemberState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** The backups of a running server: those on a schedule, and checkpoints for {@code stave backup create}. */
final class Backups implements Node, AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** Names the target, so that one on a disk that is not mounted is missed after a start. */
    private static final String TARGET = "backup-target";

    /** Four bytes tell the servers apart that share a target. */
    private static final int ID_LENGTH = 4;

    private final Path data;
    private final KeyValueService service;
    private final String server;
    private final @Nullable CheckpointSocket socket;
    private volatile @Nullable Schedule schedule;

    /** Takes checkpoints for whoever may write in the server's directory. */
    Backups(Path data, KeyValueService service) {
        this.data = data;
        this.service = service;
        try {
            this.server = id(data);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        this.socket = CheckpointSocket.listen(data, this);
    }

    /** What all nodes of a cluster have in common is its certificate; a server on its own has a file for this. */
    private static String id(Path data) throws IOException {
        Path authority = NodeDirectory.of(data).resolve("authority.pem");
        if (Files.exists(authority)) {
            try {
                byte[] digest = MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(authority));
                return HexFormat.of().formatHex(digest, 0, ID_LENGTH);
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("this Java has no SHA-256", e);
            }
        }
        Path file = data.resolve("backup-id");
        String id = Files.exists(file) ? Files.readString(file).strip() : "";
        if (!id.matches("[0-9a-f]{8}")) {
            id = String.format("%08x", new SecureRandom().nextInt());
            DurableFiles.write(file, id + "\n");
        }
        return id;
    }

    @Override
    public boolean knows(String target) {
        try {
            return Files.readString(data.resolve(TARGET)).strip().equals(target);
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public void remember(String target) {
        try {
            DurableFiles.write(data.resolve(TARGET), target + "\n");
        } catch (IOException e) {
            LOG.log(Level.DEBUG, "the next start will not miss backups that are gone", e);
        }
    }

    /** Begins to make backups, and to tell their age. */
    void start(Schedule.Plan plan, MeterRegistry registry) {
        Schedule started = Schedule.start(plan, this);
        schedule = started;
        Gauge.builder("stave.backup.age", started, Schedule::age)
                .baseUnit("seconds")
                .description("Age of the newest complete backup")
                .register(registry);
        FunctionCounter.builder("stave.backup.failures", started, Schedule::failures)
                .description("Attempts to make a backup that have failed")
                .register(registry);
    }

    /** {@return what is wrong with the backups that were asked for; none if nothing is} */
    List<String> problems() {
        Schedule now = schedule;
        String problem = now == null ? "" : now.problem();
        return problem.isEmpty() ? List.of() : List.of(problem);
    }

    @Override
    public Checkpoint take() {
        try {
            var report = service.checkpoint().join();
            return new Checkpoint(data, report.directory(), report.version(), server, node());
        } catch (CompletionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            throw new BackupException(
                    Reason.NO_CHECKPOINT, "the server cannot take a checkpoint: " + cause.getMessage(), cause);
        }
    }

    private @Nullable ReplicatedStore spread() {
        return service instanceof ReplicatedStore cluster && cluster.isDivided() ? cluster : null;
    }

    @Override
    public boolean isSpread() {
        return spread() != null;
    }

    @Override
    public Upload.Result back(Repository repository, Duration keep, Progress progress) {
        ReplicatedStore cluster = spread();
        return cluster == null
                ? Node.super.back(repository, keep, progress)
                : cluster.backUp(repository, server, keep, progress);
    }

    @Override
    public String server() {
        return server;
    }

    @Override
    public String node() {
        List<MemberState> members = service.members();
        return members.isEmpty() ? Checkpoint.machine() : members.get(0).node();
    }

    @Override
    public boolean leads() {
        List<MemberState> members = service.members();
        return members.isEmpty() || members.get(0).leads();
    }

    @Override
    public void close() {
        Schedule last = schedule;
        if (last != null) {
            last.close();
        }
        if (socket != null) {
            socket.close();
        }
    }
}
