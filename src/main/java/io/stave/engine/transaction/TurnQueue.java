package io.stave.engine.transaction;

import io.stave.engine.lock.Interrupts;
import java.util.Comparator;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The queue that keeps transactions and updates from starving each other. It only decides who goes next; correctness
 * rests on the conditions of the commit. Without conflicts it stays empty, and plain writes never enter it.
 *
 * <p>Locks on keys would not do, because the key that invalidates a range need not exist yet. Instead, a call that has
 * to retry draws a ticket and claims its {@link Footprint}, until its commit is admitted to the log. Then:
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
 * <p><b>Slow holders.</b> A waiter removes a claim whose holder takes longer than a whole turn for one attempt, because
 * that function may itself be waiting for the waiter. The claim is never restored, so it delays other calls only once.
 * A holder that keeps losing to plain writes goes to the end of the queue instead, where it cannot be overtaken.
 */
public final class TurnQueue {

    /** The five seconds that a function may take, and time for its commit. */
    private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(6);

    /** A holder that has had its turn for longer than this goes to the end of the queue after a conflict. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * After this many conflicts, whole ranges are claimed and not only the parts that were read. Claiming them at once
     * would make the producers of a queue wait for its consumers; never claiming them would let a reader chase a moving
     * head forever.
     */
    private static final int CONFLICTS_UNTIL_WHOLE_RANGES = 4;

    // Each sleeper in the queue makes the next call sleep too, which costs more than a short function does. So a call
    // retries without a ticket at first, and a waiter spins at the start of the holder's attempt.
    private static final long UNQUEUED_NANOS = TimeUnit.MICROSECONDS.toNanos(200);
    private static final long SPIN_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

    /** An attempt that takes this long is too expensive to repeat that often, and claims whole ranges at once. */
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private static final long NO_TICKET = Long.MAX_VALUE;
    private static final AtomicLong TICKETS = new AtomicLong();

    /** Oldest first. Of those with the same ticket, the innermost call is first. */
    private final NavigableSet<Claim> claims = new ConcurrentSkipListSet<>(
            Comparator.<Claim>comparingLong(claim -> claim.ticket).thenComparingLong(claim -> -claim.serial));

    private final long turnNanos;
    private final long retryNanos;
    private final long unqueuedNanos;
    private volatile boolean closed;

    public TurnQueue() {
        this(TURN_NANOS, RETRY_NANOS, UNQUEUED_NANOS);
    }

    TurnQueue(long turnNanos, long retryNanos, long unqueuedNanos) {
        this.unqueuedNanos = unqueuedNanos;
        this.turnNanos = turnNanos;
        this.retryNanos = retryNanos;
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
        claims.forEach(Claim::release);
    }

    /** One call's place in the queue, across all its attempts. Used only by the thread of that call. */
    final class Turn implements AutoCloseable {
        private final Object store;
        private final long outerTicket;
        private final long began = System.nanoTime();
        private long attemptBegan = began;
        private Footprint footprint = Footprint.NONE;
        private @Nullable Claim claim;

        /** When the claim's first attempt began. */
        private long heldSince;

        private boolean requeued;
        private boolean forfeited;

        private Turn(Object store, long outerTicket) {
            this.store = store;
            this.outerTicket = outerTicket;
        }

        private long ticket() {
            return claim == null ? outerTicket : claim.ticket;
        }

        /** Waits for the calls that go first, if the attempt's writes would invalidate one of them. */
        void beforeCommit(TransactionAttempt attempt, int conflicts) {
            if (claim != null && claim.expired) {
                close();
            }
            if (mustWait(attempt)) {
                await(attempt, conflicts);
            }
        }

        boolean mustWait(TransactionAttempt attempt) {
            if (claims.isEmpty() || attempt.keysWritten().isEmpty()) {
                return false;
            }
            long ticket = ticket();
            for (Claim other : claims) {
                if (other.ticket >= ticket) {
                    break;
                }
                if ((claim != null || other.running || other.requeued)
                        && other.isOn(store)
                        && other.footprint.readsAny(attempt.keysWritten())) {
                    return true;
                }
            }
            return false;
        }

        /** Claims what a failed attempt has read and written, and waits until the next one may start. */
        void afterConflict(TransactionAttempt attempt, int conflicts) {
            if (claim == null && System.nanoTime() - began < unqueuedNanos) {
                return;
            }
            if (claim != null && System.nanoTime() - heldSince >= retryNanos) {
                close();
                requeued = true;
            }
            await(attempt, conflicts);
        }

        private void await(TransactionAttempt attempt, int conflicts) {
            boolean slow = System.nanoTime() - attemptBegan >= SLOW_NANOS;
            footprint = footprint.with(attempt, conflicts >= (slow ? 1 : CONFLICTS_UNTIL_WHOLE_RANGES));
            boolean first = claim == null;
            Claim own = claim == null ? new Claim(store, outerTicket, requeued) : claim;
            own.footprint = footprint;
            claim = own;
            if (first && !forfeited) {
                claims.add(own);
            }
            for (Claim other = predecessor(own); other != null && !closed; other = predecessor(own)) {
                own.running = false;
                other.awaitRelease();
            }
            own.runningSince = System.nanoTime();
            own.running = true;
            attemptBegan = own.runningSince;
            heldSince = first ? own.runningSince : heldSince;
        }

        /** The youngest of the older claims that conflict, so that each release wakes only one thread of a queue. */
        private @Nullable Claim predecessor(Claim own) {
            Claim other = claims.lower(own);
            while (other != null && !(other.isOn(store) && footprint.conflictsWith(other.footprint))) {
                other = claims.lower(other);
            }
            return other;
        }

        /** Leaves the queue. The call can enter it again. */
        @Override
        public void close() {
            if (claim != null) {
                forfeited |= claim.expired;
                claim.release();
                claim = null;
            }
        }
    }

    /** What other threads see of a {@link Turn} while it is in the queue. */
    private final class Claim {
        final Object store;
        final long serial = TICKETS.incrementAndGet();
        final long ticket;
        final boolean requeued;
        final CountDownLatch released = new CountDownLatch(1);

        volatile Footprint footprint = Footprint.NONE;
        volatile boolean running;

        /** When the current attempt began. Valid while the holder is running. */
        volatile long runningSince;

        /** Whether a waiter has removed this claim. */
        volatile boolean expired;

        Claim(Object store, long outerTicket, boolean requeued) {
            this.store = store;
            this.ticket = Math.min(serial, outerTicket);
            this.requeued = requeued;
        }

        @SuppressWarnings("ReferenceEquality") // an application's store may define equals
        boolean isOn(Object other) {
            return store == other;
        }

        /** Waits until the claim is released or has expired. Uninterruptible, and preserves the flag (I13). */
        void awaitRelease() {
            while (running && released.getCount() > 0 && System.nanoTime() - runningSince < SPIN_NANOS) {
                Thread.onSpinWait();
            }
            boolean interrupted = false;
            while (released.getCount() > 0) {
                long left = running ? runningSince + turnNanos - System.nanoTime() : turnNanos;
                try {
                    if (left > 0) {
                        boolean unused = released.await(left, TimeUnit.NANOSECONDS);
                    } else {
                        expired = true;
                        release();
                    }
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
            Interrupts.restore(interrupted);
        }

        void release() {
            claims.remove(this);
            released.countDown();
        }
    }
}
