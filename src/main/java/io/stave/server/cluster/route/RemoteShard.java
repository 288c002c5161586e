package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.cluster.group.Contact;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.cluster.members.Members;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A shard of which this node has no replica: others answer. */
public final class RemoteShard implements Shard {

    /** For so long an answer is waited for, and other nodes work on what they are asked. */
    static final int ANSWER_MILLIS = 3_000;

    private static final int CONFIRMED_MILLIS = 20_000;

    /** For what takes longer the more keys there are. If the node is lost meanwhile, {@link Members} ends the call. */
    private static final long LONG_ANSWER_MILLIS = TimeUnit.HOURS.toMillis(1);

    private final ShardClient client;
    private final Machine machine;
    private final Supplier<@Nullable PeerId> leads;
    private final LeaderClient writes;
    private final Supplier<List<Endpoint>> nodes;
    private final IntSupplier voters;
    private final Calls calls;

    /**
     * Creates it.
     *
     * @param client asks other nodes about the shard
     * @param node what all groups on this node share
     * @param leads says who leads, as far as is known
     * @param nodes that have a replica; where it may be old, the first of them is asked
     * @param voters how many of them vote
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
        this.calls = new Calls(client, leads);
    }

    @Override
    public CompletableFuture<@Nullable Value> get(Key key, Consistency consistency, Deadline deadline) {
        return execute(Transaction.of(new Command.Get(key)), consistency, deadline)
                .thenApply(outcome -> outcome.result().value());
    }

    @Override
    public CompletableFuture<Outcome> execute(Transaction transaction, Consistency consistency, Deadline deadline) {
        if (transaction.onlyReads()) {
            byte[] encoded = TransactionForm.encode(transaction);
            ServiceException tooLong = LeaderClient.tooLong(encoded);
            return tooLong != null
                    ? CompletableFuture.failedFuture(tooLong)
                    : read(ShardClient.READ, consistency, encoded, ANSWER_MILLIS, deadline, in -> OutcomeCodec.decode(
                                    in)
                            .get());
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
    public Machine machine() {
        return machine;
    }

    @Override
    public CompletableFuture<List<byte[]>> call(List<Procedure.Call> wanted, Deadline deadline) {
        return calls.call(wanted, deadline);
    }

    @Override
    public Contact contact() {
        return writes.contact();
    }

    /** To be called once a second. */
    void watch() {
        writes.checkContact();
    }

    private CompletableFuture<@Nullable Void> confirm() {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.failedFuture(unconfirmed());
        }
        return client.ask(leader.getEndpoint(), ShardClient.CONFIRM, ByteString.EMPTY, CONFIRMED_MILLIS)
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
    public <T> CompletableFuture<T> ask(Question<T> question, Consistency consistency, Deadline deadline) {
        long millis = question.readsAll() ? LONG_ANSWER_MILLIS : ANSWER_MILLIS;
        return read(ShardClient.QUESTION, consistency, question.encode(), millis, deadline, question::readAnswer);
    }

    @Override
    public Download open(Value value) {
        return new Download() {
            @Override
            public CompletableFuture<byte[]> read(long position, int length) {
                return ask(new Question.Piece(value, position, length), Consistency.ONE, Deadline.ofRequest(machine));
            }

            @Override
            public void close() {
                // The chunks stay for some minutes.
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

    /** Reads an answer. */
    interface Decoder<T> {
        T decode(DataInputStream in) throws IOException;
    }

    /** Asks one node after the other until one answers, for reading may be repeated. */
    private <T> CompletableFuture<T> read(
            byte what, Consistency consistency, byte[] wanted, long millis, Deadline deadline, Decoder<T> decoder) {
        byte[] bytes = new byte[1 + wanted.length];
        bytes[0] = (byte) consistency.ordinal();
        System.arraycopy(wanted, 0, bytes, 1, wanted.length);
        ByteString request = UnsafeByteOperations.unsafeWrap(bytes);
        AtomicInteger tries = new AtomicInteger();
        return Retry.until(
                deadline.within(contact().patienceMillis()),
                () -> {
                    List<Endpoint> known = inOrder(consistency);
                    if (known.isEmpty()) {
                        // The only replica is on this node, and is still being opened or created.
                        return CompletableFuture.completedFuture(Attempt.retry());
                    }
                    Endpoint node = known.get(tries.getAndIncrement() % known.size());
                    return client.ask(node, what, request, millis)
                            .handle((reply, failure) ->
                                    failure != null ? Attempt.retry() : decode(node, reply, decoder));
                },
                () -> new ServiceException(
                        Reason.UNAVAILABLE, "no node with " + GroupContext.title(client.group()) + " answers"));
    }

    /** Who is asked, one after the other: first who leads, unless that does not matter. */
    private List<Endpoint> inOrder(Consistency consistency) {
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
            if (in.readByte() == ShardService.ANSWERED) {
                return Attempt.done(decoder.decode(in));
            }
            Outcome refused = OutcomeCodec.decode(in).get();
            throw new IOException("a refusal without a reason: " + refused);
        } catch (ServiceException e) {
            return e.reason() == Reason.UNAVAILABLE ? Attempt.retry() : Attempt.failed(e);
        } catch (IOException e) {
            return Attempt.failed(new ServiceException(
                    Reason.UNAVAILABLE, node + " gives an answer that this release cannot read", e));
        }
    }

    public static ServiceException refusal(Throwable failure) {
        Throwable cause = ServiceException.cause(failure);
        return cause instanceof ServiceException known
                ? known
                : new ServiceException(Reason.UNAVAILABLE, String.valueOf(cause.getMessage()), cause);
    }
}
