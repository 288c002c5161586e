package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import io.stave.server.cluster.wire.TransferPace;
import io.stave.server.replica.codec.Answer;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A transaction that this node has given to the log as its leader, until it is applied or nobody knows. */
public final class Proposal implements Closure {

    private final CompletableFuture<@Nullable Answer> answer = new CompletableFuture<>();

    private final TransferPace pace;
    private final long begun = System.nanoTime();

    /**
     * Creates it.
     *
     * @param pace is told how long it took
     */
    public Proposal(TransferPace pace) {
        this.pace = pace;
    }

    /** Completes with null if this node did not lead, and nothing was done. */
    public CompletableFuture<@Nullable Answer> answer() {
        return answer;
    }

    void applied(Answer known) {
        pace.answered(System.nanoTime() - begun);
        answer.complete(known);
    }

    /** Called by the engine where it ends otherwise. The entry may be in the log then, unless this says it is not. */
    @Override
    public void run(Status status) {
        answer.complete(
                JRaftInternals.isNotTaken(status)
                        ? null
                        : Answer.refused(
                                status.getRaftError() == RaftError.EBUSY
                                        ? new ServiceException(
                                                Reason.BUSY,
                                                "more writes arrive than the cluster takes; nothing was written, try "
                                                        + "again soon")
                                        : unknown(String.valueOf(status.getErrorMsg()))));
    }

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
