package io.stave.engine.transaction;

import static io.stave.engine.support.TestSettings.THREADED;
import static io.stave.engine.transaction.TurnQueue.RETRY_NANOS;
import static io.stave.engine.transaction.TurnQueue.SLEEP_NANOS;
import static io.stave.engine.transaction.TurnQueue.SLOW_NANOS;
import static io.stave.engine.transaction.TurnQueue.TURN_NANOS;
import static io.stave.engine.transaction.TurnQueue.UNQUEUED_NANOS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.common.NanoClock;
import io.stave.engine.common.TransactionCounters;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.transaction.TurnQueue.Turn;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests who waits for whom, and for how long. Time passes only when a test advances it. */
class TurnQueueTest {

    /** A sleep lasts until the test ends it, or an unpark. */
    private static final class Clock implements NanoClock {
        final AtomicLong now = new AtomicLong();
        final Map<Thread, Long> sleepingSince = new ConcurrentHashMap<>();

        @Override
        public long nanos() {
            return now.get();
        }

        @Override
        public void sleep(long nanos) {
            sleepingSince.put(Thread.currentThread(), now.get());
            LockSupport.park();
            sleepingSince.remove(Thread.currentThread());
        }
    }

    private final Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), THREADED);
    private final Clock clock = new Clock();
    private final TransactionCounters counters = new TransactionCounters();
    private final TurnQueue queue = new TurnQueue(clock, counters);

    @AfterEach
    void close() {
        queue.close();
        store.close();
    }

    private static byte[] key(int number) {
        return Codec.INTEGER.encode(number);
    }

    private TransactionAttempt attempt() {
        return new TransactionAttempt(new EngineBackend(((Engine) store).transactions(), false), null);
    }

    private TransactionAttempt attempt(int read, int written) {
        TransactionAttempt attempt = attempt();
        attempt.contains(key(read));
        attempt.write(key(written), new byte[0], WriteOptions.defaults());
        return attempt;
    }

    private Turn holding(TransactionAttempt attempt) {
        Turn turn = queue.newTurn(store, null);
        clock.now.addAndGet(UNQUEUED_NANOS);
        turn.afterConflict(attempt, 1);
        return turn;
    }

    private Background<Turn> waiting(int read, int written) {
        return asleep(Background.run(() -> holding(attempt(read, written))));
    }

    private <T> Background<T> asleep(Background<T> call) {
        Background.await(() -> call.done() || clock.sleepingSince.containsKey(call.thread()));
        assertFalse(call.done(), "it must wait");
        return call;
    }

    /** Ends a waiter's sleep after this long, and waits until it sleeps again or goes on. */
    private void pass(long nanos, Background<?> waiter) {
        long now = clock.now.addAndGet(nanos);
        LockSupport.unpark(waiter.thread());
        Background.await(() -> waiter.done() || clock.sleepingSince.getOrDefault(waiter.thread(), 0L) >= now);
    }

    private void passTurn(Background<?> waiter) {
        for (long time = 0; time < TURN_NANOS; time += SLEEP_NANOS) {
            assertFalse(waiter.done(), "after " + time + " ns");
            pass(SLEEP_NANOS, waiter);
        }
    }

    private boolean mustWait(int written) {
        return queue.newTurn(store, null).mustWait(attempt(-1, written));
    }

    /** Many of them turn the index on. */
    private void addUnrelatedClaims(int count) {
        for (int i = 0; i < count; i++) {
            holding(attempt(-10 - i, -10 - i));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 200})
    void onlyWritesOfWhatAHolderHasReadWait(int unrelatedClaims) {
        try (Turn unrelated = holding(attempt(7, 7));
                Turn holder = holding(attempt(1, 2))) {
            addUnrelatedClaims(unrelatedClaims);
            assertTrue(mustWait(1));
            assertFalse(mustWait(9));
            assertFalse(mustWait(2));
            assertFalse(queue.newTurn(new Object(), null).mustWait(attempt(9, 1)), "another store");
        }
        assertFalse(mustWait(1));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 200})
    void sleepingHolderMayBeOvertaken(int unrelatedClaims) throws Exception {
        addUnrelatedClaims(unrelatedClaims);
        Background<Turn> second;
        try (Turn first = holding(attempt(1, 2));
                Turn unrelated = holding(attempt(7, 7))) {
            second = waiting(2, 3);
            assertFalse(mustWait(2));
        }
        try (Turn running = second.join()) {
            assertTrue(mustWait(2));
        }
    }

    /** Otherwise it would wait for its own thread. */
    @Test
    void innerCallWaitsNeitherForItsOuterCallNorForThoseAfterIt() throws Exception {
        Background<Turn> waiter;
        try (Turn outer = holding(attempt(1, 1))) {
            waiter = waiting(1, 1);
            try (Turn inner = queue.newTurn(store, outer)) {
                assertFalse(inner.mustWait(attempt(1, 1)));
                clock.now.addAndGet(UNQUEUED_NANOS);
                inner.afterConflict(attempt(1, 1), 1);
            }
            assertFalse(waiter.done());
        }
        waiter.join().close();
    }

    @Test
    void quickCallRetriesWithoutEnteringTheQueue() {
        try (Turn quick = queue.newTurn(store, null)) {
            clock.now.addAndGet(UNQUEUED_NANOS / 2);
            quick.afterConflict(attempt(1, 1), 1);
            assertFalse(mustWait(1));
            clock.now.addAndGet(UNQUEUED_NANOS / 2);
            quick.afterConflict(attempt(1, 1), 2);
            assertTrue(mustWait(1));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void wholeRangeIsClaimedAfterSeveralConflictsOrASlowAttempt(boolean slow) {
        store.put(key(1), new byte[0]);
        try (TransactionAttempt head = attempt();
                Turn reader = queue.newTurn(store, null)) {
            assertNotNull(head.range(key(0), key(100)).first());
            clock.now.addAndGet(slow ? SLOW_NANOS : SLOW_NANOS / 2);
            reader.afterConflict(head, 1);
            assertTrue(mustWait(0));
            assertEquals(slow, mustWait(50));
            reader.afterConflict(head, TurnQueue.CONFLICTS_UNTIL_WHOLE_RANGES);
            assertTrue(mustWait(50));
        }
    }

    @Test
    void slowHolderDelaysOnlyTheFirstWaiter() throws Exception {
        try (Turn slow = holding(attempt(1, 1))) {
            Background<Turn> waiter = waiting(1, 1);
            passTurn(waiter);
            waiter.join().close();
            assertFalse(mustWait(1));
            slow.afterConflict(attempt(1, 1), 2);
            assertFalse(mustWait(1), "a retry must not restore the claim");
        }
        assertEquals(1, counters.timeouts.sum());
        assertTrue(counters.queuedNanos.sum() >= TURN_NANOS);
    }

    @Test
    void pauseOfTheProcessLeavesAFunctionItsFiveSeconds() throws Exception {
        Background<Turn> waiter;
        try (Turn holder = holding(attempt(1, 1))) {
            waiter = waiting(1, 1);
            pass(100 * TURN_NANOS, waiter);
            for (long time = 0; time < TimeUnit.SECONDS.toNanos(5); time += SLEEP_NANOS) {
                pass(SLEEP_NANOS, waiter);
            }
            assertFalse(waiter.done());
        }
        waiter.join().close();
        assertEquals(0, counters.timeouts.sum());
    }

    /** None of the functions returns, as if each needed a lock that the last caller holds. */
    @Test
    void blockedFunctionsCostAWaiterOneTimeoutInTotal() throws Exception {
        try (Turn first = holding(attempt(1, 1))) {
            Background<Turn> second = waiting(1, 1);
            Background<Turn> third = waiting(1, 1);
            Background<Turn> last = waiting(1, 1);
            passTurn(second);
            try (Turn turn = last.join()) {
                assertFalse(turn.mustWait(attempt(1, 1)));
            }
            assertFalse(mustWait(1), "nor does its next call wait");

            third.join().afterConflict(attempt(1, 1), 2);
            assertTrue(mustWait(1), "a function that does return gets its place back");
        }
        assertEquals(1, counters.timeouts.sum());
    }

    /** Each attempt is far shorter than a turn, so only going to the end of the queue lets the waiter in. */
    @Test
    void holderThatKeepsLosingLetsWaitersGoFirstAndIsThenNotOvertaken() throws Exception {
        try (Turn loser = holding(attempt(1, 2))) {
            Background<Turn> waiter = waiting(2, 3);
            clock.now.addAndGet(RETRY_NANOS / 2);
            loser.afterConflict(attempt(1, 2), 2);
            assertFalse(waiter.done());
            clock.now.addAndGet(RETRY_NANOS / 2);
            Background<Boolean> retry = Background.start(() -> loser.afterConflict(attempt(1, 2), 3));
            try (Turn running = waiter.join()) {
                asleep(retry);
                assertTrue(mustWait(1));
            }
            retry.join();
        }
    }

    @Test
    void claimHasOnlyTheKeysOfTheLastAttempt() {
        try (Turn holder = holding(attempt(1, 1))) {
            holder.afterConflict(attempt(2, 2), 2);
            assertFalse(mustWait(1));
            assertTrue(mustWait(2));
        }
    }

    @Test
    void largeClaimDelaysNoWriteBetweenItsKeys() {
        TransactionAttempt large = attempt();
        for (int i = 0; i < 20 * Footprint.MAX_OUTLINE_RANGES; i++) {
            large.contains(key(100 * i));
        }
        assertTrue(Footprint.of(large, false).readOutline().size() <= Footprint.MAX_OUTLINE_RANGES);
        addUnrelatedClaims(200);
        try (Turn holder = holding(large)) {
            for (int i = 0; i < 20 * Footprint.MAX_OUTLINE_RANGES; i++) {
                assertTrue(mustWait(100 * i));
                assertFalse(mustWait(100 * i + 1));
            }
        }
    }

    @Test
    void commitIsNotComparedWithUnrelatedClaims() {
        Claims claims = new Claims();
        for (int i = 0; i < 1000; i++) {
            Claim claim = new Claim(store, i, i, true);
            claim.footprint = Footprint.of(attempt(2 * i, 2 * i), false);
            claims.put(claim);
        }
        AtomicInteger comparisons = new AtomicInteger();
        Set<ByteBuffer> written = new HashSet<>(Set.of(ByteBuffer.wrap(key(999)))) {
            @Override
            public Iterator<ByteBuffer> iterator() {
                comparisons.incrementAndGet();
                return super.iterator();
            }
        };
        assertFalse(claims.anyInvalidatedBy(store, written, Long.MAX_VALUE, false));
        assertTrue(comparisons.get() <= 2, comparisons + " comparisons");
    }

    @Test
    void closeEndsEveryWait() throws Exception {
        try (Turn holder = holding(attempt(1, 1))) {
            Background<Turn> waiter = waiting(1, 1);
            queue.close();
            try (Turn woken = waiter.join()) {
                assertFalse(mustWait(1));
            }
        }
    }
}
