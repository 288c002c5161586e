package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.ByteString;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.service.Attempt;
import io.stave.server.service.NamespacedKey;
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
 * Sends calls of a {@code Procedure}, such as a Lua script, to the leader of a Raft group, which runs them.
 *
 * <p>A request is the number of calls (4 bytes) and, for each call: a read-only flag (1), its id (8), a retry flag (1),
 * the number of keys (4), each key with its length (2), and the payload with its length (4). The response is a count
 * (4), followed by each reply with its length (4).
 */
final class ProcedureClient {

    /** Longer than the leader may take to acquire the key locks, run a script and commit. */
    private static final int RESPONSE_TIMEOUT_MILLIS = 30_000;

    /** The errors expected during a leader change. */
    private static final Set<Reason> TRANSIENT = Set.of(Reason.OUTCOME_UNKNOWN, Reason.UNAVAILABLE, Reason.MOVED);

    private final ShardClient client;
    private final Supplier<@Nullable PeerId> leads;

    /**
     * Creates a client.
     *
     * @param leads returns the current leader, as far as this node knows
     */
    ProcedureClient(ShardClient client, Supplier<@Nullable PeerId> leads) {
        this.client = client;
        this.leads = leads;
    }

    /** Sends calls to the leader. After an unknown outcome they are retried only if all are read-only. */
    CompletableFuture<List<byte[]>> call(List<Call> calls, Deadline deadline) {
        byte[] request = encode(calls);
        boolean mayBeRepeated = calls.stream().allMatch(Call::onlyReads);
        return Retry.until(deadline, () -> attempt(request, mayBeRepeated), this::noLeaderError);
    }

    /**
     * Executes calls at most once. After an unknown outcome they are resent under the same id, and if they had taken
     * effect, the original replies are returned.
     *
     * @param shard returns this node's current route to the shard
     */
    static CompletableFuture<List<byte[]>> callOnce(Supplier<ShardHandle> shard, List<Call> calls, Deadline deadline) {
        if (calls.stream().allMatch(Call::onlyReads)) {
            return shard.get().call(calls, deadline);
        }
        long id = ThreadLocalRandom.current().nextLong() | 1;
        return shard.get().call(withId(calls, id, false), deadline).exceptionallyCompose(failure -> {
            ServiceException first = RemoteShard.toServiceException(failure);
            if (first.reason() != Reason.OUTCOME_UNKNOWN || deadline.isExpired()) {
                return CompletableFuture.failedFuture(failure);
            }
            List<Call> again = withId(calls, id, true);
            // Keep the first error: a retry's error says nothing about the first attempt.
            return Retry.until(deadline, () -> repeat(shard.get(), again, deadline), () -> first)
                    .exceptionallyCompose(other -> CompletableFuture.failedFuture(first));
        });
    }

    /** Resends calls under their id. Errors that are expected during a leader change are retried. */
    private static CompletableFuture<Attempt<List<byte[]>>> repeat(
            ShardHandle shard, List<Call> calls, Deadline deadline) {
        return shard.call(calls, deadline).handle((responses, failure) -> {
            if (failure == null) {
                return Attempt.done(responses);
            }
            ServiceException error = RemoteShard.toServiceException(failure);
            return TRANSIENT.contains(error.reason()) ? Attempt.retry() : Attempt.failed(error);
        });
    }

    private static List<Call> withId(List<Call> calls, long id, boolean isRepeated) {
        List<Call> named = new ArrayList<>(calls);
        Call first = calls.get(0);
        named.set(0, new Call(first.keys(), first.request(), first.onlyReads(), id, isRepeated));
        return named;
    }

    ServiceException noLeaderError() {
        return new ServiceException(
                Reason.UNAVAILABLE,
                "no leader of " + GroupContext.displayName(client.group())
                        + " can run scripts now: it must be up, connected and on this release; nothing was written");
    }

    private CompletableFuture<Attempt<List<byte[]>>> attempt(byte[] request, boolean mayBeRepeated) {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        // A delayed reply to a write is an error: a lock that it grants may already have expired.
        return client.send(
                        leader.getEndpoint(),
                        ShardClient.CALL,
                        ByteString.copyFrom(request),
                        RESPONSE_TIMEOUT_MILLIS,
                        mayBeRepeated)
                .handle((reply, failure) -> {
                    if (failure == null) {
                        return RemoteShard.decode(leader.getEndpoint(), reply, ProcedureClient::decodeResponses);
                    }
                    return mayBeRepeated
                            ? Attempt.retry()
                            : Attempt.failed(Proposal.unknown(String.valueOf(
                                    ServiceException.cause(failure).getMessage())));
                });
    }

    /** Handles a peer's request. */
    static CompletableFuture<ByteString> handle(ShardHandle shard, ByteString request) {
        List<Call> calls;
        try {
            calls = decode(request);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
        // A zero deadline: fail at once if this node is not the leader.
        return shard.call(calls, Deadline.in(0, shard.machine()))
                .handle((responses, failure) -> failure == null
                        ? ShardService.okReply(encodeResponses(responses))
                        : ShardService.errorReply(ShardService.encodeError(failure)));
    }

    private interface Writer {
        void write(DataOutputStream out) throws IOException;
    }

    private static byte[] bytes(Writer writer) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            writer.write(out);
        } catch (IOException e) {
            throw new UncheckedIOException("in-memory write failed", e);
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
                for (NamespacedKey key : call.keys()) {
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
                List<NamespacedKey> keys = new ArrayList<>();
                for (int more = in.readInt(); more > 0; more--) {
                    keys.add(NamespacedKey.ofStored(in.readNBytes(in.readUnsignedShort())));
                }
                calls.add(new Call(keys, in.readNBytes(in.readInt()), onlyReads, id, isRepeated));
            }
        }
        return calls;
    }

    private static byte[] encodeResponses(List<byte[]> responses) {
        return bytes(out -> {
            out.writeInt(responses.size());
            for (byte[] response : responses) {
                out.writeInt(response.length);
                out.write(response);
            }
        });
    }

    private static List<byte[]> decodeResponses(DataInputStream in) throws IOException {
        List<byte[]> responses = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            responses.add(in.readNBytes(in.readInt()));
        }
        return responses;
    }
}
