package io.stave.server.cluster.route;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.KeyValueService.Consistency;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Serves the requests of peers' {@link ShardClient}s from this node's replicas. */
public final class ShardService {

    /** The first byte of a reply, which is followed by a result or an error. */
    static final byte OK = 1;

    private static final byte ERROR = 2;

    private static final Consistency[] LEVELS = Consistency.values();

    private final LocalShard home;
    private final IntFunction<@Nullable LocalShard> others;
    private final @Nullable Messenger messenger;

    /**
     * Creates the service.
     *
     * @param others returns the local replica of a group, or null
     * @param messenger receives pub/sub messages; null to ignore them
     */
    public ShardService(LocalShard home, IntFunction<@Nullable LocalShard> others, @Nullable Messenger messenger) {
        this.home = home;
        this.others = others;
        this.messenger = messenger;
    }

    /** Handles a request. An empty reply means that this node cannot serve it and has done nothing. */
    public CompletableFuture<ByteString> reply(ByteString request) {
        if (request.size() < ShardClient.HEADER_BYTES || request.byteAt(0) != ShardClient.HEADER_TAG) {
            return home.service().reply(request); // A write to the home group has no header.
        }
        ByteBuffer header = request.asReadOnlyByteBuffer();
        byte what = header.get(1 + Integer.BYTES);
        ByteString wanted = request.substring(ShardClient.HEADER_BYTES);
        if (what == ShardClient.MESSAGES && messenger != null) {
            return CompletableFuture.completedFuture(messenger.receive(wanted));
        }
        if (what == ShardClient.SURVEY && messenger != null) {
            return CompletableFuture.completedFuture(messenger.respondToSurvey(wanted));
        }
        LocalShard shard = others.apply(header.getInt(1));
        if (shard == null || !shard.isMember() || shard.context().damage().isRebuilding()) {
            return CompletableFuture.completedFuture(ByteString.EMPTY);
        }
        return switch (what) {
            case ShardClient.WRITE -> shard.service().reply(wanted);
            case ShardClient.CALL -> ProcedureClient.handle(shard, wanted);
            case ShardClient.READ -> serve(shard, wanted);
            case ShardClient.QUERY -> handleQuery(shard, wanted);
            case ShardClient.CONFIRM -> confirm(shard);
            default -> CompletableFuture.completedFuture(ByteString.EMPTY);
        };
    }

    private static CompletableFuture<ByteString> confirm(LocalShard shard) {
        return shard.freshness()
                .awaitAllReplicas()
                .handle((done, failure) ->
                        ByteString.copyFrom(failure == null ? new byte[] {1} : encodeError(failure)));
    }

    /** Serves a peer's {@link RemoteShard#execute}. */
    private static CompletableFuture<ByteString> serve(ShardHandle shard, ByteString request) {
        return reply(
                request,
                wanted -> shard.execute(TransactionCodec.read(wanted), LEVELS[request.byteAt(0)], deadline(shard))
                        .thenApply(outcome -> OutcomeCodec.encode(Attempt.done(outcome))));
    }

    /** Serves a peer's {@link RemoteShard#ask}. */
    private static CompletableFuture<ByteString> handleQuery(ShardHandle shard, ByteString request) {
        return reply(request, wanted -> {
            try {
                return serve(shard, ShardQuery.decode(wanted), LEVELS[request.byteAt(0)]);
            } catch (IOException e) {
                return CompletableFuture.failedFuture(e);
            }
        });
    }

    private static <T> CompletableFuture<byte[]> serve(
            ShardHandle shard, ShardQuery<T> query, Consistency consistency) {
        return shard.ask(query, consistency, deadline(shard)).thenApply(query::encode);
    }

    private static Deadline deadline(ShardHandle shard) {
        return Deadline.in(RemoteShard.RESPONSE_TIMEOUT_MILLIS, shard.machine());
    }

    private static CompletableFuture<ByteString> reply(
            ByteString request, Function<byte[], CompletableFuture<byte[]>> response) {
        CompletableFuture<byte[]> found;
        try {
            found = response.apply(request.substring(1).toByteArray());
        } catch (RuntimeException e) {
            found = CompletableFuture.failedFuture(e);
        }
        return found.handle(
                (bytes, failure) -> failure == null ? reply(OK, bytes) : reply(ERROR, encodeError(failure)));
    }

    static byte[] encodeError(Throwable failure) {
        return OutcomeCodec.encode(Attempt.failed(RemoteShard.toServiceException(failure)));
    }

    static ByteString okReply(byte[] response) {
        return reply(OK, response);
    }

    static ByteString errorReply(byte[] refusal) {
        return reply(ERROR, refusal);
    }

    private static ByteString reply(byte kind, byte[] bytes) {
        return ByteString.copyFrom(new byte[] {kind}).concat(UnsafeByteOperations.unsafeWrap(bytes));
    }
}
