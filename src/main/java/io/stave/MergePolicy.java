package io.stave;

import java.time.LocalTime;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Controls when and how fast the store merges segments in the background. (Other stores call merging compaction.)
 * Immutable: each setter returns a modified copy.
 *
 * <pre>{@code
 * MergePolicy atNight = MergePolicy.automatic()
 *         .within(LocalTime.of(1, 0), LocalTime.of(5, 0))
 *         .bytesPerSecond(50 << 20);
 * }</pre>
 *
 * <p><b>Selection.</b> Merging starts when dead bytes reach {@link #deadRatio()} or {@link #deadBytes()}. Dead bytes
 * are overwritten, deleted or expired records, and the 20-byte sync markers. Tombstones count if a merge might be able
 * to drop them. Segments with many dead bytes, and old ones, go first. Each round copies at most about one segment and
 * frees its inputs before the next starts.
 *
 * <p><b>Pace.</b> While the store is in use, merges start slowly and speed up as dead bytes approach
 * {@link #maxDeadRatio()}. A busy store therefore holds more garbage, which makes merging it cheaper, and shrinks again
 * when the load falls.
 *
 * <p><b>Throttling.</b> Only beyond that ratio or {@link #deadBytes()}, or on a nearly full disk, do writers wait for
 * the merge's progress. A group of writes is delayed by at most half a second, and a group of only deletes not at all.
 * There is no throttling below 4 MiB of dead bytes (or {@link #deadBytes()}, if lower), or when a merge could not help:
 * outside the {@linkplain #within merge window}, under the manual policy, or with nothing to reclaim.
 * {@link Stats#backPressure()} reports the delays.
 *
 * @see Options#mergePolicy(MergePolicy)
 * @since 0.1
 */
public final class MergePolicy {

    /** Disables a limit that is given in bytes. */
    public static final long NO_LIMIT = Long.MAX_VALUE;

    private static final int MIN_SMALL_SEGMENTS = 2;

    private static final MergePolicy AUTOMATIC = new MergePolicy(new Builder());
    private static final MergePolicy MANUAL = AUTOMATIC.with(builder -> builder.automatic = false);

    private final boolean automatic;
    private final double deadRatio;
    private final double maxDeadRatio;
    private final long deadBytes;
    private final double segmentDeadRatio;
    private final long segmentDeadBytes;
    private final int smallSegments;
    private final long bytesPerSecond;
    private final double slowdown;
    private final @Nullable LocalTime from;
    private final @Nullable LocalTime until;

    /** Mutable settings, initialized to the defaults. */
    private static final class Builder {
        boolean automatic = true;
        double deadRatio = 0.23;
        double maxDeadRatio = 0.4;
        long deadBytes = NO_LIMIT;
        double segmentDeadRatio = 0.5;
        long segmentDeadBytes = NO_LIMIT;
        int smallSegments = 8;
        long bytesPerSecond = NO_LIMIT;
        double slowdown = 2;

        @Nullable
        LocalTime from;

        @Nullable
        LocalTime until;
    }

    private interface Change {
        void apply(Builder builder);
    }

    private MergePolicy(Builder builder) {
        automatic = builder.automatic;
        deadRatio = builder.deadRatio;
        maxDeadRatio = builder.maxDeadRatio;
        deadBytes = builder.deadBytes;
        segmentDeadRatio = builder.segmentDeadRatio;
        segmentDeadBytes = builder.segmentDeadBytes;
        smallSegments = builder.smallSegments;
        bytesPerSecond = builder.bytesPerSecond;
        slowdown = builder.slowdown;
        from = builder.from;
        until = builder.until;
    }

    private MergePolicy with(Change change) {
        Builder builder = new Builder();
        builder.automatic = automatic;
        builder.deadRatio = deadRatio;
        builder.maxDeadRatio = maxDeadRatio;
        builder.deadBytes = deadBytes;
        builder.segmentDeadRatio = segmentDeadRatio;
        builder.segmentDeadBytes = segmentDeadBytes;
        builder.smallSegments = smallSegments;
        builder.bytesPerSecond = bytesPerSecond;
        builder.slowdown = slowdown;
        builder.from = from;
        builder.until = until;
        change.apply(builder);
        return new MergePolicy(builder);
    }

    /** {@return the default policy, which merges in the background according to the thresholds of this class} */
    public static MergePolicy automatic() {
        return AUTOMATIC;
    }

    /**
     * {@return a policy that never merges in the background} Space is reclaimed only by {@link Stave#merge()}, writers
     * are not throttled, and the thresholds are ignored.
     */
    public static MergePolicy manual() {
        return MANUAL;
    }

    /** {@return whether the store merges in the background} */
    public boolean isAutomatic() {
        return automatic;
    }

    /** {@return the ratio of dead bytes across all sealed segments that triggers merging, 0 to 1; default 0.23} */
    public double deadRatio() {
        return deadRatio;
    }

    /**
     * Sets the ratio of dead bytes across all sealed segments at which merging starts, and keeps the store close to it.
     * It is the same as {@link #deadRatio(double, double) deadRatio(share, share)}.
     *
     * <p>A lower ratio trades write amplification for less space amplification. At 0.23, space amplification is about
     * 1.45, and 1.6 at worst. Both numbers apply from about 70 MiB of live data, with 1 KiB values, and include hints.
     *
     * <p>Merging a small store does not pay off, so this threshold takes effect only once 16 MiB are dead, or 1/16 of
     * {@link Options#segmentLength()} if that is less.
     *
     * @param share greater than 0 and at most 1, where 1 disables the threshold
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public MergePolicy deadRatio(double share) {
        return deadRatio(share, share);
    }

    /**
     * Sets both limits on the ratio of dead bytes across all sealed segments. The defaults are 0.23 and 0.4.
     *
     * @param start the ratio at which merging starts: greater than 0, and at most {@code max}
     * @param max the ratio that a busy store may reach before writers are throttled: at most 1
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     * @since 0.10
     */
    public MergePolicy deadRatio(double start, double max) {
        checkShare("deadRatio", start);
        checkShare("maxDeadRatio", max);
        if (max < start) {
            throw new IllegalArgumentException("maxDeadRatio must be at least deadRatio, " + start + ": " + max);
        }
        return with(builder -> {
            builder.deadRatio = start;
            builder.maxDeadRatio = max;
        });
    }

    /**
     * {@return the ratio of dead bytes that a busy store may reach before writers are throttled} It is 0.4, unless
     * {@link #deadRatio(double, double)} has set it. The limit in effect falls towards {@link #deadRatio()} as the disk
     * fills.
     *
     * @since 0.6
     */
    public double maxDeadRatio() {
        return maxDeadRatio;
    }

    /** {@return the dead bytes across all sealed segments that trigger merging; default {@link #NO_LIMIT}} */
    public long deadBytes() {
        return deadBytes;
    }

    /**
     * Sets the number of dead bytes across all sealed segments at which merging starts, even below
     * {@link #deadRatio()}, and keeps the store close to it. Useful for a large store, where a ratio would allow too
     * much waste. A limit far below the size of a segment makes merges copy many bytes for each one that they reclaim,
     * and throttles writers.
     *
     * @param bytes at least 1; default {@link #NO_LIMIT}
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public MergePolicy deadBytes(long bytes) {
        checkPositive("deadBytes", bytes);
        return with(builder -> builder.deadBytes = bytes);
    }

    /** {@return the ratio of dead bytes at which a single segment is merged, 0 to 1; default 0.5} */
    public double segmentDeadRatio() {
        return segmentDeadRatio;
    }

    /**
     * Sets the ratio of dead bytes at which a sealed segment is merged, regardless of the other segments.
     *
     * @param share greater than 0 and at most 1, where 1 waits until the segment has no live data; default 0.5
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public MergePolicy segmentDeadRatio(double share) {
        checkShare("segmentDeadRatio", share);
        return with(builder -> builder.segmentDeadRatio = share);
    }

    /** {@return the dead bytes at which a single segment is merged; default {@link #NO_LIMIT}} */
    public long segmentDeadBytes() {
        return segmentDeadBytes;
    }

    /**
     * Sets the number of dead bytes at which a sealed segment is merged, regardless of the other segments.
     *
     * @param bytes at least 1; default {@link #NO_LIMIT}
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public MergePolicy segmentDeadBytes(long bytes) {
        checkPositive("segmentDeadBytes", bytes);
        return with(builder -> builder.segmentDeadBytes = bytes);
    }

    /** {@return the number of small segments that are merged into one even without dead bytes; default 8} */
    public int smallSegments() {
        return smallSegments;
    }

    /**
     * Sets how many small segments may accumulate before they are merged into one, even without dead bytes. They result
     * from frequently closing and reopening a store. A segment is small if it is shorter than a quarter of a new
     * segment, and also shorter than the larger of 256 KiB and 1/64 of a new segment. With more than 1,000 segments
     * only the first condition applies.
     *
     * @param count at least 2, or {@link Integer#MAX_VALUE} to disable; default 8
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public MergePolicy smallSegments(int count) {
        if (count < MIN_SMALL_SEGMENTS) {
            throw new IllegalArgumentException("smallSegments must be at least " + MIN_SMALL_SEGMENTS + ": " + count);
        }
        return with(builder -> builder.smallSegments = count);
    }

    /** {@return the limit on merge reads plus writes, in bytes per second; default {@link #NO_LIMIT}} */
    public long bytesPerSecond() {
        return bytesPerSecond;
    }

    /**
     * Limits the combined rate at which background merges read their inputs and write their outputs. Reading back
     * freshly written output is served by the page cache and does not count. Manual merges are not limited.
     *
     * <p>If the limit is too low for the workload, writers are throttled to the rate that merging can sustain.
     *
     * @param bytes bytes per second, at least 1; default {@link #NO_LIMIT}
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     */
    public MergePolicy bytesPerSecond(long bytes) {
        checkPositive("bytesPerSecond", bytes);
        return with(builder -> builder.bytesPerSecond = bytes);
    }

    /**
     * {@return the factor given to {@link #slowdown(double)}; default 2}
     *
     * @deprecated The setting has no effect.
     */
    @Deprecated(since = "0.6")
    public double slowdown() {
        return slowdown;
    }

    /**
     * Has no effect on merges.
     *
     * @param factor at least 1
     * @return a copy with this setting
     * @throws IllegalArgumentException if out of range
     * @deprecated Merges pause for 7/8 of the time unless garbage is building up. {@link #bytesPerSecond(long)} limits
     *     them further.
     */
    @Deprecated(since = "0.6")
    public MergePolicy slowdown(double factor) {
        if (!(factor >= 1)) {
            throw new IllegalArgumentException("slowdown must be at least 1: " + factor);
        }
        return with(builder -> builder.slowdown = factor);
    }

    /** {@return the start of the daily merge window in the system time zone, or null if there is no window} */
    public @Nullable LocalTime from() {
        return from;
    }

    /** {@return the latest time of day at which a round may start, or null if there is no window} */
    public @Nullable LocalTime until() {
        return until;
    }

    /**
     * Restricts background merges to a daily window, measured by {@link Options#clock()} in the system time zone. A
     * round in progress runs to completion. Writers are not throttled outside the window, so the disk must have room
     * for the garbage that accumulates. A nearly full disk triggers merging at any time.
     *
     * @param from the start of the window
     * @param until the end of the window: on the next day if before {@code from}, and a full day later if equal to it
     * @return a copy with this setting
     */
    public MergePolicy within(LocalTime from, LocalTime until) {
        Objects.requireNonNull(from, "from");
        Objects.requireNonNull(until, "until");
        return with(builder -> {
            builder.from = from;
            builder.until = until;
        });
    }

    private static void checkShare(String name, double share) {
        if (!(share > 0 && share <= 1)) {
            throw new IllegalArgumentException(name + " must be above 0 and at most 1: " + share);
        }
    }

    private static void checkPositive(String name, long bytes) {
        if (bytes < 1) {
            throw new IllegalArgumentException(name + " must be at least 1 byte: " + bytes);
        }
    }

    /** {@return whether all settings are equal} */
    @Override
    public boolean equals(Object other) {
        return other instanceof MergePolicy that
                && automatic == that.automatic
                && Double.compare(deadRatio, that.deadRatio) == 0
                && Double.compare(maxDeadRatio, that.maxDeadRatio) == 0
                && deadBytes == that.deadBytes
                && Double.compare(segmentDeadRatio, that.segmentDeadRatio) == 0
                && segmentDeadBytes == that.segmentDeadBytes
                && smallSegments == that.smallSegments
                && bytesPerSecond == that.bytesPerSecond
                && Double.compare(slowdown, that.slowdown) == 0
                && Objects.equals(from, that.from)
                && Objects.equals(until, that.until);
    }

    @Override
    public int hashCode() {
        return Objects.hash(
                automatic,
                deadRatio,
                maxDeadRatio,
                deadBytes,
                segmentDeadRatio,
                segmentDeadBytes,
                smallSegments,
                bytesPerSecond,
                slowdown,
                from,
                until);
    }

    @Override
    public String toString() {
        if (!automatic) {
            return "MergePolicy[manual]";
        }
        return "MergePolicy[deadRatio=" + deadRatio + ", maxDeadRatio=" + maxDeadRatio + ", deadBytes="
                + limit(deadBytes) + ", segmentDeadRatio="
                + segmentDeadRatio + ", segmentDeadBytes=" + limit(segmentDeadBytes) + ", smallSegments="
                + smallSegments + ", bytesPerSecond=" + limit(bytesPerSecond) + ", slowdown=" + slowdown
                + (from == null ? "" : ", within " + from + " to " + until) + "]";
    }

    private static String limit(long bytes) {
        return bytes == NO_LIMIT ? "none" : String.valueOf(bytes);
    }
}
