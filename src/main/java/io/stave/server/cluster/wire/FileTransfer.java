package io.stave.server.cluster.wire;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.alipay.sofa.jraft.storage.SnapshotThrottle;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.FileDigest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Brings files of another node to a directory, and goes on where an earlier transfer was ended, whatever ended it and
 * whoever has the files now: they are kept by their {@link FileDigest}, not by their names.
 *
 * <p>Each file grows from its beginning, so that its length says how much has come. It gets its name when it is whole
 * and forced. A power cut may take what was not, and a disk may damage the rest: so all files are read once more at the
 * end, and those that are wrong are brought again.
 */
public final class FileTransfer {

    /** Another node, which answers as the engine's {@code FileService} does. */
    @FunctionalInterface
    public interface Source {
        void ask(GetFileRequest.Builder request, RpcResponseClosure<GetFileResponse> answer);
    }

    /**
     * A file of the other node.
     *
     * @param digest empty if its release does not say it. Then nobody knows whether it is the same file as before, and
     *     it is brought from the beginning
     */
    public record Wanted(String name, Optional<FileDigest> digest) {

        public static Wanted of(LocalSnapshotPbMeta.File file) {
            return new Wanted(file.getName(), FileDigest.parse(file.getMeta().getChecksum()));
        }

        /** By what name it is kept here. */
        private String kept() {
            return digest.map(FileDigest::content).orElse(name.replace('/', '_'));
        }
    }

    /** The other node does not answer, or not as it should. */
    public static final class SourceException extends Exception {
        private static final long serialVersionUID = 1;

        public SourceException(String message) {
            super(message);
        }
    }

    /** Ends the name of a file that is not whole. */
    private static final String PART = ".part";

    /** To force more at once would hold up others who force their files. */
    private static final long FORCED_BYTES = 16 << 20;

    /** How long to wait while one of the nodes has no time for this. */
    private static final int PAUSE_MILLIS = 100;

    private static final Executor LATER =
            CompletableFuture.delayedExecutor(PAUSE_MILLIS, TimeUnit.MILLISECONDS, Runnable::run);

    private final Path directory;
    private final Source source;
    private final SnapshotThrottle pace;
    private final TransferWindow window =
            new TransferWindow((int) (Network.MOST_QUEUED / 4 / TransferPace.PIECE), System.nanoTime());

    private volatile boolean ended;

    /**
     * Creates it, for one call of {@link #bring}.
     *
     * @param directory has nothing but such files
     * @param pace how fast this node takes data
     */
    public FileTransfer(Path directory, Source source, SnapshotThrottle pace) {
        this.directory = directory;
        this.source = source;
        this.pace = pace;
    }

    /** Ends it soon. What has come stays. */
    public synchronized void cancel() {
        ended = true;
        notifyAll();
    }

    private void checkCancelled() {
        if (ended) {
            throw new CancellationException("the transfer was ended");
        }
    }

    /** Where a file lies when it has come. */
    public Path path(Wanted file) {
        return directory.resolve(file.kept());
    }

    private Path part(Wanted file) {
        return directory.resolve(file.kept() + PART);
    }

    /** How many bytes of some files are here. */
    public long arrived(Collection<Wanted> files) throws IOException {
        long bytes = 0;
        for (Wanted file : files) {
            Path there = Files.exists(path(file)) ? path(file) : part(file);
            bytes += Files.exists(there) ? Files.size(there) : 0;
        }
        return bytes;
    }

    /** Deletes what is of no use for some files. */
    public void keepOnly(Collection<Wanted> files) throws IOException {
        Set<Path> useful = new HashSet<>();
        for (Wanted file : files) {
            if (file.digest().isPresent()) {
                useful.add(path(file));
                useful.add(part(file));
            }
        }
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path file : all) {
                if (!useful.contains(file)) {
                    Files.delete(file);
                }
            }
        }
    }

    /**
     * Returns when all files are here, whole and forced.
     *
     * @param wanted several of which may be the same
     * @throws SourceException if the other node does not give them
     * @throws IOException if this node's disk does not take them
     * @throws CancellationException after {@link #cancel}
     */
    public void bring(Collection<Wanted> wanted) throws IOException, SourceException {
        Collection<Wanted> files = wanted.stream()
                .collect(Collectors.toMap(this::path, file -> file, (one, same) -> one))
                .values();
        try {
            Set<Wanted> verified = new HashSet<>();
            Set<Wanted> damaged = new HashSet<>();
            while (verified.size() < files.size()) {
                fetch(files.stream().filter(file -> !Files.exists(path(file))).iterator());
                for (Wanted file : files) {
                    checkCancelled();
                    if (verified.contains(file) || isRight(file)) {
                        verified.add(file);
                    } else if (damaged.add(file)) {
                        Files.delete(path(file));
                    } else {
                        throw new SourceException(file.name() + " is not what the other node says");
                    }
                }
            }
            DurableFiles.sync(directory); // an earlier transfer may have ended between a rename and its fsync
        } finally {
            cancel();
        }
    }

    private boolean isRight(Wanted file) throws IOException {
        return file.digest().isEmpty()
                || file.digest()
                        .get()
                        .content()
                        .equals(FileDigest.of(path(file)).content());
    }

    private void fetch(Iterator<Wanted> files) throws IOException, SourceException {
        Deque<Piece> underWay = new ArrayDeque<>();
        Arriving last = null;
        try {
            while (true) {
                while (underWay.size() < window.size()) {
                    if (last != null && last.hasMore()) {
                        underWay.add(last.ask());
                    } else if (files.hasNext()) {
                        last = new Arriving(files.next());
                    } else {
                        break;
                    }
                }
                Piece first = underWay.peek();
                if (first == null) {
                    return;
                }
                first.file.append(first.answer());
                underWay.removeFirst();
            }
        } finally {
            for (Piece piece : underWay) {
                piece.file.channel.close();
            }
            if (last != null) {
                last.channel.close();
            }
        }
    }

    /** A file that is not whole yet. */
    private final class Arriving {

        private final Wanted file;
        private final FileChannel channel;

        /** Where its content ends. */
        private long end;

        private long arrived;
        private long asked;

        Arriving(Wanted file) throws IOException {
            this.file = file;
            this.end = file.digest().map(FileDigest::filled).orElse(Long.MAX_VALUE);
            this.channel = FileChannel.open(part(file), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            this.arrived = channel.size();
            this.asked = arrived;
            var unused = channel.position(arrived);
            endIfWhole();
        }

        boolean hasMore() {
            return asked < end;
        }

        Piece ask() {
            Piece piece = new Piece(this, asked, Math.min(TransferPace.PIECE, end - asked));
            asked += piece.count;
            piece.ask();
            return piece;
        }

        void append(GetFileResponse answer) throws IOException, SourceException {
            if (arrived >= end) {
                return; // It was asked for when the end was not known yet.
            }
            long before = arrived;
            ByteBuffer data = answer.getData().asReadOnlyByteBuffer();
            // The engine sends up to 1,024 bytes where fewer were asked for.
            data.limit((int) Math.min(data.limit(), end - arrived));
            while (data.hasRemaining()) {
                arrived += channel.write(data);
            }
            if (answer.getEof() && end == Long.MAX_VALUE) {
                end = arrived;
            }
            if (arrived != Math.min(end, before + TransferPace.PIECE)) {
                throw new SourceException(file.name() + " is shorter than the other node says");
            }
            if (arrived / FORCED_BYTES > before / FORCED_BYTES) {
                DurableFiles.sync(part(file));
            }
            endIfWhole();
        }

        private void endIfWhole() throws IOException {
            if (arrived >= end) {
                long length = file.digest().map(FileDigest::length).orElse(end);
                if (length > arrived) {
                    int unusedCount = channel.write(ByteBuffer.allocate(1), length - 1); // and zeros before it
                }
                channel.close();
                DurableFiles.rename(part(file), path(file));
            }
        }
    }

    /** A part of a file that was asked for. */
    private final class Piece extends RpcResponseClosureAdapter<GetFileResponse> {

        private final Arriving file;
        private final long offset;
        private final long count;

        private volatile long asked;
        private volatile boolean refused;

        // Guarded by the transfer.
        private @Nullable Status status;
        private long answered;

        Piece(Arriving file, long offset, long count) {
            this.file = file;
            this.offset = offset;
            this.count = count;
        }

        void ask() {
            if (ended) {
                return;
            }
            if (pace.throttledByThroughput(count) == 0) {
                LATER.execute(this::ask);
                return;
            }
            asked = System.nanoTime();
            source.ask(
                    GetFileRequest.newBuilder()
                            .setFilename(file.file.name())
                            .setOffset(offset)
                            .setCount(count)
                            .setReadPartly(true),
                    this);
        }

        @Override
        public void run(Status result) {
            if (result.getRaftError() == RaftError.EAGAIN) {
                refused = true;
                LATER.execute(this::ask);
                return;
            }
            synchronized (FileTransfer.this) {
                status = result;
                answered = System.nanoTime();
                FileTransfer.this.notifyAll();
            }
        }

        GetFileResponse answer() throws SourceException {
            synchronized (FileTransfer.this) {
                while (status == null) {
                    checkCancelled();
                    try {
                        FileTransfer.this.wait();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                        cancel();
                    }
                }
                if (!status.isOk()) {
                    throw new SourceException(status.getErrorMsg());
                }
            }
            if (!refused && count == TransferPace.PIECE) {
                window.answered(asked, answered);
            }
            return getResponse();
        }
    }
}
