package io.stave.engine.transaction;

import io.stave.engine.lock.Interrupts;
import java.util.Collection;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The queue that keeps the transactions of a store from starving each other when ranges are involved. It only decides
 * who goes next; correctness rests on the conditions of the commit. Without conflicts it stays empty.
 *
 * <p>Locks on keys cannot do this, because the key that invalidates a range need not exist yet. Instead, a transaction
 * that has to retry draws a ticket and claims its {@link Footprint}. Then:
 *
 * <ul>
 *   <li>It waits for conflicting claims with older tickets. Waits never point to younger ones, so they form no cycle.
 *   <li>A transaction without a ticket draws one if its commit would conflict with a claim whose holder is running. It
 *       may overtake a holder that is still asleep, which keeps the store busy while that one wakes up.
 * </ul>
 *
 * <p>So no transaction invalidates the oldest one once its claim covers what it reads.
 *
 * <p><b>Slow holders.</b> A waiter removes a claim whose holder keeps running for a whole turn, because that function
 * may be slow or itself waiting for another thread. The claim is never restored, so it delays other transactions only
 * once. The wait for the whole queue times out too.
 *
 * <p><b>Time slices.</b> Handing over to a sleeping thread costs about as much as a short transaction. If threads do
 * nothing but conflict, a holder whose turn has come therefore defers for a few milliseconds, as long as others keep
 * overtaking it. If none does, the time was wasted, and its successors do not defer.
 */
public final class RangeClaims {

    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Long enough that a slow fsync or a garbage collection does not cost a short transaction its claim. */
    private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * After this many conflicts, whole ranges are claimed and not only the parts that were read. Claiming them at once
     * would make the producers of a queue wait for its consumers; never claiming them would let a reader chase a moving
     * head forever.
     */
    private static final int CONFLICTS_UNTIL_WHOLE_RANGES = 4;

    private static final long NAP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final int MAX_NAPS = 4;

    /** A transaction that has waited this long does not defer, so a long queue moves at full speed. */
    private static final long MAX_DEFERRED_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** One in this many tickets defers even though its predecessor did not, to find out whether that has changed. */
    private static final int PROBE_INTERVAL = 16;

    private enum State {
        WAITING,
        DEFERRING,
        RUNNING
    }

    private final ConcurrentNavigableMap<Long, Claim> claims = new ConcurrentSkipListMap<>();
    private final AtomicLong tickets = new AtomicLong();
    private final long turnNanos;

    public RangeClaims() {
        this(TURN_NANOS);
    }

    RangeClaims(long turnNanos) {
        this.turnNanos = turnNanos;
    }

    /** Returns the claim for all attempts of one transaction, which is not in the queue yet. */
    public Claim newClaim() {
        return new Claim();
    }

    /** One transaction's place in the queue. Only {@link #close} may be called by another thread. */
    public final class Claim implements AutoCloseable {
        private final CountDownLatch released = new CountDownLatch(1);
        private volatile Footprint footprint = Footprint.NONE;
        private volatile State state = State.WAITING;

        /** Whether a conflicting transaction has committed since this one began to defer. */
        private volatile boolean overtaken;

        /** Whether deferring let others commit, so that the next in the queue should defer too. */
        private volatile boolean deferredUsefully;

        private long ticket;

        private Claim() {}

        /** Whether the transaction has drawn a ticket. */
        public boolean isHeld() {
            return ticket != 0;
        }

        /** Whether the attempt must call {@link #awaitTurn} before it commits. */
        public boolean mustWait(TransactionAttempt attempt) {
            if (claims.isEmpty() || attempt.keysWritten().isEmpty()) {
                return false;
            }
            Footprint own = null;
            for (Claim other : isHeld() ? older() : claims.values()) {
                State theirs = isHeld() ? State.RUNNING : other.state;
                if (theirs != State.WAITING) {
                    own = own == null ? Footprint.NONE.with(attempt, false) : own;
                    if (own.conflictsWith(other.footprint)) {
                        if (theirs == State.RUNNING) {
                            return true;
                        }
                        other.overtaken = true;
                    }
                }
            }
            return false;
        }

        /**
         * Adds the keys of an attempt to the claim, and waits for older ones that conflict. The caller must hold no
         * lock that those may need. The wait is uninterruptible and preserves the flag (I13).
         *
         * @param conflicts the number of attempts that have failed
         */
        public void awaitTurn(TransactionAttempt attempt, int conflicts) {
            footprint = footprint.with(attempt, conflicts >= CONFLICTS_UNTIL_WHOLE_RANGES);
            if (!isHeld()) {
                ticket = tickets.incrementAndGet();
                claims.put(ticket, this);
            }
            long start = System.nanoTime();
            boolean interrupted = false;
            Claim last = null;
            for (Claim other = predecessor(); other != null; other = predecessor()) {
                state = State.WAITING;
                last = other;
                try {
                    if (!other.awaitRelease(start + TIMEOUT_NANOS)) {
                        break;
                    }
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
            if (last != null && (last.deferredUsefully || ticket % PROBE_INTERVAL == 0)) {
                defer(start);
            }
            state = State.RUNNING;
            Interrupts.restore(interrupted);
        }

        /** Waits for at most one turn, and removes this claim if its holder used all of it. False at the deadline. */
        private boolean awaitRelease(long deadline) throws InterruptedException {
            long left = deadline - System.nanoTime();
            if (left < turnNanos) {
                return released.await(left, TimeUnit.NANOSECONDS);
            }
            boolean hadTurn = state != State.WAITING;
            if (!released.await(turnNanos, TimeUnit.NANOSECONDS) && hadTurn && state == State.RUNNING) {
                close();
            }
            return true;
        }

        /** Stays asleep a little longer, as long as others keep committing. */
        private void defer(long waitingSince) {
            state = State.DEFERRING;
            for (int i = 0; i < MAX_NAPS && System.nanoTime() - waitingSince < MAX_DEFERRED_WAIT_NANOS; i++) {
                overtaken = false;
                Interrupts.sleepThrough(NAP_NANOS);
                if (!overtaken) {
                    return;
                }
                deferredUsefully = true;
            }
        }

        /** The youngest of the older claims that conflict, so that each release wakes only one thread of a queue. */
        private @Nullable Claim predecessor() {
            for (Claim other : older()) {
                if (footprint.conflictsWith(other.footprint)) {
                    return other;
                }
            }
            return null;
        }

        private Collection<Claim> older() {
            return claims.headMap(ticket).descendingMap().values();
        }

        @Override
        public void close() {
            if (isHeld()) {
                claims.remove(ticket);
                released.countDown();
            }
        }
    }
}
