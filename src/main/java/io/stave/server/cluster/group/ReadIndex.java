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
 * Tells when a node has all that was acknowledged before somebody asked, wherever. For that the leader has to hear from
 * a majority that it still leads: one question at a time does for all who came before it.
 */
final class ReadIndex {

    private static final int PATIENCE_MILLIS = 2_000;
    private static final byte[] NOTHING = {};

    private final Node node;

    /** Those for whom one question does. */
    private static final class Round {
        private final List<CompletableFuture<Status>> waiting = new ArrayList<>();
        private boolean ended;
    }

    // Guarded by this: who came after the question under way, which there is if this is not null.
    private @Nullable Round next;

    ReadIndex(Node node) {
        this.node = node;
    }

    /** Completes when the node has it, for whoever came first first; fails if that cannot be known. */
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
        ask(round);
        return own;
    }

    private void ask(Round round) {
        try {
            node.readIndex(NOTHING, new ReadIndexClosure(PATIENCE_MILLIS) {
                @Override
                public void run(Status status, long index, byte @Nullable [] context) {
                    if (status.isOk()) {
                        end(round, one -> one.complete(status));
                    } else {
                        fail(round, new ServiceException(Reason.UNAVAILABLE, String.valueOf(status.getErrorMsg())));
                    }
                }
            });
        } catch (RuntimeException | OutOfMemoryError e) { // or nobody would ask any more
            fail(round, e);
        }
    }

    private void fail(Round round, Throwable failure) {
        end(round, one -> one.completeExceptionally(failure));
    }

    /**
     * Gives those who wait their answer, which is too old for those who came later. It is asked for these when the
     * others have read, to keep the order. A question that could not be asked also times out, and ends only once.
     */
    private void end(Round round, Consumer<CompletableFuture<Status>> answer) {
        synchronized (this) {
            if (round.ended) {
                return;
            }
            round.ended = true;
        }
        round.waiting.forEach(answer);
        Round following;
        synchronized (this) {
            following = Objects.requireNonNull(next);
            next = following.waiting.isEmpty() ? null : new Round();
        }
        if (!following.waiting.isEmpty()) {
            ask(following);
        }
    }
}
