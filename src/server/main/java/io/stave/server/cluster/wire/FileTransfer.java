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
 * A resumable download of a peer's files into a directory. Files are stored under their {@link FileDigest} rather than
 * their names, so a transfer can resume after any interruption, even from a different peer.
 *
 * <p>Each file is written sequentially, so its length shows the progress, and is renamed once it is complete and
 * synced. A power failure may lose unsynced data and a disk may corrupt the rest, so all files are verified at the end
 * and bad ones are downloaded again.
 */
public final class FileTransfer {

    /** A peer that responds like JRaft's {@code FileService}. */
    @FunctionalInterface
    public interface Source {
        void request(GetFileRequest.Builder request, RpcResponseClosure<GetFileResponse> response);
    }

    /**
     * A file on the peer.
     *
     * @param digest empty if the peer's release sends none, in which case the download cannot be resumed
     */
    public record RemoteFile(String name, Optional<FileDigest> digest) {

        public static RemoteFile of(LocalSnapshotPbMeta.File file) {
            return new RemoteFile(
                    file.getName(), FileDigest.parse(file.getMeta().getChecksum()));
        }

        private String localName() {
            return digest.map(FileDigest::content).orElse(name.replace('/', '_'));
        }
    }

    /** Thrown when the peer does not respond, or sends bad data. */
    public static final class SourceException extends Exception {
        private static final long serialVersionUID = 1;

        public SourceException(String message) {
            super(message);
        }
    }

    /** The suffix of an incomplete file. */
    private static final String PART = ".part";

    /** Syncing more at once would delay other fsyncs. */
    private static final long SYNC_INTERVAL_BYTES = 16 << 20;

    /** The delay while either node is throttling the transfer. */
    private static final int RETRY_DELAY_MILLIS = 100;

    private static final Executor RETRY_EXECUTOR =
            CompletableFuture.delayedExecutor(RETRY_DELAY_MILLIS, TimeUnit.MILLISECONDS, Runnable::run);

    private final Path directory;
    private final Source source;
    private final SnapshotThrottle throttle;
    private final TransferWindow window = new TransferWindow(
            (int) (PeerNetwork.MAX_QUEUE_BYTES / 4 / TransferThrottle.CHUNK_BYTES), System.nanoTime());

    private volatile boolean cancelled;

    /**
     * Creates a transfer for a single call of {@link #download}.
     *
     * @param directory must contain only downloaded files
     * @param throttle throttles the download
     */
    public FileTransfer(Path directory, Source source, SnapshotThrottle throttle) {
        this.directory = directory;
        this.source = source;
        this.throttle = throttle;
    }

    /** Stops the transfer soon. Downloaded data is kept. */
    public synchronized void cancel() {
        cancelled = true;
        notifyAll();
    }

    private void checkCancelled() {
        if (cancelled) {
            throw new CancellationException("the transfer was cancelled");
        }
    }

    /** The path of a completely downloaded file. */
    public Path path(RemoteFile file) {
        return directory.resolve(file.localName());
    }

    private Path part(RemoteFile file) {
        return directory.resolve(file.localName() + PART);
    }

    /** How many bytes of these files have been downloaded. */
    public long downloadedBytes(Collection<RemoteFile> files) throws IOException {
        long bytes = 0;
        for (RemoteFile file : files) {
            Path there = Files.exists(path(file)) ? path(file) : part(file);
            bytes += Files.exists(there) ? Files.size(there) : 0;
        }
        return bytes;
    }

    /** Deletes everything that cannot be reused for these files. */
    public void keepOnly(Collection<RemoteFile> files) throws IOException {
        Set<Path> useful = new HashSet<>();
        for (RemoteFile file : files) {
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
     * Downloads files, and returns once all are complete and synced.
     *
     * @param wanted may include files with the same content
     * @throws SourceException if the peer fails to deliver them
     * @throws IOException if they cannot be written locally
     * @throws CancellationException after {@link #cancel}
     */
    public void download(Collection<RemoteFile> wanted) throws IOException, SourceException {
        Collection<RemoteFile> files = wanted.stream()
                .collect(Collectors.toMap(this::path, file -> file, (one, same) -> one))
                .values();
        try {
            Set<RemoteFile> verified = new HashSet<>();
            Set<RemoteFile> damaged = new HashSet<>();
            while (verified.size() < files.size()) {
                fetch(files.stream().filter(file -> !Files.exists(path(file))).iterator());
                for (RemoteFile file : files) {
                    checkCancelled();
                    if (verified.contains(file) || matchesDigest(file)) {
                        verified.add(file);
                    } else if (damaged.add(file)) {
                        Files.delete(path(file));
                    } else {
                        throw new SourceException(file.name() + " does not match the peer's digest");
                    }
                }
            }
            DurableFiles.sync(directory); // an earlier transfer may have ended between a rename and its fsync
        } finally {
            cancel();
        }
    }

    private boolean matchesDigest(RemoteFile file) throws IOException {
        return file.digest().isEmpty()
                || file.digest()
                        .get()
                        .content()
                        .equals(FileDigest.of(path(file)).content());
    }

    private void fetch(Iterator<RemoteFile> files) throws IOException, SourceException {
        Deque<ChunkRequest> underWay = new ArrayDeque<>();
        PartialFile last = null;
        try {
            while (true) {
                while (underWay.size() < window.size()) {
                    if (last != null && last.hasMore()) {
                        underWay.add(last.requestNext());
                    } else if (files.hasNext()) {
                        last = new PartialFile(files.next());
                    } else {
                        break;
                    }
                }
                ChunkRequest first = underWay.peek();
                if (first == null) {
                    return;
                }
                first.file.append(first.await());
                underWay.removeFirst();
            }
        } finally {
            for (ChunkRequest piece : underWay) {
                piece.file.channel.close();
            }
            if (last != null) {
                last.channel.close();
            }
        }
    }

    /** A file that is being downloaded. */
    private final class PartialFile {

        private final RemoteFile file;
        private final FileChannel channel;

        /** The end of its content, excluding trailing zeros. */
        private long end;

        private long arrived;
        private long requested;

        PartialFile(RemoteFile file) throws IOException {
            this.file = file;
            this.end = file.digest().map(FileDigest::filled).orElse(Long.MAX_VALUE);
            this.channel = FileChannel.open(part(file), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            this.arrived = channel.size();
            this.requested = arrived;
            var unused = channel.position(arrived);
            finishIfComplete();
        }

        boolean hasMore() {
            return requested < end;
        }

        ChunkRequest requestNext() {
            ChunkRequest piece =
                    new ChunkRequest(this, requested, Math.min(TransferThrottle.CHUNK_BYTES, end - requested));
            requested += piece.count;
            piece.send();
            return piece;
        }

        void append(GetFileResponse response) throws IOException, SourceException {
            if (arrived >= end) {
                return; // Requested before the end was known.
            }
            long before = arrived;
            ByteBuffer data = response.getData().asReadOnlyByteBuffer();
            // JRaft sends up to 1,024 bytes even if fewer were requested.
            data.limit((int) Math.min(data.limit(), end - arrived));
            while (data.hasRemaining()) {
                arrived += channel.write(data);
            }
            if (response.getEof() && end == Long.MAX_VALUE) {
                end = arrived;
            }
            if (arrived != Math.min(end, before + TransferThrottle.CHUNK_BYTES)) {
                throw new SourceException(file.name() + " is shorter than the peer announced");
            }
            if (arrived / SYNC_INTERVAL_BYTES > before / SYNC_INTERVAL_BYTES) {
                DurableFiles.sync(part(file));
            }
            finishIfComplete();
        }

        private void finishIfComplete() throws IOException {
            if (arrived >= end) {
                long length = file.digest().map(FileDigest::length).orElse(end);
                if (length > arrived) {
                    int unusedCount = channel.write(ByteBuffer.allocate(1), length - 1); // restores the trailing zeros
                }
                channel.close();
                DurableFiles.rename(part(file), path(file));
            }
        }
    }

    /** A request for one chunk of a file. */
    private final class ChunkRequest extends RpcResponseClosureAdapter<GetFileResponse> {

        private final PartialFile file;
        private final long offset;
        private final long count;

        private volatile long sentAt;
        private volatile boolean throttled;

        // Guarded by the transfer.
        private @Nullable Status status;
        private long respondedAt;

        ChunkRequest(PartialFile file, long offset, long count) {
            this.file = file;
            this.offset = offset;
            this.count = count;
        }

        void send() {
            if (cancelled) {
                return;
            }
            if (throttle.throttledByThroughput(count) == 0) {
                RETRY_EXECUTOR.execute(this::send);
                return;
            }
            sentAt = System.nanoTime();
            source.request(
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
                throttled = true;
                RETRY_EXECUTOR.execute(this::send);
                return;
            }
            synchronized (FileTransfer.this) {
                status = result;
                respondedAt = System.nanoTime();
                FileTransfer.this.notifyAll();
            }
        }

        GetFileResponse await() throws SourceException {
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
            if (!throttled && count == TransferThrottle.CHUNK_BYTES) {
                window.onResponse(sentAt, respondedAt);
            }
            return getResponse();
        }
    }
}
