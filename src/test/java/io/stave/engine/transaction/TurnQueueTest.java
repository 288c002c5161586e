package io.stave.engine.transaction;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.transaction.TurnQueue.Turn;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests who waits for whom, with turns that are either endless or so short that every running holder is slow. */
class TurnQueueTest {

    private static final long DAY = TimeUnit.DAYS.toNanos(1);

    private final Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), false);
    private final TurnQueue endless = new TurnQueue(DAY, DAY, 0);

    @AfterEach
    void close() {
        store.close();
    }

    private TransactionAttempt attempt(int read, int written) {
        TransactionAttempt attempt = new TransactionAttempt(new ApiBackend(store));
        attempt.contains(new byte[] {(byte) read});
        attempt.write(new byte[] {(byte) written}, new byte[0], WriteOptions.defaults());
        return attempt;
    }

    private Turn holding(TurnQueue queue, TransactionAttempt attempt) {
        Turn turn = queue.newTurn(store, null);
        turn.afterConflict(attempt, 1);
        return turn;
    }

    private boolean mustWait(TurnQueue queue, TransactionAttempt attempt) {
        return queue.newTurn(store, null).mustWait(attempt);
    }

    @Test
    void onlyWritesOfWhatAHolderHasReadWait() {
        try (Turn holder = holding(endless, attempt(1, 2))) {
            assertTrue(mustWait(endless, attempt(9, 1)));
            assertFalse(mustWait(endless, attempt(1, 9)));
            assertFalse(mustWait(endless, attempt(2, 2)));
            assertFalse(endless.newTurn(new Object(), null).mustWait(attempt(9, 1)), "another store");
        }
        assertFalse(mustWait(endless, attempt(9, 1)));
    }

    @Test
    void sleepingHolderMayBeOvertaken() throws Exception {
        Background<Turn> second;
        try (Turn first = holding(endless, attempt(1, 2))) {
            second = Background.run(() -> holding(endless, attempt(2, 3))).awaitWaiting();
            assertFalse(second.done(), "the first could invalidate it");
            assertFalse(mustWait(endless, attempt(9, 2)));
        }
        try (Turn running = second.join()) {
            assertTrue(mustWait(endless, attempt(9, 2)));
        }
    }

    /** Otherwise it would wait for its own thread. */
    @Test
    void innerCallWaitsNeitherForItsOuterCallNorForThoseAfterIt() throws Exception {
        Background<Turn> waiter;
        try (Turn outer = holding(endless, attempt(1, 1))) {
            waiter = Background.run(() -> holding(endless, attempt(1, 1))).awaitWaiting();
            try (Turn inner = endless.newTurn(store, outer)) {
                assertFalse(inner.mustWait(attempt(1, 1)));
                inner.afterConflict(attempt(1, 1), 1);
            }
            assertFalse(waiter.done());
        }
        waiter.join().close();
    }

    @Test
    void slowHolderDelaysOnlyTheFirstWaiter() {
        TurnQueue queue = new TurnQueue(1, 1, 0);
        try (Turn slow = holding(queue, attempt(1, 1))) {
            assertTrue(mustWait(queue, attempt(1, 1)));
            holding(queue, attempt(1, 1)).close();
            assertFalse(mustWait(queue, attempt(1, 1)));

            slow.afterConflict(attempt(1, 1), 2);
            assertFalse(mustWait(queue, attempt(1, 1)), "a retry must not restore the claim");
        }
    }

    /** Each attempt is far shorter than a turn, so only going to the end of the queue lets the waiter in. */
    @Test
    void holderThatKeepsLosingLetsWaitersGoFirstAndIsThenNotOvertaken() throws Exception {
        TurnQueue queue = new TurnQueue(DAY, 0, 0);
        try (Turn loser = holding(queue, attempt(1, 2))) {
            Background<Turn> waiter =
                    Background.run(() -> holding(queue, attempt(2, 3))).awaitWaiting();
            Background<Boolean> retry = Background.start(() -> loser.afterConflict(attempt(1, 2), 2));
            try (Turn running = waiter.join()) {
                assertFalse(retry.awaitWaiting().done());
                assertTrue(mustWait(queue, attempt(9, 1)));
            }
            retry.join();
        }
    }

    @Test
    void closeEndsEveryWait() throws Exception {
        try (Turn holder = holding(endless, attempt(1, 1))) {
            Background<Turn> waiter =
                    Background.run(() -> holding(endless, attempt(1, 1))).awaitWaiting();
            endless.close();
            try (Turn woken = waiter.join()) {
                assertFalse(mustWait(endless, attempt(1, 1)));
            }
        }
    }
}
