package io.stave.server.run;

import io.stave.server.backup.BackupException;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Checkpoint;
import io.stave.server.backup.Node;
import io.stave.server.backup.Progress;
import io.stave.server.backup.Repository;
import io.stave.server.backup.Upload;
import io.stave.server.runtime.DaemonThreads;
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
 * Has a running server take a checkpoint, or make a backup if its data is spread over a cluster, for whoever may write
 * in its directory: a socket there, which needs no port, no certificate and no token. Each connection is one request.
 */
public final class CheckpointSocket implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String NAME = "backup.socket";

    // The requests.
    private static final String CHECKPOINT = "checkpoint";
    private static final String IS_SPREAD = "is-spread";
    private static final String BACKUP = "backup";

    private static final long PAUSE_NANOS = 10_000_000;

    /** In bytes; macOS takes the fewest, 104 with a zero at the end. */
    private static final int LONGEST_PATH = 100;

    /** Ends the numbers that say how far a backup has come. */
    private static final long DONE = -1;

    private final Path path;
    private final ServerSocketChannel channel;
    private final Node node;

    private CheckpointSocket(Path path, ServerSocketChannel channel, Node node) {
        this.path = path;
        this.channel = channel;
        this.node = node;
    }

    /** Listens in a server's directory; null if there can be no socket there, which the log says. */
    static @Nullable CheckpointSocket listen(Path data, Node node) {
        Path path = data.resolve(NAME);
        try {
            boolean unused = Files.deleteIfExists(path); // of a server that was killed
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
                    "'stave backup create' does not work here, for " + path + " cannot be a socket: " + e.getMessage());
            return null;
        }
    }

    /** What is done with the address of a socket. */
    private interface Use<T> {
        T with(UnixDomainSocketAddress address) throws IOException;
    }

    /** Uses a socket by its path. Systems take some hundred bytes for that; a longer one is reached by a short link. */
    private static <T> T at(Path path, Use<T> use) throws IOException {
        if (path.toString().getBytes(StandardCharsets.UTF_8).length <= LONGEST_PATH) {
            return use.with(UnixDomainSocketAddress.of(path));
        }
        Path directory = Files.createTempDirectory("stave");
        Path link = directory.resolve("data");
        try {
            Path data = Objects.requireNonNull(path.toAbsolutePath().getParent(), "it lies in the server's directory");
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
                // A backup may take hours, and others need not wait for it.
                DaemonThreads.create("stave-checkpoint-answer", () -> answer(client))
                        .start();
            } catch (IOException e) {
                // The client has gone, or the server is about to, or there are too many files open.
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    private void answer(SocketChannel client) {
        try (DataInputStream in = new DataInputStream(Channels.newInputStream(client));
                DataOutputStream out = new DataOutputStream(Channels.newOutputStream(client))) {
            switch (in.readUTF()) {
                case CHECKPOINT -> checkpoint(out);
                case IS_SPREAD -> out.writeBoolean(node.isSpread());
                case BACKUP -> back(in.readUTF(), Duration.ofSeconds(in.readLong()), out);
                default -> out.writeUTF("the server is of another release than this command");
            }
        } catch (IOException e) {
            // The client has gone.
        }
    }

    private void back(String target, Duration keep, DataOutputStream out) throws IOException {
        try (Repository repository = Repository.open(target, false)) {
            Upload.Result result = node.back(repository, keep, (done, total) -> tell(out, done, total));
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

    /** Ends the backup if the client has gone. */
    private static void tell(DataOutputStream out, long done, long total) {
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
            // The client may know the directory under another name.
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

    /** Has the server that runs in a directory take a checkpoint. */
    public static Checkpoint ask(Path data) {
        return ask(data, (out, in) -> {
            out.writeUTF(CHECKPOINT);
            requireSuccess(in);
            return new Checkpoint(data, data.resolve(in.readUTF()), in.readLong(), in.readUTF(), in.readUTF());
        });
    }

    /** Asks it whether it can only {@linkplain #back make} the backup itself. */
    public static boolean isSpread(Path data) {
        return ask(data, (out, in) -> {
            out.writeUTF(IS_SPREAD);
            return in.readBoolean();
        });
    }

    /** Has it make a backup. */
    public static Upload.Result back(Path data, Repository repository, Duration keep, Progress progress) {
        return ask(data, (out, in) -> {
            out.writeUTF(BACKUP);
            out.writeUTF(repository.address());
            out.writeLong(keep.toSeconds());
            for (long done = in.readLong(); done != DONE; done = in.readLong()) {
                progress.at(done, in.readLong());
            }
            requireSuccess(in);
            String id = in.readUTF();
            return new Upload.Result(id, repository.read(id), in.readInt(), in.readLong());
        });
    }

    private static void requireSuccess(DataInputStream in) throws IOException {
        String failure = in.readUTF();
        if (!failure.isEmpty()) {
            throw new BackupException(Reason.NO_CHECKPOINT, failure);
        }
    }

    private static <T> T ask(Path data, Request<T> request) {
        try (SocketChannel channel = at(data.resolve(NAME), SocketChannel::open);
                DataOutputStream out = new DataOutputStream(Channels.newOutputStream(channel));
                DataInputStream in = new DataInputStream(Channels.newInputStream(channel))) {
            return request.send(out, in);
        } catch (IOException e) {
            throw new BackupException(
                    Reason.NO_CHECKPOINT,
                    "no server answers in " + data + " (" + e.getMessage()
                            + "): name the directory of a running one with --data",
                    e);
        }
    }

    @Override
    public void close() {
        try {
            channel.close();
            boolean unused = Files.deleteIfExists(path);
        } catch (IOException e) {
            // The next server deletes it.
        }
    }
}
