package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.Task;
import io.stave.server.cluster.group.LogClock.Stamp;
import io.stave.server.replica.Due;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.Answer;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Appends transactions to the log of a group that this node leads, with the time at which they take effect. */
final class Appender {

    private static final int CONFIRM_ATTEMPTS = 3;

    private final GroupContext context;
    private final Replica replica;
    private final Node raft;
    private final ReadIndex readIndex;

    Appender(GroupContext context, Replica replica, Node raft, ReadIndex readIndex) {
        this.context = context;
        this.replica = replica;
        this.raft = raft;
        this.readIndex = readIndex;
    }

    /**
     * Appends a transaction; completes with null if this node does not lead, and nothing was done.
     *
     * @param encoded its bytes, which get a time
     */
    CompletableFuture<@Nullable Answer> append(byte[] encoded, Transaction transaction) {
        if (TransactionForm.hasExpired(encoded, context.node().clock().millis())) {
            return CompletableFuture.completedFuture(null);
        }
        context.space().appending(encoded.length);
        // The log, and with it the cluster, would have to stop if the disks were full.
        ServiceException refusal =
                transaction.onlyFreesSpace() ? null : context.space().refusal();
        if (refusal != null) {
            return CompletableFuture.completedFuture(Answer.refused(refusal));
        }
        if (context.keepUpWithTimeOfDay(replica) && !context.node().clock().isKnown()) {
            return CompletableFuture.completedFuture(null);
        }
        Stamp stamp = context.clock().begin();
        if (stamp == null) {
            return CompletableFuture.completedFuture(null);
        }
        Times times = replica.state().times(stamp.after(0));
        Transaction timed = transaction.at(times);
        byte[] entry = timed == transaction ? encoded : TransactionForm.encode(timed);
        TransactionForm.stamp(entry, stamp.ofEntry(), context.node().handOffs().notes());
        Proposal proposal = new Proposal(context.node().pace());
        if (context.node().keys().isHeard()) {
            // Before the engine has it, so that the thread that applies the log tells of all entries, in their order.
            var unused = proposal.answer().thenAccept(answer -> tell(transaction, answer));
        }
        try {
            // JRaft forces it by RaftLog.appendEntries, and sends it to the others through RaftRpc. When a majority
            // has it, ReplicaMachine.onApply answers the proposal.
            raft.apply(new Task(ByteBuffer.wrap(entry), proposal));
        } catch (IllegalStateException e) {
            // The node is being closed, and has told the proposal.
        }
        CompletableFuture<@Nullable Answer> known = timed == transaction
                ? proposal.answer()
                : proposal.answer().thenCompose(answer -> confirm(transaction, answer, stamp));
        return known.whenComplete((answer, failure) -> context.clock().end(stamp))
                .thenApply(answer -> {
                    if (answer == null) {
                        return null;
                    }
                    if (timed != transaction && context.node().forms().has(Forms.LIFETIMES)) {
                        remember(Due.remember(transaction, answer, times), times);
                    }
                    return replica.state().timeOfDay(answer, transaction);
                });
    }

    private void tell(Transaction transaction, @Nullable Answer answer) {
        Outcome outcome = answer == null ? null : answer.outcome();
        if (outcome != null) {
            context.node().keys().applied(transaction, outcome);
        }
    }

    /**
     * Has a late answer about something that expires wait until this node knows that it still leads: where another one
     * does, or a new shard has the keys, time has gone on, and what was written may be gone.
     */
    private CompletableFuture<@Nullable Answer> confirm(Transaction transaction, @Nullable Answer answer, Stamp stamp) {
        if (answer == null || answer.refusal() != null || !context.clock().isLate(stamp)) {
            return CompletableFuture.completedFuture(answer);
        }
        return confirmLead(CONFIRM_ATTEMPTS).handle((reached, failure) -> {
            if (failure != null || !raft.isLeader() || !context.clock().isUnderWay(stamp)) {
                return Answer.refused(Proposal.unknown("another node leads by now"));
            }
            return replica.slots().has(transaction)
                    ? answer
                    : Answer.refused(Proposal.mayHaveExpired("another shard has these keys by now"));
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

    /** Has the log remember which keys expire at a time of day. If that fails, they expire by the log's own time. */
    private void remember(@Nullable Transaction due, Times times) {
        if (due == null) {
            return;
        }
        var unused = append(TransactionForm.encode(due), due).thenRun(() -> {
            // The leader corrects all keys once when the time of day changes, and may have missed these records.
            if (replica.state().behind() != times.behind()) {
                var unusedToo = CompletableFuture.runAsync(
                        () -> correct(due), context.node().workers());
            }
        });
    }

    private void correct(Transaction due) {
        for (Transaction change : replica.correct(context.clock().millis(), due)) {
            var unused = append(TransactionForm.encode(change), change);
        }
    }
}
