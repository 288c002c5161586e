package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupReachability;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A shard that has no replica on this node. All requests are forwarded to peers. */
public final class RemoteShard implements ShardHandle {

    /** The timeout of one read attempt, which is also the serving peer's deadline. */
    static final int RESPONSE_TIMEOUT_MILLIS = 3_000;

    private static final int CONFIRM_TIMEOUT_MILLIS = 20_000;

    /** The timeout of full scans. If the peer goes down, {@link PeerMonitor} cancels the call. */
    private static final long SCAN_TIMEOUT_MILLIS = TimeUnit.HOURS.toMillis(1);

    private final ShardClient client;
    private final NodeHost machine;
    private final Supplier<@Nullable PeerId> leads;
    private final LeaderClient writes;
    private final Supplier<List<Endpoint>> nodes;
    private final IntSupplier voters;
    private final ProcedureClient calls;

    /**
     * Creates a proxy for one shard.
     *
     * @param leads returns the current leader, as far as this node knows
     * @param nodes returns the nodes with a replica; stale reads try them in this order
     * @param voters returns how many of them are voters
     */
    RemoteShard(
            ShardClient client,
            NodeContext node,
            Supplier<@Nullable PeerId> leads,
            Supplier<List<Endpoint>> nodes,
            IntSupplier voters) {
        this.client = client;
        this.machine = node.machine();
        this.leads = leads;
        this.writes = new LeaderClient(client, node, leads, null);
        this.nodes = nodes;
        this.voters = voters;
        this.calls = new ProcedureClient(client, writes, leads);
    }

    @Override
    public CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency, Deadline deadline) {
        return execute(ServiceTransaction.of(new Command.Get(key)), consistency, deadline)
                .thenApply(outcome -> outcome.result().value());
    }

    @Override
    public CompletableFuture<Outcome> execute(
            ServiceTransaction transaction, Consistency consistency, Deadline deadline) {
        if (transaction.onlyReads()) {
            byte[] encoded = TransactionCodec.encode(transaction);
            ServiceException tooLong = LeaderClient.tooLong(encoded);
            return tooLong != null
                    ? CompletableFuture.failedFuture(tooLong)
                    : read(
                            ShardClient.READ,
                            consistency,
                            encoded,
                            RESPONSE_TIMEOUT_MILLIS,
                            deadline,
                            in -> OutcomeCodec.decode(in).get());
        }
        if (consistency == Consistency.ONE) {
            return writes.executeOrGiveUp(transaction, deadline);
        }
        CompletableFuture<Outcome> done = writes.execute(transaction, deadline);
        return consistency == Consistency.ALL
                ? done.thenCompose(outcome -> confirm().thenApply(confirmed -> outcome))
                : done;
    }

    @Override
    public NodeHost machine() {
        return machine;
    }

    @Override
    public CompletableFuture<CallResult> call(List<Procedure.Call> wanted, Deadline deadline) {
        return calls.call(wanted, deadline);
    }

    @Override
    public GroupReachability contact() {
        return writes.contact();
    }

    /** Called once per second. */
    void tick() {
        writes.checkContact();
    }

    private CompletableFuture<@Nullable Void> confirm() {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.failedFuture(unconfirmed());
        }
        return client.send(leader.getEndpoint(), ShardClient.CONFIRM, ByteString.EMPTY, CONFIRM_TIMEOUT_MILLIS)
                .handle((reply, failure) -> {
                    if (failure != null || reply.isEmpty()) {
                        throw unconfirmed();
                    }
                    if (reply.size() > 1) {
                        try (DataInputStream in = new DataInputStream(reply.newInput())) {
                            Outcome unused = OutcomeCodec.decode(in).get();
                        } catch (IOException e) {
                            throw unconfirmed();
                        }
                    }
                    return null;
                });
    }

    private static ServiceException unconfirmed() {
        return new ServiceException(Reason.OUTCOME_UNKNOWN, "written, but not all replicas have confirmed it");
    }

    @Override
    public <T> CompletableFuture<T> ask(ShardQuery<T> query, Consistency consistency, Deadline deadline) {
        long millis = query.isFullScan() ? SCAN_TIMEOUT_MILLIS : RESPONSE_TIMEOUT_MILLIS;
        return read(ShardClient.QUERY, consistency, query.encode(), millis, deadline, query::readResult);
    }

    @Override
    public Download open(Value value) {
        return new Download() {
            @Override
            public CompletableFuture<byte[]> read(long position, int length) {
                return ask(
                        new ShardQuery.ReadChunk(value, position, length),
                        Consistency.ONE,
                        Deadline.ofRequest(machine));
            }

            @Override
            public void close() {
                // Nothing to release: chunks are retained for a few minutes.
            }
        };
    }

    @Override
    public CompletableFuture<Integer> confirmed(int wanted, long millis) {
        int all = nodes.get().size();
        int sure = voters.getAsInt() / 2 + 1;
        return wanted <= sure
                ? CompletableFuture.completedFuture(sure)
                : confirm()
                        .handle((done, failure) -> failure == null ? all : sure)
                        .completeOnTimeout(sure, millis, TimeUnit.MILLISECONDS);
    }

    /** Decodes a response. */
    interface Decoder<T> {
        T decode(DataInputStream in) throws IOException;
    }

    /** Tries the replicas in turn until one responds with intact data, which is safe for reads. */
    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
    private <T> CompletableFuture<T> read(
            byte what, Consistency consistency, byte[] wanted, long millis, Deadline deadline, Decoder<T> decoder) {
        byte[] bytes = new byte[1 + wanted.length];
        bytes[0] = (byte) consistency.ordinal();
        System.arraycopy(wanted, 0, bytes, 1, wanted.length);
        ByteString request = UnsafeByteOperations.unsafeWrap(bytes);
        AtomicInteger tries = new AtomicInteger();
        Set<Endpoint> damaged = ConcurrentHashMap.newKeySet();
        return Retry.until(
                deadline.within(contact().timeoutMillis()),
                () -> {
                    List<Endpoint> known = candidates(consistency);
                    if (known.isEmpty()) {
                        // The only replica is on this node, and is still being opened or created.
                        return CompletableFuture.completedFuture(Attempt.retry());
                    }
                    Endpoint node = known.get(tries.getAndIncrement() % known.size());
                    return client.send(node, what, request, millis).handle((reply, failure) -> {
                        Attempt<T> attempt = failure != null ? Attempt.retry() : decode(node, reply, decoder);
                        if (attempt instanceof Attempt.Failed<T> failed
                                && failed.error().reason() == Reason.DAMAGED) {
                            damaged.add(node);
                            return damaged.containsAll(known) ? attempt : Attempt.<T>retry();
                        }
                        return attempt;
                    });
                },
                () -> new ServiceException(
                        Reason.UNAVAILABLE, "no replica of " + GroupContext.displayName(client.group()) + " responds"));
    }

    /** The nodes to try, with the leader first unless a stale read is acceptable. */
    private List<Endpoint> candidates(Consistency consistency) {
        List<Endpoint> known = new ArrayList<>(nodes.get());
        PeerId leader = leads.get();
        if (leader != null && consistency != Consistency.ONE) {
            known.remove(leader.getEndpoint());
            known.add(0, leader.getEndpoint());
        }
        return known;
    }

    /** Decodes a reply of {@link ShardService}. It is retryable if the peer is unavailable: another one may not be. */
    static <T> Attempt<T> decode(Endpoint node, ByteString reply, Decoder<T> decoder) {
        if (reply.isEmpty()) {
            return Attempt.retry();
        }
        try (DataInputStream in = new DataInputStream(reply.newInput())) {
            if (in.readByte() == ShardService.OK) {
                return Attempt.done(decoder.decode(in));
            }
            Outcome refused = OutcomeCodec.decode(in).get();
            throw new IOException("malformed reply: marked as an error, but contains the result " + refused);
        } catch (ServiceException e) {
            return e.reason() == Reason.UNAVAILABLE ? Attempt.retry() : Attempt.failed(e);
        } catch (IOException e) {
            return Attempt.failed(new ServiceException(
                    Reason.UNAVAILABLE, node + " sent a reply that this release cannot decode", e));
        }
    }

    public static ServiceException toServiceException(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        return cause instanceof ServiceException known
                ? known
                : new ServiceException(Reason.UNAVAILABLE, ServiceException.describe(cause), cause);
    }
}
