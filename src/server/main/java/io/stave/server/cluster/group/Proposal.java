package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import io.stave.server.cluster.wire.TransferThrottle;
import io.stave.server.service.Attempt;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A write that this node has proposed to Raft as the leader. Holds the future for its result until the entry is applied
 * or JRaft reports a failure.
 */
public final class Proposal implements Closure {

    private final CompletableFuture<Attempt<Outcome>> result = new CompletableFuture<>();
    private final TransferThrottle throttle;
    private final long begun = System.nanoTime();

    /** Creates a proposal that reports its latency to {@code throttle}. */
    public Proposal(TransferThrottle throttle) {
        this.throttle = throttle;
    }

    public CompletableFuture<Attempt<Outcome>> result() {
        return result;
    }

    /** Runs an action if the write is applied. If registered before the write is proposed, actions run in log order. */
    void whenApplied(Consumer<Outcome> action) {
        var unused = result.thenAccept(attempt -> {
            if (attempt instanceof Attempt.Done<Outcome> done) {
                action.accept(done.value());
            }
        });
    }

    /** Called by {@link ReplicaStateMachine} once the entry is committed and applied. */
    void applied(Attempt<Outcome> applied) {
        throttle.recordWriteLatency(System.nanoTime() - begun);
        result.complete(applied);
    }

    /** Called by JRaft in every other case. The entry may be in the log, unless the status rules that out. */
    @Override
    public void run(Status status) {
        if (JRaftInternals.wasNotAppended(status)) {
            result.complete(Attempt.retry());
        } else if (status.getRaftError() == RaftError.EBUSY) {
            result.complete(Attempt.failed(busy()));
        } else {
            result.complete(Attempt.failed(unknown(String.valueOf(status.getErrorMsg()))));
        }
    }

    /** The error for a write that was rejected because too many are pending. */
    public static ServiceException busy() {
        return new ServiceException(
                Reason.BUSY, "the cluster has too many pending writes; nothing was written, try again soon");
    }

    /** The error for a write that may or may not have been applied. */
    public static ServiceException unknown(String why) {
        return new ServiceException(
                Reason.OUTCOME_UNKNOWN,
                "the leader was lost during this write, which may have taken effect or not: " + why);
    }

    /** For a write that was applied, but whose TTL cannot be guaranteed from now on: a lock must not be relied on. */
    public static ServiceException mayHaveExpired(String why) {
        return new ServiceException(Reason.OUTCOME_UNKNOWN, "written, but the key may have expired already: " + why);
    }
}
