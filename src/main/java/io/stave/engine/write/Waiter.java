package io.stave.engine.write;

import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Platform;
import org.jspecify.annotations.Nullable;

/**
 * Blocks the thread of a {@link WriteRequest} until its group has finished, or until it has to lead. It is a superclass
 * so that a put needs no further allocation.
 */
abstract sealed class Waiter permits WriteRequest {

    /** Spins before parking: about as long as an unsynced group takes to commit. */
    private static final int SPINS = 500;

    /** What the request's thread should do next. */
    private enum State {
        WAIT,
        LEAD,
        RETURN
    }

    // Set when the request starts waiting for a group, and when that group finishes.
    private @Nullable Thread thread;
    private volatile State state = State.WAIT;

    @Nullable
    RuntimeException failure;

    /** The next request waiting for the same group. */
    @Nullable
    WriteRequest next;

    /** Must be called before the calling thread is added to the waiters of a group. */
    void beginWait() {
        thread = Thread.currentThread();
        if (state != State.WAIT) { // only on a retry; a volatile write costs more than a read
            state = State.WAIT;
        }
        next = null;
    }

    /**
     * Waits for the group to finish, running {@code lead} if this thread becomes the leader. Returns the group's
     * failure, or null. The wait is uninterruptible because the caller must learn the outcome of its write (I13); the
     * interrupt flag is restored afterwards.
     *
     * @param spin whether to spin for the few microseconds that an unsynced group takes
     */
    @Nullable
    RuntimeException await(Runnable lead, boolean spin) {
        boolean interrupted = false;
        int spins = spin ? SPINS : 0;
        while (state != State.RETURN) {
            if (state == State.LEAD) {
                state = State.WAIT;
                lead.run();
            } else if (spins > 0) {
                spins--;
                Thread.onSpinWait();
            } else {
                Platform.park(this, Long.MAX_VALUE);
                interrupted |= Thread.interrupted();
            }
        }
        Interrupts.restore(interrupted);
        return failure;
    }

    /** Makes the waiting thread the leader. */
    void makeLeader() {
        wake(State.LEAD);
    }

    /** Wakes this request and all that follow it in the list. {@code why} is the failure, or null on success. */
    void endAll(@Nullable RuntimeException why) {
        for (Waiter each = this; each != null; ) {
            Waiter behind = each.next; // read first: a woken thread may retry with the same request
            each.failure = why;
            each.wake(State.RETURN);
            each = behind;
        }
    }

    private void wake(State now) {
        Thread waiting = thread;
        state = now;
        if (waiting != Thread.currentThread()) {
            Platform.unpark(waiting);
        }
    }
}
