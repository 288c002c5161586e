package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.wire.LateResponseException;
import io.stave.server.cluster.wire.NotExecutedException;
import io.stave.server.cluster.wire.PeerLink;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends reads and writes for one Raft group to the peers that have its replicas. A request starts with
 * {@link #HEADER_TAG}, the group number (4 bytes) and the request type (1), except that a {@link #WRITE} to
 * {@link GroupContext#HOME} has no header.
 */
public final class ShardClient {

    /** No encoded transaction starts with this byte. */
    public static final byte HEADER_TAG = 2;

    /** Appends a transaction. With an empty payload, replies once the node has all acknowledged writes. */
    static final byte WRITE = 1;

    /** The consistency level (1 byte), followed by a read-only transaction. */
    static final byte READ = 2;

    /** The consistency level (1 byte), followed by a {@link ShardQuery}. */
    public static final byte QUERY = 3;

    /** Replies once all replicas have all acknowledged writes. */
    static final byte CONFIRM = 4;

    /** Runs procedures, encoded by {@link ProcedureClient}. */
    static final byte CALL = 5;

    /** Pub/sub messages, encoded by {@link Messenger}. The group is ignored. */
    static final byte MESSAGES = 6;

    /** A query for {@link Messenger#survey}. The group is ignored. Release 0.3.0 sends an empty reply. */
    static final byte SURVEY = 7;

    static final int HEADER_BYTES = 1 + Integer.BYTES + 1;

    private static final int UP_TO_DATE_TIMEOUT_MILLIS = 2_000;

    /** Sends requests to peers, like {@link PeerNetwork#call}. */
    public interface Transport {
        void call(Endpoint to, Message request, long millis, PeerLink.Callback callback);
    }

    private final Transport network;
    private final BooleanSupplier isSending;
    private final int group;

    /** For a transport that does not report the progress of transfers. */
    public ShardClient(Transport network, int group) {
        this(network, () -> false, group);
    }

    /** Creates a client on a node's network. */
    static ShardClient over(PeerNetwork network, int group) {
        return new ShardClient(network::call, network::isSending, group);
    }

    private ShardClient(Transport network, BooleanSupplier isSending, int group) {
        this.isSending = isSending;
        this.network = network;
        this.group = group;
    }

    /** See {@link PeerNetwork#isSending}. */
    boolean isSending() {
        return isSending.getAsBoolean();
    }

    int group() {
        return group;
    }

    /**
     * Sends a request. The reply is empty if nothing was executed, because the peer was unable to or was not reached.
     */
    CompletableFuture<ByteString> send(Endpoint node, byte what, ByteString request, long millis) {
        return send(node, what, request, millis, true);
    }

    /** Sends a request. Unless {@code mayBeLate}, a delayed reply fails with a {@link LateResponseException}. */
    CompletableFuture<ByteString> send(Endpoint node, byte what, ByteString request, long millis, boolean mayBeLate) {
        ByteString whole = request;
        if (group != GroupContext.HOME || what != WRITE) {
            ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES)
                    .put(HEADER_TAG)
                    .putInt(group)
                    .put(what)
                    .flip();
            whole = ByteString.copyFrom(header).concat(request);
        }
        CompletableFuture<ByteString> reply = new CompletableFuture<>();
        PeerLink.Callback callback = (peerResponse, failure) -> {
            if (peerResponse instanceof BytesValue bytes) {
                reply.complete(bytes.getValue());
            } else if (failure instanceof NotExecutedException) {
                reply.complete(ByteString.EMPTY);
            } else {
                reply.completeExceptionally(failure == null ? new IOException("no reply") : failure);
            }
        };
        network.call(
                node, BytesValue.of(whole), millis, mayBeLate ? LateResponseException.tolerate(callback) : callback);
        return reply;
    }

    /** Asks a peer whether it has all acknowledged writes; false unless it confirms. */
    public CompletableFuture<Boolean> isUpToDate(PeerId node) {
        return send(node.getEndpoint(), WRITE, ByteString.EMPTY, UP_TO_DATE_TIMEOUT_MILLIS)
                .handle((reply, failure) -> failure == null && !reply.isEmpty());
    }

    /** {@return the delayed reply, if that caused the failure; otherwise null} */
    static @Nullable ByteString lateReply(Throwable failure) {
        return ServiceException.cause(failure) instanceof LateResponseException late
                        && late.response() instanceof BytesValue bytes
                ? bytes.getValue()
                : null;
    }
}
