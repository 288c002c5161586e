package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RaftClientService;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.InvalidProtocolBufferException;
import io.stave.server.cluster.wire.FileTransfer;
import io.stave.server.cluster.wire.FileTransfer.RemoteFile;
import io.stave.server.cluster.wire.FileTransfer.SourceException;
import io.stave.server.cluster.wire.PeerNetwork;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * Downloads a snapshot from the leader. If the transfer fails, or JRaft cancels it as it does after every election, the
 * next one resumes from what has arrived.
 */
final class SnapshotTransfer extends SnapshotCopier {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int RESPONSE_TIMEOUT_MILLIS = 10_000;

    private final ReplicaSnapshots snapshots;
    private final RaftClientService nodes;
    private final Endpoint from;

    /** The sender's reader id for this snapshot. */
    private final long number;

    private final Thread thread = PeerNetwork.threads("stave-transfer").newThread(this::run);
    private final CompletableFuture<LocalSnapshotPbMeta> table = new CompletableFuture<>();
    private volatile @Nullable SnapshotReader reader;

    // Guarded by this.
    private boolean cancelled;
    private @Nullable FileTransfer files;

    /**
     * Creates a transfer.
     *
     * @param uri {@code remote://address:port/number}
     */
    SnapshotTransfer(ReplicaSnapshots snapshots, RaftClientService nodes, String uri) {
        int slash = uri.lastIndexOf('/');
        this.snapshots = snapshots;
        this.nodes = nodes;
        this.from = PeerId.parsePeer(uri.substring(Snapshot.REMOTE_SNAPSHOT_URI_SCHEME.length(), slash))
                .getEndpoint();
        this.number = Long.parseLong(uri.substring(slash + 1));
    }

    @Override
    public void start() {
        thread.start();
    }

    @Override
    public void join() throws InterruptedException {
        thread.join();
    }

    @Override
    public synchronized void cancel() {
        cancelled = true;
        if (isOk()) {
            setError(RaftError.ECANCELED, "the transfer was cancelled");
        }
        boolean unused = table.cancel(false);
        if (files != null) {
            files.cancel();
        }
    }

    @Override
    public void close() {
        cancel();
    }

    @Override
    public @Nullable SnapshotReader getReader() {
        return reader;
    }

    private synchronized void fail(RaftError error, Exception cause) {
        snapshots.ended(String.valueOf(cause.getMessage()));
        if (isOk()) {
            setError(error, "%s", cause.getMessage());
        }
    }

    private void run() {
        try {
            reader = receive();
        } catch (SourceException | CompletionException | CancellationException e) {
            fail(RaftError.EAGAIN, e);
        } catch (IOException e) {
            LOG.log(Level.ERROR, "cannot store the snapshot from " + from + ": " + e);
            snapshots.deletePartial(Long.MAX_VALUE); // The download may be what fills the disk.
            fail(RaftError.EIO, e);
        }
    }

    private @Nullable SnapshotReader receive() throws IOException, SourceException {
        if (!nodes.connect(from)) {
            throw new SourceException("there is no connection to " + from);
        }
        requestFile(
                GetFileRequest.newBuilder()
                        .setFilename(Snapshot.JRAFT_SNAPSHOT_META_FILE)
                        .setOffset(0)
                        .setCount(Integer.MAX_VALUE),
                new FileListCallback());
        LocalSnapshotPbMeta wanted = table.join();
        long index = wanted.getMeta().getLastIncludedIndex();
        if (snapshots.getLastSnapshotIndex() < index) {
            FileTransfer transfer = begin(snapshots.partialDirectory(index));
            List<RemoteFile> all =
                    wanted.getFilesList().stream().map(RemoteFile::of).toList();
            transfer.keepOnly(all);
            snapshots.reuse(all, transfer);
            snapshots.logTransferStart("receiving a snapshot from " + from + " up to log index " + index + ", of which "
                    + (transfer.downloadedBytes(all) >> 20) + " MiB are already here");
            transfer.download(all);
            snapshots.add(wanted, transfer);
        }
        return snapshots.open();
    }

    private synchronized FileTransfer begin(Path directory) {
        FileTransfer transfer = new FileTransfer(directory, this::requestFile, snapshots.throttle());
        if (cancelled) {
            transfer.cancel();
        }
        files = transfer;
        return transfer;
    }

    private void requestFile(GetFileRequest.Builder request, RpcResponseClosure<GetFileResponse> callback) {
        var unused = nodes.getFile(from, request.setReaderId(number).build(), RESPONSE_TIMEOUT_MILLIS, callback);
    }

    /** Receives the snapshot's file list. */
    private final class FileListCallback extends RpcResponseClosureAdapter<GetFileResponse> {
        @Override
        public void run(Status status) {
            try {
                if (status.isOk()) {
                    table.complete(LocalSnapshotPbMeta.parseFrom(getResponse().getData()));
                } else {
                    table.completeExceptionally(new SourceException(status.getErrorMsg()));
                }
            } catch (InvalidProtocolBufferException e) {
                table.completeExceptionally(e);
            }
        }
    }
}
