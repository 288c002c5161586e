package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.stave.server.cluster.group.Member;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.replica.procedures.Turns;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The leader's entry point for writes, both local ones and those that another node's {@link LeaderClient} forwards.
 *
 * <p>A forwarded request is an encoded transaction. The reply is in the format of {@link OutcomeCodec}, or empty if the
 * write was not executed and can be retried. An empty request asks for a reply once this node has every acknowledged
 * write.
 */
public final class LeaderService {

    private static final int PAUSE_MILLIS = 20;
    private static final int RESIGN_MILLIS = 1_500;

    private static final ByteString YES = ByteString.copyFrom(new byte[] {1});

    private final Supplier<Member> member;
    private final Freshness freshness;
    private final Turns turns;

    /** Transactions that were taken and are not answered yet. */
    private final AtomicInteger taken = new AtomicInteger();

    private volatile boolean resigned;

    /**
     * Creates it.
     *
     * @param member this node's part of the group; throws where its data is not to be trusted
     * @param turns whose turn it is among those who change the same keys
     */
    LeaderService(Supplier<Member> member, Freshness freshness, Turns turns) {
        this.member = member;
        this.freshness = freshness;
        this.turns = turns;
    }

    /** Whether this is the node of a member. */
    boolean isAt(PeerId peer) {
        return peer.equals(member.get().self());
    }

    /** Whether this node has all that was acknowledged, which it knows if it leads. */
    CompletableFuture<Boolean> isUpToDate() {
        return freshness.catchUp().thenApply(result -> result instanceof Attempt.Done);
    }

    /** Checks the quota and appends a transaction to the log. */
    CompletableFuture<Attempt<Outcome>> take(byte[] entry, Transaction transaction) {
        Member here = member.get();
        ServiceException refusal = here.leads() ? here.replica().refusal(transaction) : null;
        if (refusal != null) {
            return CompletableFuture.completedFuture(Attempt.failed(refusal));
        }
        taken.incrementAndGet();
        CompletableFuture<Attempt<Outcome>> result =
                resigned ? CompletableFuture.completedFuture(Attempt.retry()) : here.append(entry, transaction);
        return result.whenComplete((known, failure) -> taken.decrementAndGet());
    }

    /**
     * Has another node lead, so that nobody notices that this one stops: what comes now waits for the next leader, and
     * what is under way is answered before.
     *
     * @param handOver tells another one to lead; returns whether there is one
     * @param stays whether this node goes on, and may lead again
     */
    void resign(BooleanSupplier handOver, boolean stays) {
        Member here = member.get();
        if (!here.leads()) {
            return;
        }
        resigned = true;
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(RESIGN_MILLIS);
        try {
            while (taken.get() > 0 && System.nanoTime() - deadline < 0) {
                Thread.sleep(1);
            }
            if (handOver.getAsBoolean()) {
                while (here.leader() == null && System.nanoTime() - deadline < 0) {
                    Thread.sleep(1);
                }
                // The others hear of it at the same time, and may have asked this node just before.
                Thread.sleep(PAUSE_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            resigned = !stays;
        }
    }

    /** Answers what another node has asked of this one. */
    CompletableFuture<ByteString> reply(ByteString request) {
        if (request.isEmpty()) {
            return isUpToDate().thenApply(is -> is ? YES : ByteString.EMPTY);
        }
        byte[] entry = request.toByteArray();
        Transaction transaction;
        try {
            transaction = TransactionForm.read(entry);
        } catch (ServiceException e) {
            return CompletableFuture.completedFuture(encode(Attempt.failed(e)));
        }
        return turns.afterScripts(transaction, () -> encode(take(entry, transaction)));
    }

    /**
     * Encodes the reply to a forwarded write. If that fails, for example for lack of memory, the reply must not be
     * empty: the peer would send the write again.
     */
    public static CompletableFuture<ByteString> encode(CompletableFuture<Attempt<Outcome>> taken) {
        return taken.thenApply(result -> result instanceof Attempt.Retryable ? ByteString.EMPTY : encode(result))
                .exceptionally(failure -> encode(Attempt.failed(new ServiceException(
                        Reason.OUTCOME_UNKNOWN,
                        "the leader could not send its answer, and this write may have taken effect or not: "
                                + RemoteShard.refusal(failure).getMessage()))));
    }

    private static ByteString encode(Attempt<Outcome> result) {
        return UnsafeByteOperations.unsafeWrap(OutcomeCodec.encode(result));
    }
}
