package io.stave.engine.transaction;

import io.stave.engine.common.NanoClock;
import io.stave.engine.common.TransactionCounters;
import io.stave.engine.lock.Interrupts;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The queue that keeps transactions and updates from starving each other. It only decides who goes next; correctness
 * rests on the conditions of the commit. Without conflicts it stays empty, and plain writes never enter it.
 *
 * <p>Locks on keys would not do, because the key that invalidates a range need not exist yet. Instead, a call that has
 * to retry draws a ticket and makes a {@link Claim} on its {@link Footprint}, until its commit is admitted to the log.
 * Then:
 *
 * <ul>
 *   <li>It waits for conflicting claims with older tickets. Waits never point to younger ones, so they form no cycle. A
 *       call inside another's function shares its ticket, so this also holds for them, and across stores.
 *   <li>A call without a ticket draws one if its commit would invalidate a claim whose holder is running. It may
 *       overtake a holder that is still asleep, which keeps the store busy while that one wakes up.
 * </ul>
 *
 * <p>So nothing in the queue invalidates the oldest call once its claim covers what it reads.
 *
 * <p><b>Slow holders.</b> A waiter revokes a claim whose holder keeps it waiting for a whole turn in one attempt,
 * because that function may itself be waiting for the waiter. The claim is never restored, so it delays other calls
 * only once. The functions behind it may be about to block in the same way. So every call that waits for it, directly
 * or not, makes one attempt outside the queue, and returns only if that attempt ends in a conflict. A holder that keeps
 * losing to plain writes goes to the end of the queue instead, where it cannot be overtaken.
 *
 * <p>DESIGN.md gives the measurements behind the thresholds.
 */
public final class TurnQueue {

    /** The five seconds that a function may take, and time for its commit. */
    static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(6);

    /** A turn is counted in sleeps of this length, so a pause of the process takes at most one of them from it. */
    static final long SLEEP_NANOS = TURN_NANOS / 12;

    /** A holder that has had its turn for longer than this goes to the end of the queue after a conflict. */
    static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * After this many conflicts, whole ranges are claimed and not only the parts that were read. Claiming them at once
     * would make the producers of a queue wait for its consumers; never claiming them would let a reader chase a moving
     * head forever.
     */
    static final int CONFLICTS_UNTIL_WHOLE_RANGES = 4;

    /** A call retries without a ticket for this long, since each sleeper in the queue makes the next call sleep too. */
    static final long UNQUEUED_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    /** An attempt that takes this long is too expensive to repeat that often, and claims whole ranges at once. */
    static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private static final long NO_TICKET = Long.MAX_VALUE;
    private static final AtomicLong TICKETS = new AtomicLong();

    private final Claims claims = new Claims();
    private final NanoClock clock;
    private final TransactionCounters counters;
    private volatile boolean closed;

    public TurnQueue(NanoClock clock, TransactionCounters counters) {
        this.clock = clock;
        this.counters = counters;
    }

    TransactionCounters counters() {
        return counters;
    }

    /**
     * Returns the turn of a new call, which is not in the queue yet.
     *
     * @param store only calls on the same store conflict
     * @param outer the turn of the call whose function this thread is running, or null
     */
    Turn newTurn(Object store, @Nullable Turn outer) {
        return new Turn(store, outer == null ? NO_TICKET : outer.ticket());
    }

    /** Ends all waits, now and later. The store is closed, so the calls fail when they go on. */
    public void close() {
        closed = true;
        claims.forEach(claim -> end(claim, Claim.State.RELEASED));
    }

    /** Returns false if the claim had already ended. */
    private boolean end(Claim claim, Claim.State state) {
        boolean held = claim.end(state);
        try {
            claims.remove(claim);
        } finally {
            claim.wakeWaiters(); // last, because a woken thread may take this one's processor
        }
        return held;
    }

    /** One call's place in the queue, across all its attempts. Used only by the thread of that call. */
    final class Turn implements AutoCloseable {

        private final Object store;
        private final long outerTicket;
        private final long began = clock.nanos();
        private long attemptBegan = began;

        /** The ticket that the call has drawn. It outlasts the claim during an attempt outside the queue. */
        private long ticket = NO_TICKET;

        private @Nullable Claim claim;

        /** When the claim's first attempt began. */
        private long heldSince;

        private boolean requeued;
        private boolean forfeited;

        /** Whether the current attempt ignores the queue, because a claim ahead of it was revoked. */
        private boolean outside;

        private long queuedNanos;

        private Turn(Object store, long outerTicket) {
            this.store = store;
            this.outerTicket = outerTicket;
        }

        private long ticket() {
            return Math.min(ticket, outerTicket);
        }

        /** The total time that this call has waited for others. */
        long queuedNanos() {
            return queuedNanos;
        }

        /** Waits for the calls that go first, if the attempt's writes would invalidate one of them. */
        void beforeCommit(TransactionAttempt attempt, int conflicts) {
            if (claim != null && claim.state() == Claim.State.REVOKED) {
                close();
            }
            if (mustWait(attempt)) {
                await(attempt, conflicts);
            }
        }

        boolean mustWait(TransactionAttempt attempt) {
            return !outside && claims.anyInvalidatedBy(store, attempt.keysWritten(), ticket(), claim != null);
        }

        /** Claims what a failed attempt has read and written, and waits until the next one may start. */
        void afterConflict(TransactionAttempt attempt, int conflicts) {
            outside = false;
            if (claim == null && clock.nanos() - began < UNQUEUED_NANOS) {
                return;
            }
            if (claim != null && clock.nanos() - heldSince >= RETRY_NANOS) {
                close();
                requeued = true;
            }
            await(attempt, conflicts);
        }

        private void await(TransactionAttempt attempt, int conflicts) {
            boolean slow = clock.nanos() - attemptBegan >= SLOW_NANOS;
            Footprint footprint = Footprint.of(attempt, conflicts >= (slow ? 1 : CONFLICTS_UNTIL_WHOLE_RANGES));
            boolean first = claim == null;
            Claim own = claim == null ? newClaim() : claim;
            claim = own;
            own.footprint = footprint;
            if (!forfeited) {
                claims.put(own);
            }
            for (Claim other = claims.predecessor(own); other != null && !closed; other = claims.predecessor(own)) {
                own.running = false;
                if (!awaitEnd(other)) {
                    leaveQueue(own);
                    break;
                }
            }
            attemptBegan = clock.nanos();
            heldSince = first ? attemptBegan : heldSince;
            own.runningSince = attemptBegan;
            own.running = true;
        }

        private Claim newClaim() {
            long serial = TICKETS.incrementAndGet();
            ticket = Math.min(ticket, serial);
            return new Claim(store, ticket(), serial, requeued);
        }

        private void leaveQueue(Claim own) {
            forfeited |= own.state() == Claim.State.REVOKED;
            end(own, Claim.State.WITHDRAWN);
            claim = null;
            outside = true;
        }

        /** Returns false if the claim, or one ahead of it, was revoked. Uninterruptible (I13). */
        private boolean awaitEnd(Claim other) {
            long start = clock.nanos();
            other.addWaiter();
            boolean interrupted = false;
            for (long held = 0; other.isHeld(); ) {
                interrupted |= Thread.interrupted();
                held = sleep(other, held);
                if (held >= TURN_NANOS && end(other, Claim.State.REVOKED)) {
                    counters.timeouts.increment();
                }
            }
            Interrupts.restore(interrupted);
            long waited = clock.nanos() - start;
            queuedNanos += waited;
            counters.queuedNanos.add(waited);
            return other.state() == Claim.State.RELEASED;
        }

        /** Sleeps once. Returns how long the holder's current attempt has now kept this call waiting. */
        private long sleep(Claim other, long held) {
            boolean running = other.running;
            long attempt = other.runningSince;
            long start = clock.nanos();
            clock.sleep(SLEEP_NANOS);
            boolean sameAttempt = running && other.running && attempt == other.runningSince;
            return sameAttempt ? held + Math.min(clock.nanos() - start, SLEEP_NANOS) : 0;
        }

        /** Leaves the queue. The call can enter it again, with a new ticket. */
        @Override
        public void close() {
            ticket = NO_TICKET;
            if (claim != null) {
                forfeited |= claim.state() == Claim.State.REVOKED;
                end(claim, Claim.State.RELEASED);
                claim = null;
            }
        }
    }
}
