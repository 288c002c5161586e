package io.stave.engine.transaction;

import io.stave.engine.lock.Platform;
import java.util.Comparator;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;

/** What other threads see of a call while it is in the {@link TurnQueue}. */
final class Claim {

    /** Oldest first. Of those with the same ticket, the innermost call is first. */
    static final Comparator<Claim> BY_AGE = (one, other) -> one.ticket != other.ticket
            ? Long.compare(one.ticket, other.ticket)
            : Long.compare(other.serial, one.serial);

    enum State {
        HELD,
        /** The call has committed, failed, or gone to the end of the queue. */
        RELEASED,
        /** A waiter has ended it, because its function took too long. */
        REVOKED,
        /** The call has left the queue for one attempt, because a claim ahead of it was revoked or withdrawn. */
        WITHDRAWN
    }

    private final Object store;
    final long ticket;
    private final long serial;

    /** Whether the call has been at the front before, and so must not be overtaken while it sleeps. */
    final boolean requeued;

    volatile Footprint footprint = Footprint.NONE;
    volatile boolean running;

    /** When the current attempt began. Valid while the holder is running. */
    volatile long runningSince;

    /** The footprint under which {@link Claims} has indexed it. Written under the lock of that class. */
    volatile Footprint indexed = Footprint.NONE;

    private final AtomicReference<State> state = new AtomicReference<>(State.HELD);
    private final Queue<Thread> waiters = new ConcurrentLinkedQueue<>();

    Claim(Object store, long ticket, long serial, boolean requeued) {
        this.store = store;
        this.ticket = ticket;
        this.serial = serial;
        this.requeued = requeued;
    }

    @SuppressWarnings("ReferenceEquality") // an application's store may define equals
    boolean isOn(Object other) {
        return store == other;
    }

    boolean conflictsWith(Claim other) {
        return isOn(other.store) && footprint.conflictsWith(other.footprint);
    }

    State state() {
        return Objects.requireNonNull(state.get());
    }

    boolean isHeld() {
        return state() == State.HELD;
    }

    /** Has {@link #wakeWaiters} unpark the calling thread. */
    void addWaiter() {
        if (isHeld()) {
            waiters.add(Thread.currentThread());
        }
    }

    /** Returns false if it had already ended. */
    boolean end(State why) {
        return state.compareAndSet(State.HELD, why);
    }

    void wakeWaiters() {
        for (Thread waiter = waiters.poll(); waiter != null; waiter = waiters.poll()) {
            Platform.unpark(waiter);
        }
    }
}
