package io.stave.server.lifecycle;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.server.backup.BackupSource;
import io.stave.server.backup.Checkpoint;
import io.stave.server.backup.Repositories;
import io.stave.server.jvm.DaemonThreads;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * A Unix socket in the server's directory through which the CLI requests a checkpoint or, from a sharded cluster, a
 * backup. Access is controlled by file permissions, so it needs no port, certificate or token. Each connection carries
 * one request.
 */
public final class CheckpointSocket implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String NAME = "backup.socket";

    // The request types.
    private static final String CHECKPOINT = "checkpoint";
    private static final String IS_SPREAD = "is-spread";
    private static final String RECHECK = "recheck";
    private static final String BACKUP = "backup";

    private static final long ACCEPT_RETRY_NANOS = 10_000_000;

    /** macOS has the lowest limit: 104 bytes including the terminating zero. */
    private static final int MAX_PATH_BYTES = 100;

    /** Terminates the progress reports of a backup. */
    private static final long DONE = -1;

    private final Path path;
    private final ServerSocketChannel channel;
    private final BackupSource node;

    private CheckpointSocket(Path path, ServerSocketChannel channel, BackupSource node) {
        this.path = path;
        this.channel = channel;
        this.node = node;
    }

    /** Listens in a server's directory. Logs the reason and returns null if no socket can be created there. */
    static @Nullable CheckpointSocket listen(Path data, BackupSource node) {
        Path path = data.resolve(NAME);
        try {
            boolean unused = Files.deleteIfExists(path); // left by a killed server
            ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
            try {
                var unusedToo = at(path, channel::bind);
                Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-------"));
            } catch (IOException | RuntimeException e) {
                channel.close();
                throw e;
            }
            CheckpointSocket socket = new CheckpointSocket(path, channel, node);
            DaemonThreads.create("stave-checkpoint", socket::serve).start();
            return socket;
        } catch (IOException | RuntimeException e) {
            LOG.log(
                    Level.INFO,
                    "'stave backup create' is unavailable because " + path + " cannot be a socket: " + e.getMessage());
            return null;
        }
    }

    /** An operation on a socket address. */
    private interface Use<T> {
        T with(UnixDomainSocketAddress address) throws IOException;
    }

    /** Runs an operation on a socket path. Paths over the system's limit are reached through a short symbolic link. */
    private static <T> T at(Path path, Use<T> use) throws IOException {
        if (path.toString().getBytes(StandardCharsets.UTF_8).length <= MAX_PATH_BYTES) {
            return use.with(UnixDomainSocketAddress.of(path));
        }
        Path directory = Files.createTempDirectory("stave");
        Path link = directory.resolve("data");
        try {
            Path data = Objects.requireNonNull(path.toAbsolutePath().getParent(), "it is in the server's directory");
            Path unused = Files.createSymbolicLink(link, data);
            return use.with(UnixDomainSocketAddress.of(link.resolve(NAME)));
        } finally {
            boolean unusedToo = Files.deleteIfExists(link);
            Files.delete(directory);
        }
    }

    private void serve() {
        while (channel.isOpen()) {
            try {
                SocketChannel client = channel.accept();
                // A backup may take hours and must not block other requests.
                DaemonThreads.create("stave-checkpoint-answer", () -> handle(client))
                        .start();
            } catch (IOException e) {
                // The client disconnected, the server is stopping, or there are too many open files.
                LockSupport.parkNanos(ACCEPT_RETRY_NANOS);
            }
        }
    }

    private void handle(SocketChannel client) {
        try (DataInputStream in = new DataInputStream(Channels.newInputStream(client));
                DataOutputStream out = new DataOutputStream(Channels.newOutputStream(client))) {
            switch (in.readUTF()) {
                case CHECKPOINT -> checkpoint(out);
                case IS_SPREAD -> out.writeBoolean(node.isSharded());
                case BACKUP -> createBackup(in.readUTF(), Duration.ofSeconds(in.readLong()), out);
                case RECHECK -> {
                    node.recheck(in.readUTF());
                    out.writeUTF("");
                }
                default -> out.writeUTF("the server runs a different release than this command");
            }
        } catch (IOException e) {
            // The client disconnected.
        }
    }

    private void createBackup(String target, Duration keep, DataOutputStream out) throws IOException {
        try (Repository repository = Repositories.open(target, false)) {
            NewBackup result = node.createBackup(repository, keep, (done, total) -> sendProgress(out, done, total));
            out.writeLong(DONE);
            out.writeUTF("");
            out.writeUTF(result.id());
            out.writeInt(result.files());
            out.writeLong(result.bytes());
        } catch (RuntimeException | OutOfMemoryError e) {
            out.writeLong(DONE);
            out.writeUTF(String.valueOf(e.getMessage()));
        }
    }

    /** Reports progress. Throws, aborting the backup, if the client has disconnected. */
    private static void sendProgress(DataOutputStream out, long done, long total) {
        try {
            out.writeLong(done);
            out.writeLong(total);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void checkpoint(DataOutputStream out) throws IOException {
        try {
            Checkpoint checkpoint = node.take();
            out.writeUTF("");
            // Send a relative path, since the client may see the directory under another name.
            out.writeUTF(checkpoint.data().relativize(checkpoint.directory()).toString());
            out.writeLong(checkpoint.version());
            out.writeUTF(checkpoint.server());
            out.writeUTF(checkpoint.node());
        } catch (RuntimeException | OutOfMemoryError e) {
            out.writeUTF(String.valueOf(e.getMessage()));
        }
    }

    private interface Request<T> {
        T send(DataOutputStream out, DataInputStream in) throws IOException;
    }

    /** Requests a checkpoint from the server running in a directory. */
    public static Checkpoint call(Path data) {
        return call(data, (out, in) -> {
            out.writeUTF(CHECKPOINT);
            requireSuccess(in);
            return new Checkpoint(data, data.resolve(in.readUTF()), in.readLong(), in.readUTF(), in.readUTF());
        });
    }

    /** Reports a damaged file to the server, and waits for its {@linkplain Checkpoint.Source#recheck recheck}. */
    public static void recheck(Path data, String file) {
        try {
            String unused = call(data, (out, in) -> {
                out.writeUTF(RECHECK);
                out.writeUTF(file);
                return in.readUTF();
            });
        } catch (BackupException e) {
            // The server has stopped, or its release lacks this request. The backup does not depend on it.
        }
    }

    /** Asks whether the server must {@linkplain #createBackup create} the backup itself. */
    public static boolean isSharded(Path data) {
        return call(data, (out, in) -> {
            out.writeUTF(IS_SPREAD);
            return in.readBoolean();
        });
    }

    /** Requests a backup from the server. */
    public static NewBackup createBackup(Path data, Repository repository, Duration keep, ProgressCallback progress) {
        return call(data, (out, in) -> {
            out.writeUTF(BACKUP);
            out.writeUTF(repository.address());
            out.writeLong(keep.toSeconds());
            for (long done = in.readLong(); done != DONE; done = in.readLong()) {
                progress.at(done, in.readLong());
            }
            requireSuccess(in);
            String id = in.readUTF();
            return new NewBackup(id, repository.read(id), in.readInt(), in.readLong());
        });
    }

    private static void requireSuccess(DataInputStream in) throws IOException {
        String failure = in.readUTF();
        if (!failure.isEmpty()) {
            throw new BackupException(Reason.NO_CHECKPOINT, failure);
        }
    }

    private static <T> T call(Path data, Request<T> request) {
        try (SocketChannel channel = at(data.resolve(NAME), SocketChannel::open);
                DataOutputStream out = new DataOutputStream(Channels.newOutputStream(channel));
                DataInputStream in = new DataInputStream(Channels.newInputStream(channel))) {
            return request.send(out, in);
        } catch (IOException e) {
            throw new BackupException(
                    Reason.NO_CHECKPOINT,
                    "no server responds in " + data + " (" + e.getMessage()
                            + "): specify a running server's directory with --data",
                    e);
        }
    }

    @Override
    public void close() {
        try {
            channel.close();
            boolean unused = Files.deleteIfExists(path);
        } catch (IOException e) {
            // The next start deletes it.
        }
    }
}
