package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.Task;
import io.stave.server.cluster.group.LogClock.Stamp;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;

/**
 * Proposes writes to a Raft group on its leader. It checks that a write can be accepted, for example that the disks
 * have space, and stamps it with the time by which replicas evaluate expiries ({@link LogClock}).
 */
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
        this.expiries = new ExpirySync(context, change -> append(TransactionCodec.encode(change), change));
    }

    /**
     * Appends a transaction to the log. Completes when a majority has synced the entry and this node has applied it.
     *
     * @param encoded the encoded transaction; its timestamp is set in place
     */
    @SuppressWarnings("ReferenceEquality") // at() returns the same instance if there is no expiry to convert
    CompletableFuture<Attempt<Outcome>> append(byte[] encoded, ServiceTransaction transaction) {
        if (TransactionCodec.hasExpired(encoded, context.node().clock().millis())) {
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
        ExpiryTimeBase times = replica.state().times(stamp.after(0));
        ServiceTransaction timed = transaction.at(times);
        boolean hasExpiry = timed != transaction;
        byte[] entry = hasExpiry ? TransactionCodec.encode(timed) : encoded;
        int counting = context.node().featureVersions().has(FeatureVersions.REDIS_TRANSACTIONS)
                ? TransactionCodec.COUNTS_VALUES_ONCE
                : 0;
        TransactionCodec.stamp(
                entry, stamp.entryTime(), context.node().handOffs().entryFlags() | counting);

        Proposal proposal = new Proposal(context.node().throttle());
        if (context.node().keys().hasListener()) {
            proposal.whenApplied(outcome -> context.node().keys().applied(transaction, outcome));
        }
        if (hasExpiry && context.node().featureVersions().has(FeatureVersions.LIFETIMES)) {
            // Not after the confirmation, when this record could replace that of a later write of the key.
            proposal.whenApplied(outcome -> expiries.track(replica, transaction, outcome, times));
        }
        CompletableFuture<Attempt<Outcome>> applied = propose(entry, proposal);
        if (hasExpiry) {
            applied = applied.thenCompose(result -> confirm(transaction, result, stamp));
        }
        return applied.whenComplete((result, failure) -> context.clock().end(stamp))
                .thenApply(result -> result.map(outcome -> replica.state().timeOfDay(outcome, transaction)));
    }

    /**
     * JRaft sends the entry to the followers through {@link RaftRpc}, and every member syncs it in
     * {@link RaftLog#appendEntries}. Once a majority has, {@link ReplicaStateMachine#onApply} completes the proposal.
     */
    private CompletableFuture<Attempt<Outcome>> propose(byte[] entry, Proposal proposal) {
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
    private CompletableFuture<Attempt<Outcome>> confirm(
            ServiceTransaction transaction, Attempt<Outcome> result, Stamp stamp) {
        if (!(result instanceof Attempt.Done) || !context.clock().isLate(stamp)) {
            return CompletableFuture.completedFuture(result);
        }
        return confirmLeadership(CONFIRM_ATTEMPTS).handle((reached, failure) -> {
            if (failure != null || !raft.isLeader() || !context.clock().isInFlight(stamp)) {
                return Attempt.failed(Proposal.unknown("leadership has moved to another node"));
            }
            return replica.slots().has(transaction)
                    ? result
                    : Attempt.failed(Proposal.mayHaveExpired("the keys have moved to another shard"));
        });
    }

    /** Retries, because a heartbeat round fails if followers pause for half a second, which does not end leadership. */
    private CompletableFuture<Status> confirmLeadership(int attempts) {
        return readIndex
                .reached()
                .exceptionallyCompose(failure -> attempts > 1 && raft.isLeader()
                        ? confirmLeadership(attempts - 1)
                        : CompletableFuture.failedFuture(failure));
    }
}
