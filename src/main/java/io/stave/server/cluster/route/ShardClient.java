package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.Message;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.wire.LateException;
import io.stave.server.cluster.wire.Link;
import io.stave.server.cluster.wire.Network;
import io.stave.server.cluster.wire.UndoneException;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Asks other nodes about one group. What is about a shard begins with {@link #FORM}, the number of the group (4) and
 * what is wanted (1); a {@link #WRITE} that is about {@link GroupContext#HOME} has no such header.
 */
public final class ShardClient {

    /** No transaction begins with it. */
    public static final byte FORM = 2;

    /** To append a transaction to the log, or if empty, to say when the node has all that was acknowledged. */
    static final byte WRITE = 1;

    /** A transaction that only reads, behind the consistency that is wanted (1). */
    static final byte READ = 2;

    /** A question, likewise. */
    public static final byte QUESTION = 3;

    /** To say when all replicas have what was acknowledged. */
    static final byte CONFIRM = 4;

    /** To run procedures, as {@link Calls} has them. */
    static final byte CALL = 5;

    /** Messages to who listens on the other node, as {@link Messenger} has them; about no group. */
    static final byte MESSAGES = 6;

    /** A query for {@link Messenger#survey}, about no group. Release 0.3.0 sends an empty reply. */
    static final byte SURVEY = 7;

    static final int HEADER_BYTES = 1 + Integer.BYTES + 1;

    /** For so long one answer to the question is waited for whether a node is up to date. */
    private static final int QUESTION_MILLIS = 2_000;

    /** Brings requests to other nodes, as {@link Network#call}. */
    public interface Caller {
        void call(Endpoint to, Message request, long millis, Link.Callback callback);
    }

    private final Caller network;
    private final BooleanSupplier isSending;
    private final int group;

    /** For a transport that does not report the progress of transfers. */
    public ShardClient(Caller network, int group) {
        this(network, () -> false, group);
    }

    /** For a node. */
    static ShardClient over(Network network, int group) {
        return new ShardClient(network::call, network::isSending, group);
    }

    private ShardClient(Caller network, BooleanSupplier isSending, int group) {
        this.isSending = isSending;
        this.network = network;
        this.group = group;
    }

    /** As {@link Network#isSending}. */
    boolean isSending() {
        return isSending.getAsBoolean();
    }

    int group() {
        return group;
    }

    /** Asks a node; completes with an empty answer if nothing was done, for it cannot do that, or was not reached. */
    CompletableFuture<ByteString> ask(Endpoint node, byte what, ByteString request, long millis) {
        return ask(node, what, request, millis, true);
    }

    /** Likewise; fails with a {@link LateException} if the answer came late, and that is not allowed. */
    CompletableFuture<ByteString> ask(Endpoint node, byte what, ByteString request, long millis, boolean mayBeLate) {
        ByteString whole = request;
        if (group != GroupContext.HOME || what != WRITE) {
            ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES)
                    .put(FORM)
                    .putInt(group)
                    .put(what)
                    .flip();
            whole = ByteString.copyFrom(header).concat(request);
        }
        CompletableFuture<ByteString> reply = new CompletableFuture<>();
        Link.Callback callback = (answer, failure) -> {
            if (answer instanceof BytesValue bytes) {
                reply.complete(bytes.getValue());
            } else if (failure instanceof UndoneException) {
                reply.complete(ByteString.EMPTY);
            } else {
                reply.completeExceptionally(failure == null ? new IOException("no answer") : failure);
            }
        };
        network.call(node, BytesValue.of(whole), millis, mayBeLate ? LateException.allowed(callback) : callback);
        return reply;
    }

    /** Asks a node whether it has all that was acknowledged; completes with false if it does not say so. */
    public CompletableFuture<Boolean> isUpToDate(PeerId node) {
        return ask(node.getEndpoint(), WRITE, ByteString.EMPTY, QUESTION_MILLIS)
                .handle((reply, failure) -> failure == null && !reply.isEmpty());
    }

    /** {@return the answer that came late, if that is why asking has failed} */
    static @Nullable ByteString late(Throwable failure) {
        return ServiceException.cause(failure) instanceof LateException late
                        && late.answer() instanceof BytesValue bytes
                ? bytes.getValue()
                : null;
    }
}
