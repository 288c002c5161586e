package io.stave.server.lifecycle;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.engine.io.DurableFiles;
import io.stave.server.backup.BackupScheduler;
import io.stave.server.backup.BackupSource;
import io.stave.server.backup.Checkpoint;
import io.stave.server.cluster.ClusterService;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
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

/** The backups of a running server: scheduled ones, and checkpoints for {@code stave backup create}. */
final class ServerBackups implements BackupSource, AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The file that records the target, so that an unmounted disk is noticed after a restart. */
    private static final String TARGET = "backup-target";

    /** Four bytes are enough to distinguish the servers that share a target. */
    private static final int ID_LENGTH = 4;

    private final Path data;
    private final KeyValueService service;
    private final String server;
    private final @Nullable CheckpointSocket socket;
    private volatile @Nullable BackupScheduler schedule;

    /** Starts serving checkpoints to users with write access to the server's directory. */
    ServerBackups(Path data, KeyValueService service) {
        this.data = data;
        this.service = service;
        try {
            this.server = id(data);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        this.socket = CheckpointSocket.listen(data, this);
    }

    /** The server id: derived from a cluster's CA certificate, or stored in a file for a standalone server. */
    private static String id(Path data) throws IOException {
        Path authority = NodeDirectory.of(data).resolve("authority.pem");
        if (Files.exists(authority)) {
            try {
                byte[] digest = MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(authority));
                return HexFormat.of().formatHex(digest, 0, ID_LENGTH);
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("this JVM does not provide SHA-256", e);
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
            LOG.log(Level.DEBUG, "cannot record the backup target; the next start will not notice if it is missing", e);
        }
    }

    /** Starts scheduled backups and registers their metrics. */
    void start(BackupScheduler.Plan plan, MeterRegistry registry) {
        BackupScheduler started = BackupScheduler.start(plan, this);
        schedule = started;
        Gauge.builder("stave.backup.age", started, BackupScheduler::age)
                .baseUnit("seconds")
                .description("Age of the newest complete backup")
                .register(registry);
        FunctionCounter.builder("stave.backup.failures", started, BackupScheduler::failures)
                .description("Failed backup attempts")
                .register(registry);
    }

    /** {@return the problems with scheduled backups, if any} */
    List<String> problems() {
        BackupScheduler now = schedule;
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

    @Override
    public void recheck(String file) {
        try {
            service.recheck(file);
        } catch (ServiceException e) {
            LOG.log(Level.WARNING, "cannot verify " + file + ", in which a backup has found damage: " + e.getMessage());
        }
    }

    private @Nullable ClusterService shardedCluster() {
        return service instanceof ClusterService cluster && cluster.isSharded() ? cluster : null;
    }

    @Override
    public boolean isSharded() {
        return shardedCluster() != null;
    }

    @Override
    public NewBackup createBackup(Repository repository, Duration keep, ProgressCallback progress) {
        ClusterService cluster = shardedCluster();
        return cluster == null
                ? BackupSource.super.createBackup(repository, keep, progress)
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
        BackupScheduler last = schedule;
        if (last != null) {
            last.close();
        }
        if (socket != null) {
            socket.close();
        }
    }
}
