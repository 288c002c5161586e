package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Attempt;
import io.stave.server.service.KeyValueService.Consistency;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Answers what the {@link ShardClient} of another node asks about the groups of which this one has replicas. */
public final class ShardService implements RpcProcessor<BytesValue> {

    /** What a reply begins with: an answer, or why there is none. */
    static final byte ANSWERED = 1;

    private static final byte REFUSED = 2;

    private static final Consistency[] LEVELS = Consistency.values();

    private final LocalShard home;
    private final IntFunction<@Nullable LocalShard> others;
    private final @Nullable Messenger messenger;

    /**
     * Creates it.
     *
     * @param home the group of all nodes
     * @param others the replica of a group by its number, if there is one here
     * @param messenger takes messages; null if nobody does
     */
    public ShardService(LocalShard home, IntFunction<@Nullable LocalShard> others, @Nullable Messenger messenger) {
        this.home = home;
        this.others = others;
        this.messenger = messenger;
    }

    @Override
    public void handleRequest(RpcContext context, BytesValue request) {
        CompletableFuture<ByteString> reply;
        try {
            reply = reply(request.getValue());
        } catch (RuntimeException e) {
            reply = CompletableFuture.failedFuture(e);
        }
        var unused = reply.exceptionally(failure -> ByteString.EMPTY)
                .thenAccept(bytes -> context.sendResponse(BytesValue.of(bytes)));
    }

    @Override
    public String interest() {
        return BytesValue.class.getName();
    }

    /** Answers a request; with nothing if this node cannot, and has done nothing. */
    public CompletableFuture<ByteString> reply(ByteString request) {
        if (request.size() < ShardClient.HEADER_BYTES || request.byteAt(0) != ShardClient.FORM) {
            return home.service().reply(request); // A write to the group of all nodes has no header.
        }
        ByteBuffer header = request.asReadOnlyByteBuffer();
        byte what = header.get(1 + Integer.BYTES);
        ByteString wanted = request.substring(ShardClient.HEADER_BYTES);
        if (what == ShardClient.MESSAGES && messenger != null) {
            return CompletableFuture.completedFuture(messenger.receive(wanted));
        }
        if (what == ShardClient.SURVEY && messenger != null) {
            return CompletableFuture.completedFuture(messenger.answerSurvey(wanted));
        }
        LocalShard shard = others.apply(header.getInt(1));
        if (shard == null || !shard.isMember()) {
            return CompletableFuture.completedFuture(ByteString.EMPTY);
        }
        return switch (what) {
            case ShardClient.WRITE -> shard.service().reply(wanted);
            case ShardClient.CALL -> Calls.answer(shard, wanted);
            case ShardClient.READ -> answer(shard, wanted);
            case ShardClient.QUESTION -> answerQuestion(shard, wanted);
            case ShardClient.CONFIRM -> confirm(shard);
            default -> CompletableFuture.completedFuture(ByteString.EMPTY);
        };
    }

    private static CompletableFuture<ByteString> confirm(LocalShard shard) {
        return shard.freshness()
                .everywhere()
                .handle((done, failure) ->
                        ByteString.copyFrom(failure == null ? new byte[] {1} : encodeError(failure)));
    }

    /** Answers {@link RemoteShard#execute} of another node. */
    private static CompletableFuture<ByteString> answer(Shard shard, ByteString request) {
        return reply(
                request, wanted -> shard.execute(TransactionForm.read(wanted), LEVELS[request.byteAt(0)], soon(shard))
                        .thenApply(outcome -> OutcomeCodec.encode(Attempt.done(outcome))));
    }

    /** Answers {@link RemoteShard#ask} of another node. */
    private static CompletableFuture<ByteString> answerQuestion(Shard shard, ByteString request) {
        return reply(request, wanted -> {
            try {
                return answer(shard, Question.decode(wanted), LEVELS[request.byteAt(0)]);
            } catch (IOException e) {
                return CompletableFuture.failedFuture(e);
            }
        });
    }

    private static <T> CompletableFuture<byte[]> answer(Shard shard, Question<T> question, Consistency consistency) {
        return shard.ask(question, consistency, soon(shard)).thenApply(question::encode);
    }

    private static Deadline soon(Shard shard) {
        return Deadline.in(RemoteShard.ANSWER_MILLIS, shard.machine());
    }

    private static CompletableFuture<ByteString> reply(
            ByteString request, Function<byte[], CompletableFuture<byte[]>> answer) {
        CompletableFuture<byte[]> found;
        try {
            found = answer.apply(request.substring(1).toByteArray());
        } catch (RuntimeException e) {
            found = CompletableFuture.failedFuture(e);
        }
        return found.handle(
                (bytes, failure) -> failure == null ? reply(ANSWERED, bytes) : reply(REFUSED, encodeError(failure)));
    }

    static byte[] encodeError(Throwable failure) {
        return OutcomeCodec.encode(Attempt.failed(RemoteShard.refusal(failure)));
    }

    static ByteString answered(byte[] answer) {
        return reply(ANSWERED, answer);
    }

    static ByteString refused(byte[] refusal) {
        return reply(REFUSED, refusal);
    }

    private static ByteString reply(byte kind, byte[] bytes) {
        return ByteString.copyFrom(new byte[] {kind}).concat(UnsafeByteOperations.unsafeWrap(bytes));
    }
}
