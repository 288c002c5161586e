package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.cluster.group.ClusterClock;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupReachability;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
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
 * Sends writes to the leader of a Raft group, which may be this node, and retries while there is none.
 *
 * <pre>
 * ClusterService - Router - LocalShard or RemoteShard
 *   LeaderClient                           admits, encodes and retries
 *     [ShardClient - Network - PeerServer - ShardService]   if another node is the leader
 *       LeaderService - RaftMember - Appender               checks, stamps and proposes
 *         RaftLog                          synced on a majority of the members
 *           ReplicaStateMachine - Replica  applies the entry and completes the Proposal
 * </pre>
 *
 * <p>One {@link Attempt} comes back up the same way. {@link Retry} turns it into the outcome, an error or another
 * attempt.
 */
public final class LeaderClient {

    /** Larger entries would delay other writes. Larger values are written in chunks. */
    private static final int MAX_ENTRY_BYTES = 4 << 20;

    /** Limit on the bytes of pending transactions; the same as the memory allowed for requests. */
    private static final long MAX_PENDING_BYTES = HeapBudget.PENDING_WRITES.bytes();

    private static final int OVERHEAD = 512;

    /** Timeout of one attempt. It ignores the request's deadline, since giving up early leaves the outcome unknown. */
    private static final int ATTEMPT_TIMEOUT_MILLIS = 10_000;

    /** The same for a write that the caller can hand off instead. */
    private static final int HAND_OFF_TIMEOUT_MILLIS = 3_000;

    /** A leader drops such a write if it takes longer than this to arrive. */
    private static final int MAX_TRANSIT_MILLIS = 2_000;

    private static final int MAX_CLOCK_SKEW_MILLIS = 500;

    /** How long a renewal waits for a leader: enough for a planned handover. */
    private static final int RENEWAL_MILLIS = 2_000;

    private static final int MAX_EXTENSIONS = 5;

    /** Rejections that come before a transaction is evaluated, and so say nothing about an earlier attempt. */
    private static final Set<Reason> NOT_EVALUATED =
            Set.of(Reason.BUSY, Reason.DISK_FULL, Reason.QUOTA_EXCEEDED, Reason.MOVED);

    private final ShardClient client;
    private final NodeContext node;
    private final NodeHost machine;
    private final ClusterClock clock;
    private final GroupReachability contact;
    private final Supplier<@Nullable PeerId> leads;
    private final @Nullable LeaderService localService;
    private final AtomicLong pendingBytes = new AtomicLong();

    /**
     * Creates a client for one group.
     *
     * @param leads returns the current leader, as far as this node knows
     * @param localService accepts writes when this node is the leader; null if it is not a member of the group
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

    /** Applies a transaction at most once. Fails with {@link Reason#OUTCOME_UNKNOWN} if it may have been applied. */
    public CompletableFuture<Outcome> execute(ServiceTransaction transaction) {
        return execute(transaction, Deadline.ofRequest(machine));
    }

    CompletableFuture<Outcome> execute(ServiceTransaction transaction, Deadline deadline) {
        return admit(
                transaction,
                (entry, sent) -> transaction.isIdempotent()
                        ? new IdempotentWrite(entry, sent, false).send(deadline)
                        : retry(deadline, () -> sendToLeader(entry, sent, ATTEMPT_TIMEOUT_MILLIS)));
    }

    /**
     * Applies an unconditional write that the caller will hand off if the group is unreachable. Once this has failed,
     * no leader accepts the write any more, even if the network still delivers it.
     */
    CompletableFuture<Outcome> executeOrGiveUp(ServiceTransaction write, Deadline deadline) {
        return admit(write, (entry, sent) -> new IdempotentWrite(entry, sent, true).send(deadline));
    }

    /** Encodes a transaction and sends it, unless it is too long or too many are pending. */
    private CompletableFuture<Outcome> admit(
            ServiceTransaction transaction, BiFunction<byte[], ServiceTransaction, CompletableFuture<Outcome>> send) {
        ServiceTransaction sent;
        try {
            sent = compatible(transaction);
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
        byte[] entry = TransactionCodec.encode(sent);
        ServiceException tooLong = tooLong(entry);
        if (tooLong != null) {
            return CompletableFuture.failedFuture(tooLong);
        }
        long bytes = (long) entry.length + OVERHEAD;
        if (pendingBytes.addAndGet(bytes) > MAX_PENDING_BYTES) {
            pendingBytes.addAndGet(-bytes);
            return CompletableFuture.failedFuture(Proposal.busy());
        }
        CompletableFuture<Outcome> done = new CompletableFuture<>();
        var unused = send.apply(entry, sent).whenComplete((outcome, failure) -> {
            pendingBytes.addAndGet(-bytes);
            if (failure == null) {
                done.complete(outcome);
            } else {
                done.completeExceptionally(failure);
            }
        });
        return done;
    }

    /** Rewrites a transaction for the feature version that every node supports. */
    private ServiceTransaction compatible(ServiceTransaction transaction) {
        if (node.featureVersions().has(FeatureVersions.HASHES)) {
            return transaction;
        }
        ServiceTransaction known = transaction.forStringOnlyNodes();
        return node.featureVersions().has(FeatureVersions.LIFETIMES)
                ? known
                : known.at(new ExpiryTimeBase(clock.millis(), 0));
    }

    /** {@return the error for an encoded transaction that is too long to send to a peer; null if it fits} */
    static @Nullable ServiceException tooLong(byte[] transaction) {
        return transaction.length <= MAX_ENTRY_BYTES
                ? null
                : new ServiceException(
                        Reason.VALUE_TOO_LONG,
                        "a cluster accepts at most " + MAX_ENTRY_BYTES + " bytes in one transaction, but this one has "
                                + transaction.length + "; send less at a time");
    }

    /** Retries a request that needs a leader. Gives up sooner if the group has been unreachable for a while. */
    <T> CompletableFuture<T> retry(Deadline deadline, Supplier<CompletableFuture<Attempt<T>>> attempt) {
        return Retry.until(deadline.within(contact.timeoutMillis()), attempt, () -> {
            contact.onTimeout();
            return new ServiceException(Reason.UNAVAILABLE, problem() + "; nothing was written");
        });
    }

    /** Makes one attempt, locally or on the node that is believed to be the leader. */
    private CompletableFuture<Attempt<Outcome>> sendToLeader(
            byte[] entry, ServiceTransaction transaction, long millis) {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(Attempt.retry());
        }
        CompletableFuture<Attempt<Outcome>> result;
        try {
            result = localService != null && localService.isLocal(leader)
                    ? withTimeout(localService.accept(entry, transaction), millis, MAX_EXTENSIONS)
                    : forward(leader.getEndpoint(), entry, transaction, millis);
        } catch (OutOfMemoryError e) { // The write may be in flight all the same.
            result = CompletableFuture.failedFuture(e);
        }
        return result.exceptionally(LeaderClient::unknown);
    }

    /** Extends the timeout while entries are arriving at followers. Forwarded writes are timed by their connection. */
    private CompletableFuture<Attempt<Outcome>> withTimeout(
            CompletableFuture<Attempt<Outcome>> result, long millis, int extensions) {
        CompletableFuture<Attempt<Outcome>> limited = result.copy();
        machine.completeOnTimeout(
                limited, millis, Attempt.failed(Proposal.unknown("a quorum did not acknowledge it in time")));
        return limited.thenCompose(known -> !result.isDone() && extensions > 0 && client.isSending()
                ? withTimeout(result, millis, extensions - 1)
                : limited);
    }

    private CompletableFuture<Attempt<Outcome>> forward(
            Endpoint leader, byte[] entry, ServiceTransaction transaction, long millis) {
        ByteString request = UnsafeByteOperations.unsafeWrap(entry);
        long sent = machine.nanos();
        return client.send(leader, ShardClient.WRITE, request, millis, !transaction.hasTimes())
                .thenApply(LeaderClient::decode)
                .exceptionallyCompose(failure -> {
                    ByteString late = ShardClient.lateReply(failure);
                    return late == null
                            ? CompletableFuture.failedFuture(failure)
                            : renew(transaction, decode(late), sent);
                });
    }

    /** Decodes a reply of {@link LeaderService}. */
    private static Attempt<Outcome> decode(ByteString reply) {
        if (reply.isEmpty()) {
            return Attempt.retry();
        }
        try (DataInputStream in = new DataInputStream(reply.newInput())) {
            return OutcomeCodec.decode(in);
        } catch (IOException e) {
            return unknown(e);
        }
    }

    private static Attempt<Outcome> unknown(Throwable failure) {
        return Attempt.failed(Proposal.unknown(ServiceException.describe(failure)));
    }

    /** Restarts the TTLs of a write that was sent at a time of {@link NodeHost#nanos}, and whose reply was delayed. */
    CompletableFuture<Attempt<Outcome>> renew(ServiceTransaction transaction, Attempt<Outcome> late, long sent) {
        Renewal renewal = late instanceof Attempt.Done<Outcome> done ? Renewal.of(transaction, done.value()) : null;
        if (renewal == null) {
            return CompletableFuture.completedFuture(late);
        }
        return renew(renewal, sent)
                .handle((outcome, failure) -> failure == null ? Attempt.done(outcome) : Attempt.failed(notRenewed()));
    }

    /** Fails if a key may have expired. */
    private CompletableFuture<Outcome> renew(Renewal renewal, long sent) {
        if (renewal.isEmpty()) {
            return CompletableFuture.completedFuture(renewal.outcome(List.of()));
        }
        ServiceTransaction restart = renewal.transaction();
        CompletableFuture<Outcome> executed = retry(
                Deadline.in(RENEWAL_MILLIS, machine),
                () -> sendToLeader(TransactionCodec.encode(restart), restart, ATTEMPT_TIMEOUT_MILLIS));
        return executed.thenCompose(renewed -> {
            if (renewed.applied()) {
                return CompletableFuture.completedFuture(renewal.outcome(renewed.results()));
            }
            Renewal rest = renewal.withoutSuperseded(renewed, TimeUnit.NANOSECONDS.toMillis(machine.nanos() - sent));
            return rest == null ? CompletableFuture.failedFuture(notRenewed()) : renew(rest, sent);
        });
    }

    static ServiceException notRenewed() {
        return Proposal.mayHaveExpired("its reply was delayed");
    }

    /** A write that is harmless to apply twice, and so is also retried when its outcome is unknown. */
    private final class IdempotentWrite {
        private final byte[] entry;
        private final ServiceTransaction transaction;
        private final boolean givesUp;

        /** The error of the last attempt with an unknown outcome, or of a later one that was evaluated. */
        private volatile @Nullable ServiceException error;

        /** If {@link #givesUp}: until when a leader may still accept an attempt whose outcome is unknown. */
        private volatile long inFlightUntil;

        IdempotentWrite(byte[] entry, ServiceTransaction transaction, boolean givesUp) {
            this.entry = entry;
            this.transaction = transaction;
            this.givesUp = givesUp;
        }

        CompletableFuture<Outcome> send(Deadline deadline) {
            CompletableFuture<Outcome> done = new CompletableFuture<>();
            var unused = retry(deadline, this::attempt).whenComplete((outcome, failure) -> {
                ServiceException reported = error;
                long left = inFlightUntil + MAX_CLOCK_SKEW_MILLIS - clock.millis();
                if (failure == null) {
                    done.complete(outcome);
                } else if (reported == null) {
                    done.completeExceptionally(failure);
                } else if (givesUp && left > 0) {
                    machine.schedule(left, () -> done.completeExceptionally(reported));
                } else {
                    done.completeExceptionally(reported);
                }
            });
            return done;
        }

        private CompletableFuture<Attempt<Outcome>> attempt() {
            byte[] next = error == null ? entry : entry.clone(); // A log may hold these bytes, which must not change.
            long until = clock.millis() + MAX_TRANSIT_MILLIS;
            if (givesUp) {
                if (contact.isLost()) {
                    return CompletableFuture.failedFuture(new ServiceException(
                            Reason.UNAVAILABLE, GroupContext.displayName(client.group()) + " is unreachable"));
                }
                TransactionCodec.expire(next, until);
            }
            return sendToLeader(next, transaction, givesUp ? HAND_OFF_TIMEOUT_MILLIS : ATTEMPT_TIMEOUT_MILLIS)
                    .thenApply(result -> {
                        if (result instanceof Attempt.Failed<Outcome> failed
                                && !NOT_EVALUATED.contains(failed.error().reason())) {
                            error = failed.error();
                        }
                        if (result.failedWith(Reason.OUTCOME_UNKNOWN)) {
                            inFlightUntil = until;
                            return Attempt.retry();
                        }
                        return result;
                    });
        }
    }

    NodeHost machine() {
        return machine;
    }

    /** Tracks whether the group is reachable. */
    GroupReachability contact() {
        return contact;
    }

    /** Probes the leader if {@link #contact} asks for it. Called once per second. */
    void checkContact() {
        if (!contact.isProbeDue()) {
            return;
        }
        long now = contact.now();
        try {
            var unused = probeLeader().thenAccept(confirmed -> {
                if (confirmed) {
                    contact.heard(now);
                }
            });
        } catch (ServiceException e) {
            // This node was removed or stopped.
        }
    }

    /** Whether the leader can confirm its leadership, regardless of how far the local replica lags. */
    private CompletableFuture<Boolean> probeLeader() {
        PeerId leader = leads.get();
        if (leader == null) {
            return CompletableFuture.completedFuture(false);
        }
        return localService != null && localService.isLocal(leader)
                ? localService.isUpToDate()
                : client.isUpToDate(leader);
    }

    /** Explains why the group does not respond, assuming that it does not. */
    String problem() {
        String group = GroupContext.displayName(client.group());
        try {
            PeerId leader = leads.get();
            return leader == null || (localService != null && localService.isLocal(leader))
                    ? "no node leads " + group + ": a majority has to be up and connected"
                    : leader.getEndpoint() + ", which leads " + group + ", does not answer this node";
        } catch (ServiceException e) {
            return String.valueOf(e.getMessage()); // This node was removed or stopped.
        }
    }
}
