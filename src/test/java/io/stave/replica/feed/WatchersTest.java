package io.stave.replica.feed;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.service.ChangedKeys;
import io.stave.service.ChangedKeys.Query;
import io.stave.service.Namespace;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A source that is behind what was told is asked again after a pause. */
@Timeout(60)
class WatchersTest {

    private static final Position START = Position.of(1, 5);
    private static final Position TOLD = Position.of(1, 9);

    /** Has nothing new when it is read for the first time. */
    private static final class LateSource implements Watchers.Source {
        private final AtomicInteger reads = new AtomicInteger();

        @Override
        public CompletableFuture<Position> follow() {
            return CompletableFuture.completedFuture(TOLD);
        }

        @Override
        public CompletableFuture<Changed> read(Position after, byte[] prefix, int limit) {
            boolean isFirst = reads.getAndIncrement() == 0;
            return CompletableFuture.completedFuture(new Changed(List.of(), isFirst ? after : TOLD, !isFirst));
        }
    }

    private static CompletableFuture<ChangedKeys> ask(Executor workers) {
        Watchers watchers = new Watchers(new LateSource(), workers);
        watchers.begin(TOLD);
        return watchers.ask(new Query(Namespace.DEFAULT, new byte[0], START.encode(), 1, TimeUnit.HOURS.toMillis(1)));
    }

    /** With up to two processors the JDK's default executor starts a thread for each step. */
    @Test
    void theWorkersAskAgain() throws Exception {
        CompletableFuture<Runnable> step = new CompletableFuture<>();
        CompletableFuture<ChangedKeys> answer = ask(step::complete);
        Object unused = CompletableFuture.anyOf(step, answer).get();
        assertFalse(answer.isDone(), "another thread has asked");
        step.get().run();
        assertEquals(TOLD.encode(), answer.get().cursor());
    }

    @Test
    void nobodyWaitsForWorkersThatHaveStopped() {
        CompletableFuture<ChangedKeys> answer = ask(step -> {
            throw new RejectedExecutionException();
        });
        assertThrows(CompletionException.class, answer::join);
    }
}
