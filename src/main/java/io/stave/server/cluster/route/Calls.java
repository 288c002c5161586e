package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.ByteString;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.service.Attempt;
import io.stave.server.service.Key;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Brings procedures to the node that leads a group. Between nodes a request is the count (4) of the calls, and of each
 * whether it only reads (1), its id (8), whether it is repeated (1), the count of its keys (4), these with their
 * lengths (2), and what is to be done with its length (4); the answer is a count (4) and answers with their lengths
 * (4).
 */
final class Calls {

    /** Longer than the other node waits for a turn, runs a script and waits for its log. */
    private static final int ANSWER_MILLIS = 30_000;

    /** What is said while the lead changes. */
    private static final Set<Reason> PASSING = Set.of(Reason.OUTCOME_UNKNOWN, Reason.UNAVAILABLE, Reason.MOVED);

    private final ShardClient client;
    private final Supplier<@Nullable PeerId> leads;

    /**
     * Creates it.
     *
     * @param leads says who leads, as far as is known
     */
    Calls(ShardClient client, Supplier<@Nullable PeerId> leads) {
        this.client = client;
        this.leads = leads;
    }

    /** Has calls answered by whoever leads. Those that nobody knows of are sent again here if all just read. */
    CompletableFuture<List<byte[]>> call(List<Call> calls, Deadline deadline) {
        byte[] request = encode(calls);
        boolean mayBeRepeated = calls.stream().allMatch(Call::onlyReads);
        return Retry.until(deadline, () -> attempt(request, mayBeRepeated), this::unanswered);
    }

    /**
     * Has a shard answer calls. If nobody knows what became of them, they are sent again under the same id: where they
     * have taken effect, the answers of that time come back.
     *
     * @param shard as this node reaches it at the moment
     */
    static CompletableFuture<List<byte[]>> once(Supplier<Shard> shard, List<Call> calls, Deadline deadline) {
        if (calls.stream().allMatch(Call::onlyReads)) {
            return shard.get().call(calls, deadline);
        }
        long id = ThreadLocalRandom.current().nextLong() | 1;
        return shard.get().call(withId(calls, id, false), deadline).exceptionallyCompose(failure -> {
            ServiceException first = RemoteShard.refusal(failure);
            if (first.reason() != Reason.OUTCOME_UNKNOWN || deadline.isOver()) {
                return CompletableFuture.failedFuture(failure);
            }
            List<Call> again = withId(calls, id, true);
            // Whatever else is said of them now is not true of the first time.
            return Retry.until(deadline, () -> repeat(shard.get(), again, deadline), () -> first)
                    .exceptionallyCompose(other -> CompletableFuture.failedFuture(first));
        });
    }

    /** Resends calls under their id. Errors that are expected during a leader change are retried. */
    private static CompletableFuture<Attempt<List<byte[]>>> repeat(Shard shard, List<Call> calls, Deadline deadline) {
        return shard.call(calls, deadline).handle((answers, failure) -> {
            if (failure == null) {
                return Attempt.done(answers);
            }
            ServiceException error = RemoteShard.refusal(failure);
            return PASSING.contains(error.reason()) ? Attempt.retry() : Attempt.failed(error);
        });
    }

    private static List<Call> withId(List<Call> calls, long id, boolean isRepeated) {
        List<Call> named = new ArrayList<>(calls);
        Call first = calls.get(0);
        named.set(0, new Call(first.keys(), first.request(), first.onlyReads(), id, isRepeated));
        return named;
    }

    ServiceException unanswered() {
        return new ServiceException(
                Reason.UNAVAILABLE,
                "no node that leads " + GroupContext.title(client.group())
                        + " runs scripts now: it has to be up and connected, and of this release; nothing was written");
    }

    private CompletableFuture<Attempt<List<byte[]>>> attempt(byte[] request, boolean mayBeRepeated) {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        // A delayed reply to a write is an error: a lock that it grants may already have expired.
        return client.ask(
                        leader.getEndpoint(),
                        ShardClient.CALL,
                        ByteString.copyFrom(request),
                        ANSWER_MILLIS,
                        mayBeRepeated)
                .handle((reply, failure) -> {
                    if (failure == null) {
                        return RemoteShard.decode(leader.getEndpoint(), reply, Calls::decodeAnswers);
                    }
                    return mayBeRepeated
                            ? Attempt.retry()
                            : Attempt.failed(Proposal.unknown(String.valueOf(
                                    ServiceException.cause(failure).getMessage())));
                });
    }

    /** Answers another node. */
    static CompletableFuture<ByteString> answer(Shard shard, ByteString request) {
        List<Call> calls;
        try {
            calls = decode(request);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
        // This node leads, or says at once that it does not.
        return shard.call(calls, Deadline.in(0, shard.machine()))
                .handle((answers, failure) -> failure == null
                        ? ShardService.answered(encodeAnswers(answers))
                        : ShardService.refused(ShardService.encodeError(failure)));
    }

    private interface Writer {
        void write(DataOutputStream out) throws IOException;
    }

    private static byte[] bytes(Writer writer) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            writer.write(out);
        } catch (IOException e) {
            throw new UncheckedIOException("memory does not fail", e);
        }
        return bytes.toByteArray();
    }

    private static byte[] encode(List<Call> calls) {
        return bytes(out -> {
            out.writeInt(calls.size());
            for (Call call : calls) {
                out.writeBoolean(call.onlyReads());
                out.writeLong(call.id());
                out.writeBoolean(call.isRepeated());
                out.writeInt(call.keys().size());
                for (Key key : call.keys()) {
                    out.writeShort(key.stored().length);
                    out.write(key.stored());
                }
                out.writeInt(call.request().length);
                out.write(call.request());
            }
        });
    }

    private static List<Call> decode(ByteString request) throws IOException {
        List<Call> calls = new ArrayList<>();
        try (DataInputStream in = new DataInputStream(request.newInput())) {
            for (int left = in.readInt(); left > 0; left--) {
                boolean onlyReads = in.readBoolean();
                long id = in.readLong();
                boolean isRepeated = in.readBoolean();
                List<Key> keys = new ArrayList<>();
                for (int more = in.readInt(); more > 0; more--) {
                    keys.add(Key.ofStored(in.readNBytes(in.readUnsignedShort())));
                }
                calls.add(new Call(keys, in.readNBytes(in.readInt()), onlyReads, id, isRepeated));
            }
        }
        return calls;
    }

    private static byte[] encodeAnswers(List<byte[]> answers) {
        return bytes(out -> {
            out.writeInt(answers.size());
            for (byte[] answer : answers) {
                out.writeInt(answer.length);
                out.write(answer);
            }
        });
    }

    private static List<byte[]> decodeAnswers(DataInputStream in) throws IOException {
        List<byte[]> answers = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            answers.add(in.readNBytes(in.readInt()));
        }
        return answers;
    }
}
