package io.stave.server.replica.feed;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.stave.server.service.ChangedKeys;
import io.stave.server.service.ChangedKeys.Query;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how requests wait for a lagging source. */
@Timeout(60)
class WatchersTest {

    private static final FeedPosition START = FeedPosition.of(1, 5);
    private static final FeedPosition LATEST = FeedPosition.of(1, 9);

    /** A source that has no changes on the first read. */
    private static class LateSource implements Watchers.Source {
        private final AtomicInteger reads = new AtomicInteger();

        @Override
        public CompletableFuture<Long> catchUp() {
            return CompletableFuture.completedFuture(0L);
        }

        @Override
        public CompletableFuture<FeedPosition> follow() {
            return CompletableFuture.completedFuture(LATEST);
        }

        @Override
        public CompletableFuture<ChangePage> read(FeedPosition after, byte[] prefix, int limit) {
            boolean isFirst = reads.getAndIncrement() == 0;
            return CompletableFuture.completedFuture(new ChangePage(List.of(), isFirst ? after : LATEST, !isFirst));
        }
    }

    private static CompletableFuture<ChangedKeys> startPoll(Executor workers) {
        Watchers watchers = new Watchers(new LateSource(), workers);
        watchers.begin(LATEST);
        return watchers.poll(new Query(Namespace.DEFAULT, new byte[0], START.encode(), 1, TimeUnit.HOURS.toMillis(1)));
    }

    /** With at most two processors, the JDK's default executor starts a thread for each stage. */
    @Test
    void changeFeedReadIsRetriedOnAWorkerThread() throws Exception {
        CompletableFuture<Runnable> step = new CompletableFuture<>();
        CompletableFuture<ChangedKeys> response = startPoll(step::complete);
        Object unused = CompletableFuture.anyOf(step, response).get();
        assertFalse(response.isDone(), "the retry ran on another thread");
        step.get().run();
        assertEquals(LATEST.encode(), response.get().cursor());
    }

    /** Catches up when the test says so. */
    private static final class ManualSource extends LateSource {
        final List<CompletableFuture<Long>> rounds = new ArrayList<>();

        @Override
        public CompletableFuture<Long> catchUp() {
            rounds.add(new CompletableFuture<>());
            return rounds.get(rounds.size() - 1);
        }
    }

    private static Query poll(long waitMillis) {
        return new Query(Namespace.DEFAULT, new byte[0], LATEST.encode(), 10, waitMillis);
    }

    @Test
    void pollsArrivingDuringACatchUpShareTheNextCatchUp() {
        ManualSource source = new ManualSource();
        Watchers watchers = new Watchers(source, Runnable::run);
        watchers.begin(LATEST);
        CompletableFuture<ChangedKeys> first = watchers.poll(poll(0));
        List<CompletableFuture<ChangedKeys>> later = List.of(watchers.poll(poll(0)), watchers.poll(poll(0)));
        source.rounds.get(0).complete(0L);
        assertEquals(List.of(), first.join().changes());

        KeyChange change =
                new KeyChange(NamespacedKey.of(Namespace.DEFAULT, new byte[] {1}), 10, 10, false, Value.NEVER);
        watchers.publish(Slots.ALL, 9, List.of(change), 10, 10);
        source.rounds.get(1).complete(0L);
        later.forEach(page -> assertEquals(1, page.join().changes().size()));
        assertEquals(2, source.rounds.size());
    }

    @Test
    void longPollThatTimesOutReportsTheLagAtThatMoment() {
        ManualSource source = new ManualSource();
        Watchers watchers = new Watchers(source, Runnable::run);
        watchers.begin(LATEST);
        CompletableFuture<ChangedKeys> page = watchers.poll(poll(500));
        source.rounds.get(0).complete(0L);
        assumeFalse(page.isDone(), "the poll timed out before the request was parked");
        while (source.rounds.size() < 2 && !page.isDone()) {
            LockSupport.parkNanos(10_000_000);
            watchers.completeTimedOut();
        }
        source.rounds.get(1).complete(450L);
        assertEquals(450, page.join().lagMillis());
    }

    @Test
    void changeFeedPollFailsIfTheWorkerPoolHasStopped() {
        CompletableFuture<ChangedKeys> response = startPoll(step -> {
            throw new RejectedExecutionException();
        });
        assertThrows(CompletionException.class, response::join);
    }
}
