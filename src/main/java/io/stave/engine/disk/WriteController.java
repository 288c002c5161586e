package io.stave.engine.disk;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.concurrent.TimeUnit;

/**
 * Throttles writers when they produce garbage faster than merges reclaim it, or when the disk is nearly full.
 *
 * <pre>
 *   garbage        0 ......... policy threshold ........................... + one step ......
 *   strength       0 ......... 0 ------------- rises linearly ------------- 1 ...............
 * </pre>
 *
 * <p>A step is 1/64 of the store or half a new segment, whichever is larger, which is how much garbage fluctuates while
 * merges keep up. Garbage in unsealed segments counts only beyond one segment's length, and the first few MiB are
 * ignored.
 *
 * <p>At strength s, the write leader stalls before each append for s / (1 - s) times as long as merges recently took to
 * reclaim the same number of bytes, up to a factor of 16. If writers are faster than merges, the strength therefore
 * settles near 0.5, where both run at the same rate. If a merge is held up by something else, writers continue at 1/16
 * of its rate.
 *
 * <p>Durable writers share the disk with merges, and a merge at full speed nearly stops them. They get <i>headroom</i>
 * of 1/64 of the store before throttling begins. As garbage fills it, merges go from half speed to full speed.
 *
 * <p>No merge runs while the keydir loads, so merging may start several steps behind. That <i>backlog</i> raises the
 * threshold, and half of what each round reclaims lowers it again. Otherwise writers would all but stop until it is
 * gone.
 *
 * <p>Writers stall only if a merge can help, which the background merge reports after each planning pass. If it found
 * nothing to do, the current garbage is tolerated but later growth is not, because on a busy machine writers can get
 * far ahead before the next pass. A group stalls for at most half a second, and a group of deletes not at all. Stalls
 * are always timed, so they cannot hang.
 *
 * <p>Fields shared with merges and statistics are volatile; the rest are confined to the write leader.
 */
public final class WriteController {

    /** The maximum stall per group. */
    static final long MAX_STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The maximum stall per byte, as a multiple of the time a merge needs to reclaim one. */
    private static final int MAX_STALL_FACTOR = 16;

    /** Shorter stalls are deferred and accumulate. */
    private static final long MIN_STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** Stalls sleep in slices of this length, so that they end promptly when no longer needed. */
    private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** Garbage is recounted each time 1/N of a step has been appended. */
    private static final int RECOUNTS_PER_STEP = 64;

    /** The merge rate assumed before the first merge: about 32 MB per second. */
    private static final double INITIAL_NANOS_PER_BYTE = 30;

    private static final double MAX_NANOS_PER_BYTE = 100_000;

    private static final int HEADROOM_DIVISOR = 64;

    /** Bounds the garbage of a store whose processes exit before they have paid off their backlog. */
    static final int MAX_BACKLOG_STEPS = 4;

    private static final double MIN_MERGE_DUTY_CYCLE = 0.5;

    /** Merges return to full speed this long after the last durable write. */
    static final long DURABLE_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Any amount of garbage is tolerated, because merging is suspended. */
    private static final long ALL = Long.MAX_VALUE;

    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final MergePolicy policy;
    private final NanoClock clock;

    // Written by the merge.
    /** Whether there is anything to merge, so that stalling helps. */
    private volatile boolean helpful;
    /** The bytes of garbage that are tolerated without throttling. */
    private volatile long tolerated = ALL;

    private volatile long backlog;

    private volatile double nanosPerByte = INITIAL_NANOS_PER_BYTE;

    // Written by the leader.
    private volatile double strength;
    private volatile long lastNanos;
    private volatile long totalNanos;
    private volatile double headroomUsed = 1;
    private volatile long syncedAt;

    // Leader only.
    /** Bytes left to append before garbage is recounted. */
    private long bytesUntilRecount;

    /** The value of {@link #tolerated} that the strength was computed from. */
    private long usedTolerance = ALL;

    /** Stall time accrued since the last stall, in nanoseconds. */
    private double owed;

    /** The bytes admitted since the last durable write, by which the headroom has shrunk. */
    private long unsyncedBytes = Long.MAX_VALUE / 2;

    public WriteController(LiveSegments segments, SegmentSizing sizing, MergePolicy policy, NanoClock clock) {
        this.segments = segments;
        this.sizing = sizing;
        this.policy = policy;
        this.clock = clock;
    }

    /** Accepts the garbage above the threshold as backlog. Called when merging starts, before the first plan. */
    public void acceptBacklog() {
        Garbage garbage = countGarbage();
        backlog = Math.max(0, Math.min(garbage.dead - garbage.limit, MAX_BACKLOG_STEPS * garbage.step));
    }

    /** Called after each background planning pass; {@code something} is whether it found anything to merge. */
    public void planned(boolean something) {
        long beyond = 0;
        if (!something) {
            Garbage garbage = countGarbage();
            beyond = garbage.dead > garbage.limit ? garbage.dead + garbage.step : garbage.limit;
        }
        tolerated = beyond;
        helpful = something;
    }

    /** Disables throttling while merging is suspended. */
    public void suspend() {
        helpful = false;
        tolerated = ALL;
    }

    /** Records that a merge took {@code nanos} to reclaim {@code bytes}. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    public void reclaimed(long bytes, long nanos) {
        if (bytes > 0) {
            double latest = Math.min(MAX_NANOS_PER_BYTE, (double) nanos / bytes);
            nanosPerByte += (latest - nanosPerByte) / 4;
            backlog = Math.max(0, backlog - bytes / 2);
        }
    }

    /**
     * Stalls as needed before {@code bytes} are appended. Leader only.
     *
     * @param fullness how close the disk is to full, from 0 to 1
     */
    public void admit(long bytes, double fullness) {
        unsyncedBytes += bytes;
        bytesUntilRecount -= bytes;
        if (bytesUntilRecount <= 0 || usedTolerance != tolerated) {
            updateStrength(fullness);
        }
        double now = Math.max(strength, helpful ? fullness : 0);
        owed = now == 0 ? 0 : owed + bytes * stallPerByte(now);
        if (owed >= MIN_STALL_NANOS) {
            long nanos = (long) Math.min(owed, (double) MAX_STALL_NANOS);
            owed = 0;
            stall(nanos);
        } else if (now == 0) {
            lastNanos = 0;
        }
    }

    /** Records that writers have waited for an fsync. Leader only. */
    public void synced() {
        unsyncedBytes = 0;
        syncedAt = clock.nanos();
    }

    /** The share of the time that a background merge should run, for the sake of durable writers. */
    public double mergeDutyCycle() {
        return clock.nanos() - syncedAt >= DURABLE_TIMEOUT_NANOS
                ? 1
                : MIN_MERGE_DUTY_CYCLE + (1 - MIN_MERGE_DUTY_CYCLE) * headroomUsed;
    }

    /** The stall per byte, in nanoseconds. */
    private double stallPerByte(double now) {
        double times = now >= 1 ? MAX_STALL_FACTOR : Math.min(MAX_STALL_FACTOR, now / (1 - now));
        return nanosPerByte * times;
    }

    private void updateStrength(double fullness) {
        long beyond = tolerated;
        usedTolerance = beyond;
        if (beyond == ALL) {
            strength = 0;
            bytesUntilRecount = Long.MAX_VALUE;
            return;
        }
        Garbage garbage = countGarbage();
        long headroom = fullness > 0 ? 0 : Math.max(0, garbage.headroom - unsyncedBytes);
        headroomUsed = headroom == 0 ? 1 : strength(garbage.dead, garbage.limit, headroom);
        long threshold = garbage.limit + (fullness > 0 ? 0 : Math.max(headroom, backlog));
        strength = strength(garbage.dead, Math.max(beyond, threshold), garbage.step);
        bytesUntilRecount = garbage.step / RECOUNTS_PER_STEP;
    }

    /** Totals over all segments: the garbage that counts, the throttling threshold, its headroom, and the step size. */
    private record Garbage(long dead, long limit, long headroom, long step) {}

    private Garbage countGarbage() {
        long total = 0;
        long sealed = 0;
        long unsealed = 0;
        for (Segment segment : segments.list()) {
            total += segment.length();
            if (segment.state() != Segment.State.SEALED) {
                unsealed += segment.deadBytes();
            } else if (!segment.damaged()) {
                sealed += segment.deadBytes();
            }
        }
        long length = sizing.of(total);
        // Garbage in the active segment cannot be merged yet, so stalling for it would not help.
        long dead = sealed + Math.max(0, unsealed - length);
        long limit = GarbageThreshold.forThrottling(policy, total, sizing.minGarbage());
        long headroom = Math.min(total / HEADROOM_DIVISOR, policy.deadBytes() - limit);
        return new Garbage(dead, limit, headroom, Math.max(length, total / SegmentSizing.SHARES) / 2);
    }

    /** The throttling strength for this amount of garbage, from 0 to 1. */
    static double strength(long dead, long limit, long step) {
        return Math.max(0, Math.min(1, (double) (dead - limit) / step));
    }

    /** Sleeps uninterruptibly and preserves the interrupt flag (I13). */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    private void stall(long nanos) {
        boolean interrupted = Thread.interrupted();
        long started = clock.nanos();
        long stalled = 0;
        while (stalled < nanos && usedTolerance == tolerated) {
            clock.sleep(Math.min(nanos - stalled, SLICE_NANOS));
            interrupted |= Thread.interrupted();
            stalled = clock.nanos() - started;
        }
        lastNanos = stalled;
        totalNanos = totalNanos + stalled;
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Whether writers are being throttled. */
    public boolean engaged() {
        return strength > 0 && tolerated != ALL;
    }

    /** The stall of the last group in nanoseconds, or 0 if throttling has ended. */
    public long lastNanos() {
        return helpful ? lastNanos : 0;
    }

    /** The total stall time, in nanoseconds. */
    public long totalNanos() {
        return totalNanos;
    }
}
