package io.stave;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.internal.Attachments;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which consumer of a {@link DurableQueue} gets which id. All views of a queue share one. Nothing here is
 * stored, so after a restart every element is available again.
 *
 * <pre>
 *            take               lease
 *   backlog ──────▶ returned ──────────▶ leased
 *                      ▲ timeout, release  │
 *                      └───────────────────┘
 * </pre>
 *
 * <p>A claim is <em>pinned</em> while a thread reads or deletes its element, and no other consumer takes it then. It
 * stays in its set meanwhile, and enters a set before it leaves another, so a full heap cannot lose it. What follows a
 * write allocates nothing.
 */
final class QueueState implements Attachments.Attachment {

    /** An id that has been delivered, and whose element may still exist. Guarded by the lock. */
    static final class Claim {
        final long id;
        private boolean pinned;
        private boolean unreadable;
        private long deadline;

        /** The lease that may complete it. A timeout does not change that, but the next delivery does. */
        private @Nullable Object holder;

        private Claim(long id) {
            this.id = id;
        }
    }

    /** Ids that were available, and whose writes had ended, when it was returned. */
    record Span(long from, long to) {}

    private static final Comparator<Claim> BY_ID = Comparator.comparingLong(claim -> claim.id);
    private static final Comparator<Claim> BY_DEADLINE =
            Comparator.<Claim>comparingLong(claim -> claim.deadline).thenComparing(BY_ID);

    private final ReentrantLock lock = new ReentrantLock();
    private final long origin = System.nanoTime();

    /** The last element for which a codec has run out of heap or stack, or -1. */
    final AtomicLong exhaustedBy = new AtomicLong(-1);

    /**
     * One is woken at a time, and wakes the next when it leaves. On Java 17, a {@code Condition} can lose a waiter if
     * the heap is full.
     */
    @GuardedBy("lock")
    private final List<Thread> waiters = new ArrayList<>();

    @GuardedBy("lock")
    private final QueueBacklog backlog;

    @GuardedBy("lock")
    private final TreeSet<Claim> leased = new TreeSet<>(BY_DEADLINE);

    @GuardedBy("lock")
    private final TreeSet<Claim> returned = new TreeSet<>(BY_ID);

    /** Like {@link #returned}, for elements that could not be read. Only a lease gets one, if there is no other. */
    @GuardedBy("lock")
    private final TreeSet<Claim> setAside = new TreeSet<>(BY_ID);

    @GuardedBy("lock")
    private boolean closed;

    /** The store holds no id outside {@code [from, to)}. */
    QueueState(long from, long to, LongPredicate isStored) {
        this.backlog = new QueueBacklog(from, to, isStored);
    }

    /** Assigns ids to a write. The caller must {@link #publish} them, whatever becomes of it. */
    QueueBacklog.Run reserve(int count, boolean transactional) {
        acquire();
        try {
            return backlog.reserve(count, transactional);
        } finally {
            lock.unlock();
        }
    }

    void publish(QueueBacklog.Run run) {
        acquire();
        try {
            backlog.publish(run);
            wakeOne();
        } finally {
            lock.unlock();
        }
    }

    /** Returns the first available ids without claiming them, or null. */
    @Nullable
    Span first() {
        acquire();
        try {
            expireLeases(now());
            Claim claim = firstUnpinned(returned);
            QueueBacklog.Run run = backlog.first();
            if (run != null && (claim == null || run.from < claim.id)) {
                return new Span(run.from, run.to);
            }
            return claim == null ? null : new Span(claim.id, claim.id + 1);
        } finally {
            lock.unlock();
        }
    }

    /** Forgets the ids of a span below {@code to}, which have no elements. */
    void skip(Span span, long to) {
        acquire();
        try {
            backlog.skip(span.from(), to);
            Claim claim = firstUnpinned(returned);
            if (claim != null && claim.id == span.from() && claim.id < to) {
                remove(claim);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Sets the first id of a span aside, unless a consumer has taken it meanwhile. */
    void setAside(Span span) {
        acquire();
        try {
            Span first = first();
            Claim claim = first != null && first.from() == span.from() ? claimFirst(false) : null;
            if (claim != null) {
                giveBack(claim, claim.id == span.from());
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Claims and pins the first available id. Returns null at the deadline, or if the thread would have to wait and is
     * interrupted.
     */
    @Nullable
    Claim take(boolean alsoUnreadable, long deadline) {
        acquire();
        try {
            return awaitClaim(alsoUnreadable, deadline);
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private @Nullable Claim awaitClaim(boolean alsoUnreadable, long deadline) {
        boolean waited = false;
        try {
            while (true) {
                long now = now();
                expireLeases(now);
                Claim claim = claimFirst(alsoUnreadable);
                if (claim != null) {
                    claim.holder = null;
                    claim.pinned = true;
                    return claim;
                } else if (now >= deadline || Thread.currentThread().isInterrupted()) {
                    return null;
                }
                waited = true;
                await((leased.isEmpty() ? deadline : Math.min(deadline, leased.first().deadline)) - now);
            }
        } finally {
            if (waited) {
                wakeOne();
            }
        }
    }

    /** Hides a claim that the caller has taken until the deadline. */
    void lease(Claim claim, Object holder, long deadline, boolean unreadable) {
        acquire();
        try {
            claim.deadline = deadline;
            leased.add(claim);
            returned.remove(claim);
            setAside.remove(claim);
            claim.holder = holder;
            claim.unreadable = unreadable;
            claim.pinned = false;
            if (leased.first().id == claim.id) {
                wakeOne(); // to shorten its timeout
            }
        } finally {
            lock.unlock();
        }
    }

    /** Whether the holder may complete the claim. If so and {@code pin} is set, it must {@link #unpin} it. */
    boolean isHeld(Claim claim, Object holder, boolean pin) {
        acquire();
        try {
            ensureOpen();
            boolean held = holder.equals(claim.holder) && !claim.pinned;
            claim.pinned |= held && pin;
            return held;
        } finally {
            lock.unlock();
        }
    }

    /** Ends the read or delete of a claim's element, which is then either gone or as before. */
    void unpin(Claim claim, boolean gone) {
        acquire();
        try {
            claim.pinned = false;
            if (gone) {
                remove(claim);
            } else {
                wakeOne();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Sets a claim aside that the caller has pinned. */
    void setAside(Claim claim) {
        acquire();
        try {
            giveBack(claim, true);
        } finally {
            lock.unlock();
        }
    }

    /** Makes the claim available at once. Returns false if the holder has lost it. */
    boolean release(Claim claim, Object holder) {
        acquire();
        try {
            if (!isHeld(claim, holder, false)) {
                return false;
            }
            giveBack(claim, claim.unreadable);
            claim.holder = null;
            return true;
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void storeClosed() {
        acquire();
        try {
            closed = true;
            wakeOne();
        } finally {
            lock.unlock();
        }
    }

    /** Returns the deadline for a timeout, on this queue's monotonic clock. */
    long after(long nanos) {
        long now = now();
        return now + Math.min(nanos, Long.MAX_VALUE - now);
    }

    private long now() {
        return System.nanoTime() - origin;
    }

    @GuardedBy("lock")
    private @Nullable Claim claimFirst(boolean alsoUnreadable) {
        Claim earlier = firstUnpinned(returned);
        QueueBacklog.Run run = backlog.first();
        if (run != null && (earlier == null || run.from < earlier.id)) {
            Claim claim = new Claim(run.from);
            returned.add(claim);
            run.from++;
            return claim;
        }
        return earlier == null && alsoUnreadable ? firstUnpinned(setAside) : earlier;
    }

    private static @Nullable Claim firstUnpinned(Iterable<Claim> claims) {
        for (Claim claim : claims) {
            if (!claim.pinned) {
                return claim;
            }
        }
        return null;
    }

    @GuardedBy("lock")
    private void expireLeases(long now) {
        ensureOpen();
        while (!leased.isEmpty() && leased.first().deadline <= now) {
            giveBack(leased.first(), leased.first().unreadable);
        }
    }

    @GuardedBy("lock")
    private void giveBack(Claim claim, boolean unreadable) {
        (unreadable ? setAside : returned).add(claim);
        (unreadable ? returned : setAside).remove(claim);
        leased.remove(claim);
        wakeOne();
    }

    @GuardedBy("lock")
    private void remove(Claim claim) {
        claim.holder = null;
        leased.remove(claim);
        returned.remove(claim);
        setAside.remove(claim);
    }

    @GuardedBy("lock")
    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    @GuardedBy("lock")
    private void await(long nanos) {
        waiters.add(Thread.currentThread());
        lock.unlock();
        try {
            LockSupport.parkNanos(this, nanos);
        } finally {
            acquire();
            waiters.remove(Thread.currentThread());
        }
    }

    @GuardedBy("lock")
    private void wakeOne() {
        if (!waiters.isEmpty()) {
            LockSupport.unpark(waiters.remove(waiters.size() - 1));
        }
    }

    /** On Java 17, a thread needs memory to wait for a lock. */
    private void acquire() {
        try {
            lock.lock();
        } catch (OutOfMemoryError e) {
            while (!lock.tryLock()) {
                LockSupport.parkNanos(this, 1_000_000);
            }
        }
    }
}
