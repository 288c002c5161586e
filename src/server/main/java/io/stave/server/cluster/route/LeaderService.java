package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.procedures.ProcedureLocks;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The leader's entry point for writes, both local ones and those that another node's {@link LeaderClient} forwards.
 *
 * <p>A forwarded request is an encoded transaction. The reply is in the format of {@link OutcomeCodec}, or empty if the
 * write was not executed and can be retried. An empty request is a read barrier: it completes once this node has
 * applied every acknowledged write.
 */
public final class LeaderService {

    private static final int HANDOVER_GRACE_MILLIS = 20;
    private static final int RESIGN_TIMEOUT_MILLIS = 1_500;

    private static final ByteString YES = ByteString.copyFrom(new byte[] {1});

    private final Supplier<RaftMember> member;
    private final Freshness freshness;
    private final ProcedureLocks locks;

    /** The number of accepted transactions that have not completed. */
    private final AtomicInteger inFlight = new AtomicInteger();

    private volatile boolean resigned;

    /**
     * Creates the service.
     *
     * @param member supplies the local member; throws if its data cannot be trusted
     * @param locks orders writes after the scripts that hold their keys
     */
    LeaderService(Supplier<RaftMember> member, Freshness freshness, ProcedureLocks locks) {
        this.member = member;
        this.freshness = freshness;
        this.locks = locks;
    }

    /** Whether the peer is this node's member. */
    boolean isLocal(PeerId peer) {
        return peer.equals(member.get().self());
    }

    /** Whether this node can confirm that it has all acknowledged writes, as a leader with a quorum can. */
    CompletableFuture<Boolean> isUpToDate() {
        return freshness.catchUp().thenApply(result -> result instanceof Attempt.Done);
    }

    /** Checks the quota and appends a transaction to the log. */
    CompletableFuture<Attempt<Outcome>> accept(byte[] entry, ServiceTransaction transaction) {
        RaftMember here = member.get();
        ServiceException refusal = here.isLeader() ? here.replica().checkQuota(transaction) : null;
        if (refusal != null) {
            return CompletableFuture.completedFuture(Attempt.failed(refusal));
        }
        inFlight.incrementAndGet();
        CompletableFuture<Attempt<Outcome>> result =
                resigned ? CompletableFuture.completedFuture(Attempt.retry()) : here.append(entry, transaction);
        return result.whenComplete((known, failure) -> inFlight.decrementAndGet());
    }

    /**
     * Transfers leadership without failing requests: writes in flight complete first, and new ones wait for the next
     * leader.
     *
     * @param handOver starts the transfer; returns whether there is a target
     * @param stays whether this node keeps running and may become leader again
     */
    void resign(BooleanSupplier handOver, boolean stays) {
        RaftMember here = member.get();
        if (!here.isLeader()) {
            return;
        }
        resigned = true;
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(RESIGN_TIMEOUT_MILLIS);
        try {
            while (inFlight.get() > 0 && System.nanoTime() - deadline < 0) {
                Thread.sleep(1);
            }
            if (handOver.getAsBoolean()) {
                while (here.leader() == null && System.nanoTime() - deadline < 0) {
                    Thread.sleep(1);
                }
                // Peers learn of the new leader at about the same time, and may have just sent a request here.
                Thread.sleep(HANDOVER_GRACE_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            resigned = !stays;
        }
    }

    /** Handles a peer's request. */
    CompletableFuture<ByteString> reply(ByteString request) {
        if (request.isEmpty()) {
            return isUpToDate().thenApply(is -> is ? YES : ByteString.EMPTY);
        }
        byte[] entry = request.toByteArray();
        ServiceTransaction transaction;
        try {
            transaction = TransactionCodec.read(entry);
        } catch (ServiceException e) {
            return CompletableFuture.completedFuture(encode(Attempt.failed(e)));
        }
        return locks.afterScripts(transaction, () -> encode(accept(entry, transaction)));
    }

    /**
     * Encodes the reply to a forwarded write. If that fails, for example for lack of memory, the reply must not be
     * empty: the peer would send the write again.
     */
    public static CompletableFuture<ByteString> encode(CompletableFuture<Attempt<Outcome>> taken) {
        return taken.thenApply(result -> result instanceof Attempt.Retryable ? ByteString.EMPTY : encode(result))
                .exceptionally(failure -> encode(Attempt.failed(new ServiceException(
                        Reason.OUTCOME_UNKNOWN,
                        "the leader could not send its reply, so this write may have taken effect or not: "
                                + RemoteShard.toServiceException(failure).getMessage()))));
    }

    private static ByteString encode(Attempt<Outcome> result) {
        return UnsafeByteOperations.unsafeWrap(OutcomeCodec.encode(result));
    }
}
