package io.stave.engine.disk;

import io.stave.MergePolicy;
import io.stave.engine.common.NanoClock;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.segments.LiveSegments;
import java.util.concurrent.TimeUnit;

/**
 * Slows writers down when they produce garbage faster than merges reclaim it, or when the disk is nearly full.
 *
 * <pre>
 *   garbage        0 ......... limit of the policy ........................ + one step ......
 *   strength       0 ......... 0 ------------- grows with it -------------- 1 ...............
 * </pre>
 *
 * A step is a sixty-fourth of the store, or half a new segment if that is longer: garbage varies by so much while
 * merges keep up. Garbage in unsealed segments counts only above the length of one segment, and a few MiB are ignored.
 * Before it appends, the leader of the write path rests for each byte s / (1 - s) times as long as merges lately needed
 * to reclaim one, at strength s, and sixteen times at most. So if writers are faster than merges, the strength settles
 * near a half, where both are equally fast. If a merge is held up by something else, writers go on at a sixteenth of
 * its speed.
 *
 * <p>Writers rest only if a merge can help: the background says so each time it has planned. If it found nothing to do,
 * the present garbage is tolerated, but not what is added later, because on a busy machine the next plan may take long
 * to come and writers do not. A group rests for half a second at most, and a group of deletes not at all. Nobody waits
 * here for an event, so nobody waits for ever.
 *
 * <p>Fields of the leader are used by the leader of the write path only; those shared with the merge and the statistics
 * are volatile.
 */
public final class WriteController {

    /** The longest rest of a group. */
    static final long MOST_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** The longest rest for a byte, as a multiple of the time that a merge needs to reclaim one. */
    private static final int MOST_TIMES = 16;

    /** Shorter rests are put off and add up. */
    private static final long LEAST_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** How long to sleep at a time, to notice soon that there is no reason to rest any more. */
    private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** The garbage is summed up again after this part of a step was appended. */
    private static final int LOOKS = 64;

    /** Assumed before the first merge: 32 MB a second. */
    private static final double FIRST_NANOS_PER_BYTE = 30;

    private static final double MOST_NANOS_PER_BYTE = 100_000;

    /** All garbage is tolerated, because nothing is merged now. */
    private static final long ALL = Long.MAX_VALUE;

    private final LiveSegments segments;
    private final SegmentSizing sizing;
    private final MergePolicy policy;
    private final NanoClock clock;

    // Written by the merge.
    /** Whether a merge has something to do, so that it helps to rest. */
    private volatile boolean helpful;
    /** Garbage up to so many bytes does not slow writers down. */
    private volatile long tolerated = ALL;

    private volatile double nanosPerByte = FIRST_NANOS_PER_BYTE;

    // Written by the leader.
    private volatile double strength;
    private volatile long lastNanos;
    private volatile long totalNanos;

    // The leader only.
    /** The bytes to be appended before the garbage is summed up again. */
    private long lookIn;

    /** The value of {@link #tolerated} by which the strength was calculated. */
    private long usedTolerance = ALL;

    /** The nanoseconds to rest for what was appended since the last rest. */
    private double owed;

    public WriteController(LiveSegments segments, SegmentSizing sizing, MergePolicy policy, NanoClock clock) {
        this.segments = segments;
        this.sizing = sizing;
        this.policy = policy;
        this.clock = clock;
    }

    /** The background has planned; {@code something} says whether it has found anything to merge. */
    public void planned(boolean something) {
        long beyond = 0;
        if (!something) {
            Garbage garbage = look();
            beyond = garbage.dead > garbage.limit ? garbage.dead + garbage.step : garbage.limit;
        }
        tolerated = beyond;
        helpful = something;
    }

    /** Nothing is merged for now, so writers are not slowed down. */
    public void suspend() {
        helpful = false;
        tolerated = ALL;
    }

    /** A merge took {@code nanos} to reclaim {@code bytes}. */
    public void reclaimed(long bytes, long nanos) {
        if (bytes > 0) {
            double latest = Math.min(MOST_NANOS_PER_BYTE, (double) nanos / bytes);
            nanosPerByte += (latest - nanosPerByte) / 4;
        }
    }

    /**
     * Rests before {@code bytes} are appended. The leader only.
     *
     * @param fullness how near the disk is to being full, from 0, far away, to 1
     */
    public void admit(long bytes, double fullness) {
        lookIn -= bytes;
        if (lookIn <= 0 || usedTolerance != tolerated) {
            judge();
        }
        double now = Math.max(strength, helpful ? fullness : 0);
        owed = now == 0 ? 0 : owed + bytes * price(now);
        if (owed >= LEAST_NANOS) {
            long nanos = (long) Math.min(owed, MOST_NANOS);
            owed = 0;
            rest(nanos);
        } else if (now == 0) {
            lastNanos = 0;
        }
    }

    /** The rest for one byte, in nanoseconds. */
    private double price(double now) {
        double times = now >= 1 ? MOST_TIMES : Math.min(MOST_TIMES, now / (1 - now));
        return nanosPerByte * times;
    }

    private void judge() {
        long beyond = tolerated;
        usedTolerance = beyond;
        if (beyond == ALL) {
            strength = 0;
            lookIn = Long.MAX_VALUE;
            return;
        }
        Garbage garbage = look();
        strength = strength(garbage.dead, Math.max(beyond, garbage.limit), garbage.step);
        lookIn = garbage.step / LOOKS;
    }

    /**
     * The sum over all segments: the garbage that counts, the amount up to which nobody rests, and the length of a
     * step.
     */
    private record Garbage(long dead, long limit, long step) {}

    private Garbage look() {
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
        // No merge can reclaim garbage in the active segment yet, so resting for it would be in vain.
        long dead = sealed + Math.max(0, unsealed - length);
        long limit = GarbageThreshold.ofResting(policy, total, sizing.few());
        return new Garbage(dead, limit, Math.max(length, total / SegmentSizing.SHARES) / 2);
    }

    /** The strength for so much garbage. */
    static double strength(long dead, long limit, long step) {
        return Math.max(0, Math.min(1, (double) (dead - limit) / step));
    }

    /** An interrupt neither shortens the rest nor is lost (I13). */
    private void rest(long nanos) {
        boolean interrupted = Thread.interrupted();
        long started = clock.nanos();
        long rested = 0;
        while (rested < nanos && usedTolerance == tolerated) {
            clock.sleep(Math.min(nanos - rested, SLICE_NANOS));
            interrupted |= Thread.interrupted();
            rested = clock.nanos() - started;
        }
        lastNanos = rested;
        totalNanos = totalNanos + rested;
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Whether writers are being slowed down. */
    public boolean engaged() {
        return strength > 0 && tolerated != ALL;
    }

    /** How long the last group rested, in nanoseconds; 0 if groups are not slowed down any more. */
    public long lastNanos() {
        return helpful ? lastNanos : 0;
    }

    /** How long all groups together have rested, in nanoseconds. */
    public long totalNanos() {
        return totalNanos;
    }
}
