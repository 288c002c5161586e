package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.cluster.group.ClusterClock;
import io.stave.server.cluster.group.Contact;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.replica.codec.Answer;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Times;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Brings transactions to whichever node leads a group, which may be this one, and waits while nobody does. There a
 * {@link LeaderService} takes them.
 */
public final class LeaderClient {

    /** Longer entries would hold up other writes. Values that are longer come in chunks. */
    private static final int LONGEST_ENTRY = 4 << 20;

    /** So many bytes of transactions may wait here: as much as requests may have in memory. */
    private static final long MOST_WAITING =
            Math.min(64L << 20, Runtime.getRuntime().maxMemory() / 4);

    private static final int OVERHEAD = 512;

    /** For so long one answer is waited for, whatever is left of the deadline: else it would be uncertain. */
    private static final int PATIENCE_MILLIS = 10_000;

    /** For so long one answer is waited for if the write may be sent again. */
    private static final int SHORT_PATIENCE_MILLIS = 3_000;

    /** So soon such a write has to be with the leader, or nobody takes it: clocks agree to less than the other time. */
    private static final int ON_ITS_WAY_MILLIS = 2_000;

    /** How long a renewal waits for a leader: enough for a planned handover. */
    private static final int RENEWAL_MILLIS = 2_000;

    private static final int MAX_EXTENSIONS = 5;

    private static final int CLOCKS_DIFFER_MILLIS = 500;

    /** What a leader says of what it does not give to the log, though it leads, or what its log does not apply. */
    private static final Set<Reason> NOT_TAKEN =
            Set.of(Reason.BUSY, Reason.DISK_FULL, Reason.QUOTA_EXCEEDED, Reason.MOVED);

    private final ShardClient client;
    private final NodeContext node;
    private final Machine machine;
    private final ClusterClock clock;
    private final Contact contact;
    private final Supplier<@Nullable PeerId> leads;
    private final @Nullable LeaderService localService;
    private final AtomicLong waiting = new AtomicLong();

    /**
     * Creates it.
     *
     * @param client asks other nodes about this group
     * @param node what all groups on this node share
     * @param leads says who leads, as far as is known
     * @param localService takes transactions when this node leads; null if it is not in the group
     */
    public LeaderClient(
            ShardClient client,
            NodeContext node,
            Supplier<@Nullable PeerId> leads,
            @Nullable LeaderService localService) {
        this.client = client;
        this.node = node;
        this.machine = node.machine();
        this.clock = node.clock();
        this.contact = node.handOffs().contact(client.group());
        this.leads = leads;
        this.localService = localService;
    }

    /** Has a transaction applied once, or not at all, or says that nobody knows. */
    public CompletableFuture<Outcome> execute(Transaction transaction) {
        return execute(transaction, Deadline.ofRequest(machine));
    }

    CompletableFuture<Outcome> execute(Transaction transaction, Deadline deadline) {
        return admit(
                transaction,
                (entry, sent) -> transaction.mayBeRepeated()
                        ? new RepeatedWrite(entry, sent, false).send(deadline)
                        : untilLed(deadline, () -> sendToLeader(entry, sent, PATIENCE_MILLIS)));
    }

    /**
     * Has a write applied that the caller takes itself if the group cannot be reached: this fails then, and nobody
     * applies the write any more, whatever the network still brings. As it depends on nothing, it is sent again where
     * nobody knows what became of it.
     */
    CompletableFuture<Outcome> executeOrGiveUp(Transaction write, Deadline deadline) {
        return admit(write, (entry, sent) -> new RepeatedWrite(entry, sent, true).send(deadline));
    }

    /** {@return the same as all nodes can read it} */
    private Transaction readable(Transaction transaction) {
        if (node.forms().has(Forms.HASHES)) {
            return transaction;
        }
        Transaction known = transaction.ofStrings();
        return node.forms().has(Forms.LIFETIMES) ? known : known.at(new Times(clock.millis(), 0));
    }

    /** Encodes a transaction and has it sent, unless it is too long or too many wait. */
    private CompletableFuture<Outcome> admit(
            Transaction transaction, BiFunction<byte[], Transaction, CompletableFuture<Answer>> send) {
        Transaction sent;
        try {
            sent = readable(transaction);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        byte[] entry = TransactionForm.encode(sent);
        ServiceException tooLong = tooLong(entry);
        if (tooLong != null) {
            return CompletableFuture.failedFuture(tooLong);
        }
        long bytes = entry.length + OVERHEAD;
        if (waiting.addAndGet(bytes) > MOST_WAITING) {
            waiting.addAndGet(-bytes);
            return refused(
                    Reason.BUSY, "more writes arrive than the cluster takes; nothing was written, try again soon");
        }
        CompletableFuture<Outcome> done = new CompletableFuture<>();
        var unused = send.apply(entry, sent).whenComplete((answer, failure) -> {
            waiting.addAndGet(-bytes);
            Throwable refusal = failure == null ? answer.refusal() : failure;
            if (refusal == null) {
                done.complete(answer.get());
            } else {
                done.completeExceptionally(refusal);
            }
        });
        return done;
    }

    /** A write that does no harm if it is applied twice, and is sent again where nobody knows what became of it. */
    private final class RepeatedWrite {
        private final byte[] entry;
        private final Transaction transaction;
        private final boolean givesUp;

        /** The last answer that it may have taken effect or not. */
        private volatile @Nullable Answer unknown;

        /** Up to this time a leader may take it still, if it was sent to be given up. */
        private volatile long underWayUntil;

        RepeatedWrite(byte[] entry, Transaction transaction, boolean givesUp) {
            this.entry = entry;
            this.transaction = transaction;
            this.givesUp = givesUp;
        }

        CompletableFuture<Answer> send(Deadline deadline) {
            CompletableFuture<Answer> done = new CompletableFuture<>();
            var unused = untilLed(deadline, this::attempt).whenComplete((answer, failure) -> {
                Answer earlier = unknown;
                Answer known = answer == null || earlier != null && isUnjudged(answer) ? earlier : answer;
                long left = underWayUntil + CLOCKS_DIFFER_MILLIS - clock.millis();
                if (known == null) {
                    done.completeExceptionally(failure);
                } else if (known.refusal() != null && givesUp && left > 0) {
                    machine.after(left, () -> done.complete(known));
                } else {
                    done.complete(known);
                }
            });
            return done;
        }

        private CompletableFuture<@Nullable Answer> attempt() {
            byte[] next = unknown == null ? entry : entry.clone(); // A log may have these bytes, which must not change.
            long until = clock.millis() + ON_ITS_WAY_MILLIS;
            if (givesUp) {
                if (contact.isLost()) {
                    return refused(Reason.UNAVAILABLE, GroupContext.title(client.group()) + " is out of reach");
                }
                TransactionForm.expire(next, until);
            }
            return sendToLeader(next, transaction, givesUp ? SHORT_PATIENCE_MILLIS : PATIENCE_MILLIS)
                    .thenApply(answer -> {
                        if (answer == null || !isUnknown(answer)) {
                            return answer;
                        }
                        unknown = answer;
                        underWayUntil = until;
                        return null;
                    });
        }
    }

    private static Answer unknown(Throwable failure) {
        return Answer.refused(
                Proposal.unknown(String.valueOf(ServiceException.cause(failure).getMessage())));
    }

    private static boolean isUnknown(Answer answer) {
        ServiceException refusal = answer.refusal();
        return refusal != null && refusal.reason() == Reason.OUTCOME_UNKNOWN;
    }

    /** Whether the leader did not take a transaction, which says nothing of when it was sent before. */
    private static boolean isUnjudged(Answer answer) {
        ServiceException refusal = answer.refusal();
        return refusal != null && NOT_TAKEN.contains(refusal.reason());
    }

    /** Why an encoded transaction is longer than what nodes send each other; null if it is not. */
    static @Nullable ServiceException tooLong(byte[] transaction) {
        return transaction.length <= LONGEST_ENTRY
                ? null
                : new ServiceException(
                        Reason.VALUE_TOO_LONG,
                        "a cluster takes at most " + LONGEST_ENTRY + " bytes in one transaction, and this has "
                                + transaction.length + "; send less at a time");
    }

    private static <T> CompletableFuture<T> refused(Reason reason, String message) {
        return CompletableFuture.failedFuture(new ServiceException(reason, message));
    }

    /** Whether the group can be reached. */
    Contact contact() {
        return contact;
    }

    /** Finds that out, if somebody wants to know. To be called once a second. */
    void checkContact() {
        if (!contact.isDue()) {
            return;
        }
        long now = contact.now();
        try {
            var unused = answers().thenAccept(answered -> {
                if (answered) {
                    contact.heard(now);
                }
            });
        } catch (ServiceException e) {
            // This node was removed or stopped, and asks nobody.
        }
    }

    /** Whether the leader can say that it still leads. How far this node has come with the log does not matter. */
    private CompletableFuture<Boolean> answers() {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(false);
        }
        return localService != null && localService.isAt(leader)
                ? localService.isUpToDate()
                : client.isUpToDate(leader);
    }

    /** Tries something again while it completes with null, for nobody leads, or the leader was not reached. */
    <T> CompletableFuture<T> untilLed(Deadline deadline, Supplier<CompletableFuture<@Nullable T>> attempt) {
        return Retry.until(deadline.within(contact.patienceMillis()), attempt, () -> {
            contact.missed();
            return new ServiceException(Reason.UNAVAILABLE, problem() + "; nothing was written");
        });
    }

    /** Why nobody answers for the group, if it is so. */
    String problem() {
        String group = GroupContext.title(client.group());
        try {
            PeerId leader = leads.get();
            return leader == null || localService != null && localService.isAt(leader)
                    ? "no node leads " + group + ": a majority has to be up and connected"
                    : leader.getEndpoint() + ", which leads " + group + ", does not answer this node";
        } catch (ServiceException e) {
            return String.valueOf(e.getMessage()); // This node was removed or stopped.
        }
    }

    /** Completes with null if nobody leads, and nothing was done. */
    private CompletableFuture<@Nullable Answer> sendToLeader(byte[] entry, Transaction transaction, long millis) {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(null);
        }
        CompletableFuture<@Nullable Answer> answer;
        try {
            answer = localService != null && localService.isAt(leader)
                    ? withTimeout(localService.take(entry, transaction), millis, MAX_EXTENSIONS)
                    : forward(leader.getEndpoint(), entry, transaction, millis);
        } catch (OutOfMemoryError e) { // and it may be on its way
            answer = CompletableFuture.failedFuture(e);
        }
        return answer.exceptionally(LeaderClient::unknown);
    }

    /** Extends the timeout while entries are arriving at followers. Forwarded writes are timed by their connection. */
    private CompletableFuture<@Nullable Answer> withTimeout(
            CompletableFuture<@Nullable Answer> answer, long millis, int extensions) {
        CompletableFuture<@Nullable Answer> limited = answer.copy();
        machine.limit(limited, millis, Answer.refused(Proposal.unknown("no majority has confirmed it in time")));
        return limited.thenCompose(known -> !answer.isDone() && extensions > 0 && client.isSending()
                ? withTimeout(answer, millis, extensions - 1)
                : limited);
    }

    /** Has another node append a transaction. */
    private CompletableFuture<@Nullable Answer> forward(
            Endpoint leader, byte[] entry, Transaction transaction, long millis) {
        ByteString request = UnsafeByteOperations.unsafeWrap(entry);
        long sent = machine.nanos();
        return client.ask(leader, ShardClient.WRITE, request, millis, !transaction.hasTimes())
                .thenApply(LeaderClient::decode)
                .exceptionallyCompose(failure -> {
                    ByteString late = ShardClient.late(failure);
                    return late == null
                            ? CompletableFuture.failedFuture(failure)
                            : renew(transaction, decode(late), sent);
                });
    }

    /** Restarts the TTLs of a write that was sent at a time of {@link Machine#nanos}, and whose reply was delayed. */
    private CompletableFuture<@Nullable Answer> renew(Transaction transaction, @Nullable Answer late, long sent) {
        Outcome outcome = late == null ? null : late.outcome();
        Renewal renewal = outcome == null ? null : Renewal.of(transaction, outcome);
        if (renewal == null) {
            return CompletableFuture.completedFuture(late);
        }
        return renew(renewal, sent)
                .handle((whole, failure) -> whole != null
                        ? Answer.of(whole)
                        : Answer.refused(Proposal.mayHaveExpired("its reply was delayed")));
    }

    /** Completes with null, or fails, if a key may have expired. */
    private CompletableFuture<@Nullable Outcome> renew(Renewal renewal, long sent) {
        if (renewal.isEmpty()) {
            return CompletableFuture.completedFuture(renewal.outcome(List.of()));
        }
        Transaction restart = renewal.transaction();
        CompletableFuture<Answer> answered = untilLed(
                Deadline.in(RENEWAL_MILLIS, machine),
                () -> sendToLeader(TransactionForm.encode(restart), restart, PATIENCE_MILLIS));
        return answered.<@Nullable Outcome>thenCompose(answer -> {
            Outcome renewed = answer.get();
            if (renewed.applied()) {
                return CompletableFuture.completedFuture(renewal.outcome(renewed.results()));
            }
            Renewal rest = renewal.withoutSuperseded(renewed, TimeUnit.NANOSECONDS.toMillis(machine.nanos() - sent));
            return rest == null ? CompletableFuture.completedFuture(null) : renew(rest, sent);
        });
    }

    private static @Nullable Answer decode(ByteString reply) {
        if (reply.isEmpty()) {
            return null;
        }
        try (DataInputStream in = new DataInputStream(reply.newInput())) {
            return Answer.decode(in);
        } catch (IOException e) {
            return Answer.refused(Proposal.unknown(String.valueOf(e.getMessage())));
        }
    }
}
