package io.stave.engine.disk;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Paces merges and writers by one number: the store's garbage, less what the running round has already passed.
 *
 * <pre>
 *   garbage       0 ........... low ................... full ..... high ...............................
 *   the merge     idle          1/8 of the time, rising to all of it
 *   writers       run freely                                       advance with the merge's progress
 * </pre>
 *
 * <p>Under load, garbage rises until merges keep up, and the more of it there is, the less they copy per byte that they
 * reclaim. Nothing is estimated from earlier rounds, and the number does not jump when a round commits, so the loop
 * does not oscillate. {@link GarbageMarks} defines the marks. A round that passes garbage more than twice as fast as
 * writers create it keeps to the lowest pace if the disk has room, so that the backlog of a burst is not merged at the
 * readers' expense.
 *
 * <p>Above the high mark, or on a nearly full disk, writers may append half of the garbage that the merge passes. They
 * wait only while progress is expected, and for a bounded time, so they cannot hang.
 *
 * <p>Fields are volatile unless they are confined to the write leader or to the running round.
 */
@SuppressWarnings("NonAtomicVolatileUpdate") // each field has one writer at a time
public final class MergeController {

    /** The share of the time that a merge works at the low mark. A store that is not in use is not paced. */
    static final double MIN_PACE = 1.0 / 8;

    /** The pace while the range index grows. Scans are many times slower until then, and garbage can wait that long. */
    static final double YIELDING_PACE = 1.0 / 256;

    /** The longest wait of one group of writes. */
    static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The longest wait per byte, so that writers continue at 100 KB/s if a merge is stuck. */
    static final long MAX_WAIT_NANOS_PER_BYTE = 10_000;

    /** A round counts as reclaiming at least 1/N of its inputs, so that writers advance whatever it is for. */
    private static final int MIN_GAIN_DIVISOR = 16;

    /** Writers wait, and merges work between pauses, in steps of this length. */
    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** A pause is reconsidered this often. */
    private static final long MAX_SLEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** How long a store counts as in use after a call, and how long an unused byte rate accumulates. */
    static final long RECENT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Writers recount the garbage each time they have appended 1/N of the distance between the upper marks. */
    private static final int RECOUNTS_PER_STEP = 32;

    /** Merges put off garbage for this share of the way from the low mark to the full one. */
    private static final double MAX_POSTPONED_URGENCY = 0.6;

    /** What limits the speed of a round. */
    public enum Priority {
        /** Paced by the garbage. */
        BACKGROUND,
        /** Compresses or decompresses, which has to keep up with writers that leave no garbage. */
        CONVERSION,
        /** The disk is nearly full, so only the policy's byte rate applies. */
        URGENT,
        /** A caller is waiting, so nothing applies. */
        FOREGROUND
    }

    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final MergePolicy policy;
    private final NanoClock clock;
    private final LongSupplier calls;
    private final LongSupplier indexGrowth;
    private final double nanosPerMergedByte;

    private volatile boolean progressExpected;
    private volatile long optionalGarbage;
    private volatile Set<Long> deferred = Set.of();
    private volatile @Nullable Round round;

    /** The total bytes that merges have allowed waiting writers to append. */
    private volatile long granted;

    private volatile boolean throttling;

    /** When a writer was last throttled. The flag above outlasts writers that have stopped. */
    private volatile long throttledAt;

    private volatile long lastWaitNanos;
    private volatile long totalWaitNanos;
    private volatile long syncedAt;

    // Write leader only.
    private long spent;
    private long bytesUntilRecount;
    private boolean aboveHighMark;

    /** When the bytes that merges have moved are paid for under the policy's rate. Running round only. */
    private long rateDue;

    /** {@code calls} changes with every read and write, and {@code indexGrowth} while the range index grows. */
    public MergeController(
            LiveSegments segments,
            SegmentSizing sizing,
            MergePolicy policy,
            NanoClock clock,
            LongSupplier calls,
            LongSupplier indexGrowth) {
        this.segments = segments;
        this.sizing = sizing;
        this.policy = policy;
        this.clock = clock;
        this.calls = calls;
        this.indexGrowth = indexGrowth;
        this.nanosPerMergedByte = policy.bytesPerSecond() == MergePolicy.NO_LIMIT ? 0 : 1e9 / policy.bytesPerSecond();
        this.rateDue = clock.nanos();
        this.syncedAt = rateDue - RECENT_NANOS;
    }

    /** Sets whether the background merge is working or about to, so that it can help writers to wait. */
    public void expectProgress(boolean expected) {
        progressExpected = expected;
    }

    /** Records the bytes that are available to puts on a volume of this size. */
    public void freeSpace(long spare, long volume) {
        optionalGarbage = GarbageMarks.optionalGarbage(spare, volume, level().total);
    }

    /** Sets the ids of the segments that merges leave alone for now. Writers do not wait for their garbage. */
    public void deferred(Set<Long> segmentIds) {
        deferred = segmentIds;
    }

    /**
     * The state of the store, in bytes.
     *
     * @param garbage what counts against the marks
     * @param kept everything that is not known to be garbage
     */
    private record Level(long total, long garbage, long kept, long dueTombstones, GarbageMarks marks) {}

    /** Watches a number for changes. */
    private static final class Activity {
        private long seen;
        private long changedAt;

        Activity(long value, long now) {
            seen = value;
            changedAt = now - RECENT_NANOS;
        }

        boolean isRecent(long value, long now) {
            if (value != seen) {
                seen = value;
                changedAt = now;
            }
            return now - changedAt < RECENT_NANOS;
        }
    }

    private Level level() {
        List<Segment> listed = segments.list();
        long total = 0;
        long dead = 0;
        long unsealed = 0;
        long unmergeable = 0;
        long due = 0;
        for (Segment segment : listed) {
            total += segment.length();
            dead += segment.deadBytes(); // repointing keys to the outputs of a merge does not change it
            unsealed += segment.state() == Segment.State.SEALED ? 0 : segment.deadBytes();
            unmergeable += segment.damaged() || deferred.contains(segment.id()) ? segment.deadBytes() : 0;
            due += segment.tombstonesDue() ? segment.tombstoneBytes() : 0;
        }
        Round running = round;
        // What a round has passed is still on disk, so it is only discounted if there is room for it.
        long passed = running == null ? 0 : Math.min(running.passed(listed), optionalGarbage);
        // Garbage in the active segment cannot be merged yet.
        long garbage = dead - unmergeable - Math.min(unsealed, sizing.of(total)) - passed;
        return new Level(
                total,
                garbage,
                total - dead,
                due,
                GarbageMarks.of(policy, sizing, total - dead, total, optionalGarbage));
    }

    /** Waits as needed before {@code bytes} are appended. Write leader only. */
    public void admit(long bytes, boolean diskIsLow) {
        bytesUntilRecount -= bytes;
        if (bytesUntilRecount <= 0 && progressExpected) {
            Level level = level();
            aboveHighMark = level.garbage > level.marks.high();
            bytesUntilRecount = (level.marks.high() - level.marks.full()) / RECOUNTS_PER_STEP;
        }
        if (progressExpected && (aboveHighMark || diskIsLow)) {
            throttledAt = clock.nanos();
            throttling = true;
            spent += bytes;
            if (spent > granted) {
                awaitProgress(bytes);
                spent = Math.min(spent, granted);
                bytesUntilRecount = 0;
            }
        } else {
            spent = granted;
            if (throttling) {
                throttling = false;
                lastWaitNanos = 0;
            }
        }
    }

    /** Sleeps uninterruptibly and preserves the interrupt flag (I13). */
    private void awaitProgress(long bytes) {
        // A merge that is limited to a low rate is not stuck.
        double nanosPerByte = Math.max(MAX_WAIT_NANOS_PER_BYTE, MIN_GAIN_DIVISOR * nanosPerMergedByte);
        long timeout = (long) Math.min((double) MAX_WAIT_NANOS, bytes * nanosPerByte);
        boolean interrupted = Thread.interrupted();
        long started = clock.nanos();
        long waited = 0;
        while (waited < timeout && spent > granted && progressExpected) {
            clock.sleep(Math.min(timeout - waited, STEP_NANOS));
            interrupted |= Thread.interrupted();
            throttledAt = clock.nanos();
            waited = throttledAt - started;
        }
        lastWaitNanos = waited;
        totalWaitNanos += waited;
        Interrupts.restore(interrupted);
    }

    /** Records that writers have waited for an fsync. Write leader only. */
    public void synced() {
        syncedAt = clock.nanos();
    }

    /** Whether writers have recently waited for an fsync, which queues behind a merge's I/O. */
    public boolean hasDurableWriters() {
        return clock.nanos() - syncedAt < RECENT_NANOS;
    }

    /** Whether writers advance only with the merge. */
    public boolean throttling() {
        return throttling && progressExpected;
    }

    /** Whether garbage has reached the mark from which a merge should run at full speed. */
    public boolean isBehind() {
        Level level = level();
        return throttling() || level.garbage >= level.marks.full();
    }

    /**
     * Whether merges may put off garbage that is due. That ends well before the full mark, so that a round has started
     * by then, and at a limit that the user has set.
     */
    public boolean mayPostpone() {
        Level level = level();
        long garbage = level.garbage + level.dueTombstones;
        double maxUrgency = policy.deadRatio() < policy.maxDeadRatio() ? MAX_POSTPONED_URGENCY : 0;
        return garbage < policy.deadBytes() && level.marks.urgency(garbage) <= maxUrgency;
    }

    /** The most recent wait of a group in nanoseconds, or 0 if throttling has ended. */
    public long lastWaitNanos() {
        return progressExpected ? lastWaitNanos : 0;
    }

    /** The total time that writers have waited, in nanoseconds. */
    public long totalWaitNanos() {
        return totalWaitNanos;
    }

    /**
     * Begins a round, which must be closed before the next begins.
     *
     * @param awaited whether the round should finish without pausing
     */
    public Round begin(List<Segment> inputs, Priority priority, BooleanSupplier awaited) {
        Round next = new Round(inputs, priority, awaited);
        round = next;
        return next;
    }

    /**
     * Receives the progress of a merge round, and pauses it. Confined to the round's thread, which must hold no lock.
     */
    public final class Round implements AutoCloseable {

        private final Priority priority;
        private final BooleanSupplier awaited;

        private final List<Segment> inputs;

        /** The garbage in the inputs when the round began. */
        private final long gain;

        private final Level atStart = level();
        private final long grantedAtStart = granted;
        private final long grant;
        private volatile double progress;

        private long workingSince = clock.nanos();
        private final Activity use = new Activity(calls.getAsLong(), workingSince);
        private final Activity appends = new Activity(atStart.total, workingSince);
        private final Activity fills = new Activity(indexGrowth.getAsLong(), workingSince);

        private Round(List<Segment> inputs, Priority priority, BooleanSupplier awaited) {
            this.priority = priority;
            this.awaited = awaited;
            this.inputs = List.copyOf(inputs);
            this.gain = inputs.stream().mapToLong(Segment::deadBytes).sum();
            this.grant =
                    Math.max(gain, inputs.stream().mapToLong(Segment::length).sum() / MIN_GAIN_DIVISOR) / 2;
        }

        /** The garbage that is as good as gone. A foreground round may cover the whole store, and takes too long. */
        private long passed(List<Segment> listed) {
            return priority != Priority.FOREGROUND && inputs.stream().anyMatch(listed::contains)
                    ? (long) (gain * progress)
                    : 0;
        }

        /** Whether a caller waits for the round, or the disk is nearly full. */
        public boolean isUrgent() {
            return priority == Priority.FOREGROUND || priority == Priority.URGENT;
        }

        /** Records that this share of the round's work is done. */
        public void progress(double share) {
            progress = share;
            granted = grantedAtStart + (long) (grant * share);
            pause();
        }

        /** Records that the round has read or written {@code bytes}. */
        public void moved(long bytes) {
            if (nanosPerMergedByte > 0 && priority != Priority.FOREGROUND) {
                rateDue = Math.max(rateDue, clock.nanos() - RECENT_NANOS) + (long) (bytes * nanosPerMergedByte);
                pause();
            }
        }

        /** Records that the round has been waiting, which does not count as work. */
        public void resumed() {
            workingSince = clock.nanos();
        }

        private void pause() {
            long stopped = clock.nanos();
            long worked = stopped - workingSince;
            if (priority == Priority.FOREGROUND || (worked < STEP_NANOS && rateDue - stopped < STEP_NANOS)) {
                return;
            }
            long now = stopped;
            while (!awaited.getAsBoolean()) {
                long left = Math.max(rateDue - now, (long) (worked * (1 / pace(now) - 1)) - (now - stopped));
                if (left <= 0) {
                    break;
                }
                clock.sleep(Math.min(left, MAX_SLEEP_NANOS));
                now = clock.nanos();
            }
            workingSince = now;
        }

        /** The share of the time that the round should work. */
        private double pace(long now) {
            boolean inUse = use.isRecent(calls.getAsLong(), now);
            boolean writersWait = throttling && now - throttledAt < RECENT_NANOS;
            if (priority == Priority.URGENT || writersWait || !inUse) {
                return 1;
            }
            if (priority == Priority.CONVERSION) {
                return hasDurableWriters() ? 0.5 : 1;
            }
            Level level = level();
            // Writers need the distance between the upper marks to stay unthrottled.
            long yieldsBelow = appends.isRecent(level.total, now) ? level.marks.full() : level.marks.high();
            if (fills.isRecent(indexGrowth.getAsLong(), now) && level.garbage < yieldsBelow) {
                return YIELDING_PACE;
            }
            // Expired values are swept only between rounds, so any growth since this one began may be garbage too.
            long growth = Math.max(0, level.kept - atStart.kept);
            boolean aheadOfWriters = atStart.garbage - level.garbage - growth > gain * progress / 2;
            if (aheadOfWriters && level.garbage - level.marks.low() < optionalGarbage) {
                return MIN_PACE;
            }
            long suspected = level.dueTombstones + growth;
            double urgency = level.marks.urgency(level.garbage + suspected);
            // The curve is flat at first, so that a busy store settles near the full mark, where merging is cheapest.
            return MIN_PACE + (1 - MIN_PACE) * urgency * urgency * urgency;
        }

        @Override
        public void close() {
            round = null;
        }
    }
}
