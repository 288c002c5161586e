package io.stave.engine.segments;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.manifest.RetentionState.Mark;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tombstone retention for the change feed. Decides how long merges keep deletes and expired values, and tracks the
 * sequence after which no change has been dropped. Nothing is retained while the feed is unused.
 *
 * <p>Records have no timestamps, so the latest sequence is sampled with the time about once an hour: everything below
 * yesterday's sample is more than a day old. A wrong clock drops deletes too early or too late, but consumers that miss
 * one are still notified. Thread-safe.
 */
public final class ChangeRetention {

    /** The default retention while the feed is in use. */
    static final Duration DEFAULT_RETENTION = Duration.ofDays(1);

    /** The number of samples per retention period. */
    private static final int SAMPLES_PER_PERIOD = 24;

    private static final long NEVER = RetentionState.NEVER;

    /** A clock that was set back is accepted after this long. */
    private static final long CLOCK_GRACE_NANOS = TimeUnit.HOURS.toNanos(1);

    private final long keepMillis;
    private final boolean always;
    private final ExpiryClock clock;

    private final Mutex mutex = new Mutex();

    @GuardedBy("mutex")
    private long from;

    @GuardedBy("mutex")
    private long followed = NEVER;

    @GuardedBy("mutex")
    private boolean noted;

    /** The {@link Platform#nanoTime} at which the clock was found to have gone back, or 0. */
    private long behindSince;

    private List<Mark> marks = new ArrayList<>();

    /**
     * Restores the state recorded in the MANIFEST.
     *
     * @param chosen the retention that applies even while the feed is unused, or null for the default
     * @param lastSequence an upper bound on all sequences used so far
     */
    public ChangeRetention(
            @Nullable Duration chosen, ExpiryClock clock, @Nullable RetentionState retention, long lastSequence) {
        this.always = chosen != null && !chosen.isZero();
        this.keepMillis = (chosen == null ? DEFAULT_RETENTION : chosen).toMillis();
        this.clock = clock;
        this.from = lastSequence;
        if (retention != null) {
            from = retention.from();
            followed = retention.followed();
            noted = true;
            marks.addAll(retention.marks());
        }
    }

    /** The sequence after which no change is missing. Call this after listing the segments to be read. */
    public long from() {
        mutex.lock();
        try {
            return from;
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Records that the feed is in use, with {@code last} as the highest sequence so far. Returns whether that must be
     * persisted.
     */
    public boolean follow(long last) {
        mutex.lock();
        try {
            long now = clock.forDropping();
            note(now, last);
            if (keepMillis == 0 || (followed != NEVER && now - followed < keepMillis / SAMPLES_PER_PERIOD)) {
                return false;
            }
            followed = now;
            boolean due = !always || !noted;
            noted = true;
            return due;
        } finally {
            mutex.unlock();
        }
    }

    /** Returns the sequence after which a merge starting now must keep all tombstones. */
    public long retainAfter(long last) {
        mutex.lock();
        try {
            long now = clock.forDropping();
            if (!keeps(now)) {
                return Long.MAX_VALUE;
            }
            note(now, last);
            long behind = from;
            for (Mark mark : marks) {
                if (mark.time() <= now - keepMillis) {
                    behind = Math.max(behind, mark.sequence());
                }
            }
            return behind;
        } finally {
            mutex.unlock();
        }
    }

    /** Whether deletes are retained now. */
    public boolean isOn() {
        mutex.lock();
        try {
            return keeps(clock.forDropping());
        } finally {
            mutex.unlock();
        }
    }

    /** Records that a merge or a silent drop is about to remove keys without a trace, up to this sequence. */
    public void dropping(long sequence) {
        mutex.lock();
        try {
            from = Math.max(from, sequence);
        } finally {
            mutex.unlock();
        }
    }

    /** Returns the state to record in the next MANIFEST. */
    RetentionState state() {
        mutex.lock();
        try {
            return keeps(clock.forDropping())
                    ? new RetentionState(from, followed, marks)
                    : new RetentionState(from, NEVER, List.of());
        } finally {
            mutex.unlock();
        }
    }

    @GuardedBy("mutex")
    private boolean keeps(long now) {
        return always || (keepMillis > 0 && followed != NEVER && now - followed < keepMillis);
    }

    /** Whether the clock has gone back too recently to be trusted, since it may be wrong only briefly. */
    @GuardedBy("mutex")
    private boolean isBehind(long now) {
        long latest = marks.isEmpty()
                ? followed
                : Math.max(followed, marks.get(marks.size() - 1).time());
        if (now >= latest) {
            behindSince = 0;
            return false;
        }
        if (behindSince == 0) {
            behindSince = Platform.nanoTime() | 1;
        }
        return Platform.nanoTime() - behindSince < CLOCK_GRACE_NANOS;
    }

    @GuardedBy("mutex")
    private void note(long now, long last) {
        if (isBehind(now)) {
            return;
        }
        if (followed > now) {
            followed = now; // the clock was set back
        }
        marks.replaceAll(mark -> mark.time() > now ? new Mark(now, mark.sequence()) : mark);
        while (marks.size() > 1 && marks.get(1).time() <= now - keepMillis) {
            marks.remove(0);
        }
        if (marks.isEmpty() || marks.get(marks.size() - 1).time() <= now - keepMillis / SAMPLES_PER_PERIOD) {
            marks.add(new Mark(now, last));
        }
    }
}
