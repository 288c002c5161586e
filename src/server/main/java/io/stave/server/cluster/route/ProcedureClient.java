package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.ByteString;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.Result;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Sends calls of a {@code Procedure}, such as a Lua script, to the leader of a Raft group, which runs them.
 *
 * <p>A request is the number of calls (4 bytes) and, for each call: a read-only flag (1), its id (8), a retry flag (1),
 * the number of keys (4), each key with its length (2), and the payload with its length (4). The response is a count
 * (4), followed by each reply with its length (4). Since release 0.5 the TTLs that the calls have set follow, for a
 * {@link Renewal}: a count (4) and, for each, the key with its length (2), the encoded TTL (8) and the version (8).
 */
final class ProcedureClient {

    /** Longer than the leader may take to acquire the key locks, run a script and commit. */
    private static final int RESPONSE_TIMEOUT_MILLIS = 30_000;

    /** The errors expected during a leader change. */
    private static final Set<Reason> TRANSIENT = Set.of(Reason.OUTCOME_UNKNOWN, Reason.UNAVAILABLE, Reason.MOVED);

    private final ShardClient client;
    private final LeaderClient writes;
    private final Supplier<@Nullable PeerId> leads;

    /**
     * Creates a client.
     *
     * @param leads returns the current leader, as far as this node knows
     */
    ProcedureClient(ShardClient client, LeaderClient writes, Supplier<@Nullable PeerId> leads) {
        this.client = client;
        this.writes = writes;
        this.leads = leads;
    }

    /** Sends calls to the leader. After an unknown outcome they are retried only if all are read-only. */
    CompletableFuture<CallResult> call(List<Call> calls, Deadline deadline) {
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
    static CompletableFuture<CallResult> callOnce(Supplier<ShardHandle> shard, List<Call> calls, Deadline deadline) {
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
    private static CompletableFuture<Attempt<CallResult>> repeat(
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

    private CompletableFuture<Attempt<CallResult>> attempt(byte[] request, boolean mayBeRepeated) {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        long sent = writes.machine().nanos();
        return client.send(
                        leader.getEndpoint(),
                        ShardClient.CALL,
                        ByteString.copyFrom(request),
                        RESPONSE_TIMEOUT_MILLIS,
                        mayBeRepeated)
                .thenApply(reply -> RemoteShard.decode(
                        leader.getEndpoint(), reply, in -> new CallResult(decodeResponses(in), null)))
                .exceptionallyCompose(failure -> {
                    ByteString late = ShardClient.lateReply(failure);
                    if (late != null) {
                        return renew(
                                RemoteShard.decode(leader.getEndpoint(), late, ProcedureClient::decodeWithTtls), sent);
                    }
                    return CompletableFuture.completedFuture(
                            mayBeRepeated
                                    ? Attempt.retry()
                                    : Attempt.failed(Proposal.unknown(ServiceException.describe(failure))));
                });
    }

    /** Treats a delayed reply like that of a plain write: a lock that it grants may be about to expire. */
    private CompletableFuture<Attempt<CallResult>> renew(Attempt<CallResult> late, long sent) {
        CallResult.Commit ttls =
                late instanceof Attempt.Done<CallResult> done ? done.value().commit() : null;
        return ttls == null
                ? CompletableFuture.completedFuture(late)
                : writes.renew(ttls.transaction(), Attempt.done(ttls.outcome()), sent)
                        .thenApply(renewed ->
                                renewed.map(outcome -> new CallResult(late.get().replies(), null)));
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

    private static byte[] encodeResponses(CallResult result) {
        List<byte[]> responses = result.replies();
        return bytes(out -> {
            out.writeInt(responses.size());
            for (byte[] response : responses) {
                out.writeInt(response.length);
                out.write(response);
            }
            encodeTtls(result.commit(), out);
        });
    }

    private static void encodeTtls(CallResult.@Nullable Commit commit, DataOutputStream out) throws IOException {
        if (commit == null) {
            out.writeInt(0);
            return;
        }
        Map<NamespacedKey, Integer> ttls = Renewal.finalTtls(commit.transaction(), commit.outcome());
        ttls.keySet().retainAll(commit.own().stream().map(Command::key).collect(Collectors.toSet()));
        out.writeInt(ttls.size());
        for (int index : ttls.values()) {
            Command command = commit.transaction().commands().get(index);
            out.writeShort(command.key().stored().length);
            out.write(command.key().stored());
            out.writeLong(Renewal.expiry(command));
            out.writeLong(commit.outcome().results().get(index).version());
        }
    }

    /** Decodes a response, with its TTLs as a transaction that has set just those. */
    private static CallResult decodeWithTtls(DataInputStream in) throws IOException {
        List<byte[]> replies = decodeResponses(in);
        if (in.available() == 0) {
            throw LeaderClient.notRenewed(); // An earlier release. Its receipt has the replies if no TTL was set.
        }
        List<Command> commands = new ArrayList<>();
        List<Result> results = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            NamespacedKey key = NamespacedKey.ofStored(in.readNBytes(in.readUnsignedShort()));
            commands.add(new SetExpiry(key, in.readLong(), SetExpiry.When.ALWAYS));
            results.add(Result.received(Result.Status.DONE, null, 0, in.readLong()));
        }
        return new CallResult(
                replies,
                new CallResult.Commit(
                        new ServiceTransaction(commands, List.of(), false, null),
                        new Outcome(true, -1, results),
                        commands));
    }

    private static List<byte[]> decodeResponses(DataInputStream in) throws IOException {
        List<byte[]> responses = new ArrayList<>();
        for (int left = in.readInt(); left > 0; left--) {
            responses.add(in.readNBytes(in.readInt()));
        }
        return responses;
    }
}
