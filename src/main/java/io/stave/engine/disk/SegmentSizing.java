package io.stave.engine.disk;

import io.stave.MergePolicy;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.PageCache;
import io.stave.engine.segments.LiveSegments;

/**
 * How long a new segment may get: as long as the options say, but no longer than a thirty-second of the store (or 4
 * MiB, if that is more), and no longer than a thirty-second of the volume.
 *
 * <p>A merge needs space for its copies before it can delete an input, and garbage in the active segment cannot be
 * reclaimed yet. Both stay small beside the live data because segments grow with the store, by whole blocks of the page
 * cache.
 *
 * <p>While there is hardly any garbage, nothing has to be merged, and each new segment delays those who fill the store.
 * So segments of the log may then be four times as long.
 */
public final class SegmentSizing {

    /** The least number of segments in a store. */
    static final int SHARES = 32;

    /** The same while there is hardly any garbage. */
    private static final int GROWING_SHARES = SHARES / 4;

    private static final int VOLUME_SHARES = 32;
    private static final int GROUPS = 4;
    private static final int SHARES_OF_GROUPS = 16;
    private static final long LEAST = 4 << 20;
    private static final long FEW = 16 << 20;
    private static final int SHARES_OF_A_SEGMENT = 16;
    private static final long LEAST_ON_A_SMALL_VOLUME = 64 << 10;

    private final LiveSegments segments;
    private final MergePolicy policy;
    private final long most;

    /** {@code option} is the length in the options, {@code volume} the size of the volume, in bytes. */
    public SegmentSizing(LiveSegments segments, MergePolicy policy, long option, long volume) {
        this.segments = segments;
        this.policy = policy;
        this.most = Math.min(option, Math.max(LEAST_ON_A_SMALL_VOLUME, volume / VOLUME_SHARES));
    }

    /** The most bytes of a segment, unless a single record or batch is longer. */
    public long most() {
        return most;
    }

    /**
     * How long a segment of length {@link #now} may become when groups of {@code group} bytes are appended. Four of
     * them should fit, so that not every group needs a segment of its own, as long as that is no more than a sixteenth
     * of the store.
     */
    public long ofGroups(long group) {
        long some = GROUPS * group + group / GROUPS; // with what else there is in a segment
        return Math.min(most, Math.min(some, stored() / SHARES_OF_GROUPS));
    }

    /**
     * So little garbage is not worth a merge, however large a part of a small store it is, because each merge waits for
     * forces.
     */
    public long few() {
        return Math.min(FEW, most / SHARES_OF_A_SEGMENT);
    }

    /** The most bytes of a segment that is begun now. */
    public long now() {
        return of(stored());
    }

    /**
     * The same for the log if there is plenty of space: four times as much while garbage is below a quarter of what
     * merging begins at. Everything that is calculated for merges uses {@link #now}, because longer segments would
     * raise what the next merge needs.
     */
    public long ofLog() {
        long stored = stored();
        long dead = segments.list().stream().mapToLong(Segment::deadBytes).sum();
        boolean growing = dead < GarbageThreshold.ofMerging(policy, stored, few()) / 4;
        return of(stored, growing ? GROWING_SHARES : SHARES);
    }

    /** The same as {@link #now}, in a store of {@code storeBytes}. */
    long of(long storeBytes) {
        return of(storeBytes, SHARES);
    }

    private long stored() {
        long bytes = 0;
        for (Segment segment : segments.list()) {
            bytes += segment.length();
        }
        return bytes;
    }

    private long of(long stored, int shares) {
        long length = Math.min(most, Math.max(LEAST, stored / shares));
        return length < PageCache.BLOCK ? length : length / PageCache.BLOCK * PageCache.BLOCK;
    }
}
