package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.Task;
import io.stave.server.cluster.group.LogClock.Stamp;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/** The leader's step of a write: checks it, stamps it with the log time and proposes it to the Raft group. */
final class Appender {

    private static final int CONFIRM_ATTEMPTS = 3;

    private final GroupContext context;
    private final Replica replica;
    private final Node raft;
    private final ReadIndex readIndex;
    private final ExpirySync expiries;

    Appender(GroupContext context, Replica replica, Node raft, ReadIndex readIndex) {
        this.context = context;
        this.replica = replica;
        this.raft = raft;
        this.readIndex = readIndex;
        this.expiries = new ExpirySync(context, change -> append(TransactionForm.encode(change), change));
    }

    /**
     * Appends a transaction to the log. Completes when a majority has synced the entry and this node has applied it.
     *
     * @param encoded the encoded transaction; its timestamp is set in place
     */
    CompletableFuture<Attempt<Outcome>> append(byte[] encoded, Transaction transaction) {
        if (TransactionForm.hasExpired(encoded, context.node().clock().millis())) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        context.space().appending(encoded.length);
        // Full disks would stop the log, and with it the cluster.
        ServiceException refusal =
                transaction.onlyFreesSpace() ? null : context.space().refusal();
        if (refusal != null) {
            return CompletableFuture.completedFuture(Attempt.failed(refusal));
        }
        if (expiries.pinToWallClock(replica) && !context.node().clock().isKnown()) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        Stamp stamp = context.clock().begin();
        if (stamp == null) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        Times times = replica.state().times(stamp.after(0));
        Transaction timed = transaction.at(times);
        boolean hasExpiry = timed != transaction;
        byte[] entry = hasExpiry ? TransactionForm.encode(timed) : encoded;
        int counting = context.node().forms().has(Forms.REDIS_TRANSACTIONS) ? TransactionForm.COUNTS_VALUES_ONCE : 0;
        TransactionForm.stamp(entry, stamp.ofEntry(), context.node().handOffs().notes() | counting);

        CompletableFuture<Attempt<Outcome>> applied = propose(entry, transaction);
        if (hasExpiry) {
            applied = applied.thenCompose(result -> confirm(transaction, result, stamp));
        }
        return applied.whenComplete((result, failure) -> context.clock().end(stamp))
                .thenApply(result -> result.map(outcome -> {
                    if (hasExpiry && context.node().forms().has(Forms.LIFETIMES)) {
                        expiries.track(replica, transaction, outcome, times);
                    }
                    return replica.state().timeOfDay(outcome, transaction);
                }));
    }

    /**
     * JRaft sends the entry to the followers through {@link RaftRpc}, and every member syncs it in
     * {@link RaftLog#appendEntries}. Once a majority has, {@link ReplicaMachine#onApply} completes the proposal.
     */
    private CompletableFuture<Attempt<Outcome>> propose(byte[] entry, Transaction transaction) {
        Proposal proposal = new Proposal(context.node().pace());
        if (context.node().keys().isHeard()) {
            // Registered first, so that the apply thread publishes all key events, in log order.
            var unused = proposal.result().thenAccept(result -> {
                if (result instanceof Attempt.Done<Outcome> done) {
                    context.node().keys().applied(transaction, done.value());
                }
            });
        }
        try {
            raft.apply(new Task(ByteBuffer.wrap(entry), proposal));
        } catch (IllegalStateException e) {
            // JRaft is shutting down, and has already completed the proposal.
        }
        return proposal.result();
    }

    /**
     * Confirms leadership before acknowledging a slow write with an expiry. Under another leader, or in a new shard,
     * the log time has moved on and the key may already be gone.
     */
    private CompletableFuture<Attempt<Outcome>> confirm(Transaction transaction, Attempt<Outcome> result, Stamp stamp) {
        if (!(result instanceof Attempt.Done) || !context.clock().isLate(stamp)) {
            return CompletableFuture.completedFuture(result);
        }
        return confirmLead(CONFIRM_ATTEMPTS).handle((reached, failure) -> {
            if (failure != null || !raft.isLeader() || !context.clock().isUnderWay(stamp)) {
                return Attempt.failed(Proposal.unknown("another node leads by now"));
            }
            return replica.slots().has(transaction)
                    ? result
                    : Attempt.failed(Proposal.mayHaveExpired("another shard has these keys by now"));
        });
    }

    /** One round of heartbeats fails if followers pause for half a second, which does not end the lead. */
    private CompletableFuture<Status> confirmLead(int attempts) {
        return readIndex
                .reached()
                .exceptionallyCompose(failure -> attempts > 1 && raft.isLeader()
                        ? confirmLead(attempts - 1)
                        : CompletableFuture.failedFuture(failure));
    }
}
