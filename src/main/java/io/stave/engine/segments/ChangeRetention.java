package io.stave.engine.segments;

import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.manifest.KeptChanges;
import io.stave.engine.format.manifest.KeptChanges.Mark;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long merges keep deletes and expired values for those who follow the changes of the store, and knows
 * since when none is missing. While nobody follows, merges keep nothing for them.
 *
 * <p>A record does not say how old it is. So each hour or so the last sequence is noted with the time: what lies below
 * a note of yesterday is older than a day. If the clock is wrong, deletes go too early or too late, and whoever has
 * missed one is told all the same. Thread-safe.
 */
public final class ChangeRetention {

    /** How long they are kept while somebody follows the store, unless the options say otherwise. */
    static final Duration USUAL = Duration.ofDays(1);

    /** This part of that time lies between two notes. */
    private static final int PARTS = 24;

    private static final long NEVER = KeptChanges.NEVER;

    /** A clock that was set back counts after this time. */
    private static final long BELIEVED_NANOS = TimeUnit.HOURS.toNanos(1);

    private final long keepMillis;
    private final boolean always;
    private final ExpiryClock clock;

    // Guarded by this.
    private long from;
    private long followed = NEVER;
    private boolean noted;

    /** {@link System#nanoTime} when the clock was found to be behind; 0 if it is not. */
    private long behindSince;

    private List<Mark> marks = new ArrayList<>();

    /**
     * Takes over what the MANIFEST says.
     *
     * @param chosen how long to keep them even if nobody follows the store; null for the usual time if somebody does
     * @param lastSequence no larger one was ever used
     */
    public ChangeRetention(
            @Nullable Duration chosen, ExpiryClock clock, @Nullable KeptChanges kept, long lastSequence) {
        this.always = chosen != null && !chosen.isZero();
        this.keepMillis = (chosen == null ? USUAL : chosen).toMillis();
        this.clock = clock;
        this.from = lastSequence;
        if (kept != null) {
            from = kept.from();
            followed = kept.followed();
            noted = true;
            marks.addAll(kept.marks());
        }
    }

    /** Behind this sequence no change is missing. To be asked after the segments that are to be read were listed. */
    public synchronized long from() {
        return from;
    }

    /**
     * Somebody follows the store, and no sequence above {@code last} was used. Returns whether to note that on disk.
     */
    public synchronized boolean follow(long last) {
        long now = clock.forDropping();
        note(now, last);
        if (keepMillis == 0 || followed != NEVER && now - followed < keepMillis / PARTS) {
            return false;
        }
        followed = now;
        boolean due = !always || !noted;
        noted = true;
        return due;
    }

    /** Returns the sequence behind which a merge that begins now must keep all deletes. */
    public synchronized long keepBehind(long last) {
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
    }

    /** A merge is about to drop a delete or an expired value with this sequence, and perhaps older ones. */
    public synchronized void dropping(long sequence) {
        from = Math.max(from, sequence);
    }

    /** What the next MANIFEST is to say. */
    synchronized KeptChanges kept() {
        return keeps(clock.forDropping())
                ? new KeptChanges(from, followed, marks)
                : new KeptChanges(from, NEVER, List.of());
    }

    private boolean keeps(long now) {
        return always || keepMillis > 0 && followed != NEVER && now - followed < keepMillis;
    }

    /** Whether the clock was set back, for long enough to believe it; it may only be wrong for a moment. */
    private boolean isBehind(long now) {
        long latest = marks.isEmpty()
                ? followed
                : Math.max(followed, marks.get(marks.size() - 1).time());
        if (now >= latest) {
            behindSince = 0;
            return false;
        }
        if (behindSince == 0) {
            behindSince = System.nanoTime() | 1;
        }
        return System.nanoTime() - behindSince < BELIEVED_NANOS;
    }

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
        if (marks.isEmpty() || marks.get(marks.size() - 1).time() <= now - keepMillis / PARTS) {
            marks.add(new Mark(now, last));
        }
    }
}
