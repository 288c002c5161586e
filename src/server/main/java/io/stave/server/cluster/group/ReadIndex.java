package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Batches Raft ReadIndex requests for linearizable reads. Each request makes the leader confirm its leadership with a
 * quorum. Only one is in flight at a time, and it serves all callers that arrived before it was sent.
 */
final class ReadIndex {

    private static final int TIMEOUT_MILLIS = 2_000;
    private static final byte[] NO_CONTEXT = {};

    private final Node node;

    /** The callers served by one request. */
    private static final class Round {
        private final List<CompletableFuture<Status>> waiting = new ArrayList<>();
        private boolean ended;
    }

    // Guarded by this: the callers that arrived after the request in flight; null if none is in flight.
    private @Nullable Round next;

    ReadIndex(Node node) {
        this.node = node;
    }

    /**
     * Completes when this node has applied every write acknowledged before the call, and fails if that cannot be
     * confirmed. Callers complete in arrival order.
     */
    CompletableFuture<Status> reached() {
        CompletableFuture<Status> own = new CompletableFuture<>();
        Round round;
        synchronized (this) {
            if (next != null) {
                next.waiting.add(own);
                return own;
            }
            round = new Round();
            round.waiting.add(own);
            next = new Round();
        }
        send(round);
        return own;
    }

    private void send(Round round) {
        try {
            node.readIndex(NO_CONTEXT, new ReadIndexClosure(TIMEOUT_MILLIS) {
                @Override
                public void run(Status status, long index, byte @Nullable [] context) {
                    if (status.isOk()) {
                        end(round, one -> one.complete(status));
                    } else {
                        fail(round, new ServiceException(Reason.UNAVAILABLE, String.valueOf(status.getErrorMsg())));
                    }
                }
            });
        } catch (RuntimeException | OutOfMemoryError e) { // otherwise no further request would ever be sent
            fail(round, e);
        }
    }

    private void fail(Round round, Throwable failure) {
        end(round, one -> one.completeExceptionally(failure));
    }

    /**
     * Completes a round. Its result is too old for later callers, whose request is sent only after this round's callers
     * have read, to preserve order. A request that could not be sent also times out, so this may be called twice.
     */
    private void end(Round round, Consumer<CompletableFuture<Status>> completion) {
        synchronized (this) {
            if (round.ended) {
                return;
            }
            round.ended = true;
        }
        round.waiting.forEach(completion);
        Round following;
        synchronized (this) {
            following = Objects.requireNonNull(next);
            next = following.waiting.isEmpty() ? null : new Round();
        }
        if (!following.waiting.isEmpty()) {
            send(following);
        }
    }
}
