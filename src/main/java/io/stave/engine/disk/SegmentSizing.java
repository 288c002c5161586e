package io.stave.engine.disk;

import io.stave.MergePolicy;
import io.stave.engine.io.PageCache;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.List;

/**
 * Chooses the length of new segments: the configured length, capped at 1/32 of the store (but at least 4 MiB) and at
 * 1/32 of the volume.
 *
 * <p>A merge needs space for its output before it can delete an input, and garbage in the active segment cannot be
 * reclaimed yet. Growing segments with the store, in whole page cache blocks, keeps both overheads small relative to
 * the live data.
 *
 * <p>While there is almost no garbage, nothing needs merging and each roll only slows down a bulk load, so log segments
 * may be four times as long.
 */
public final class SegmentSizing {

    /** A segment is at most 1/N of the store. */
    static final int SHARES = 32;

    /** The same limit while there is almost no garbage. */
    private static final int GROWING_SHARES = SHARES / 4;

    private static final int VOLUME_SHARES = 32;
    /** Slow deletions shorten segments only to 1/N of the store. Each takes mappings, and slows down first scans. */
    private static final int MAX_SHARES = 700;

    private static final int GROUPS = 4;
    private static final int SHARES_OF_GROUPS = 16;
    private static final long MIN_LENGTH = 4 << 20;
    private static final long MIN_GARBAGE = 16 << 20;
    private static final int SHARES_OF_A_SEGMENT = 16;
    private static final long MIN_LENGTH_ON_SMALL_VOLUME = 64 << 10;

    /** The usual maximum of the merge share suffices to copy 1/N of the volume. */
    private static final int COPY_VOLUME_SHARES = 16;

    private static final long MIN_OUTPUT_LENGTH_ON_SMALL_VOLUME = 512 << 10;

    private final LiveSegments segments;
    private final MergePolicy policy;
    private final long maxLength;
    private final long maxRoutineCopy;
    private final DeletionTimes deletions = new DeletionTimes(this::now);

    /** {@code option} is the configured segment length and {@code volume} the size of the volume, both in bytes. */
    public SegmentSizing(LiveSegments segments, MergePolicy policy, long option, long volume) {
        this.segments = segments;
        this.policy = policy;
        this.maxLength = Math.min(option, Math.max(MIN_LENGTH_ON_SMALL_VOLUME, volume / VOLUME_SHARES));
        this.maxRoutineCopy = Math.max(maxLength, volume / COPY_VOLUME_SHARES);
    }

    /** Segments with more live bytes than this are {@link LongSegments}. */
    long maxRoutineCopy() {
        return maxRoutineCopy;
    }

    /**
     * The length at which a merge splits a longer input. It is at least 4 MiB if the volume allows, because each output
     * repeats the header and up to 128 KiB of dictionary records.
     */
    long maxOutputLength() {
        return Math.max(maxLength, Math.min(MIN_LENGTH, Math.max(maxRoutineCopy, MIN_OUTPUT_LENGTH_ON_SMALL_VOLUME)));
    }

    /** The maximum segment length, unless a single record or batch is longer. */
    public long maxLength() {
        return maxLength;
    }

    /**
     * The length to which a segment may be extended for groups of {@code group} bytes. It fits four groups, so that
     * each does not need its own segment, but is at most 1/16 of the store.
     */
    public long ofGroups(long group) {
        long some = GROUPS * group + group / GROUPS; // allows for the segment's other contents
        return Math.min(maxLength, Math.min(some, stored() / SHARES_OF_GROUPS));
    }

    /** The minimum garbage worth merging, however small the store, because every merge waits for fsyncs. */
    public long minGarbage() {
        return Math.min(MIN_GARBAGE, maxLength / SHARES_OF_A_SEGMENT);
    }

    /** The length limit for a segment started now. */
    public long now() {
        return of(stored());
    }

    /**
     * The length limit for log segments when space is ample: four times {@link #now} while garbage is below a quarter
     * of the merge threshold. Merge calculations always use {@link #now}, because longer segments would increase the
     * space that the next merge needs.
     */
    public long ofLog() {
        long stored = stored();
        long dead = segments.list().stream().mapToLong(Segment::deadBytes).sum();
        boolean growing = dead < GarbageMarks.low(policy, stored - dead, minGarbage()) / 4;
        return Math.min(of(stored, growing ? GROWING_SHARES : SHARES), deletable(deletions, stored));
    }

    /**
     * The length limit for the outputs of a merge: at least {@link #now}, which is what merges are planned with, unless
     * deletions are slow.
     */
    public long ofMerge(List<Segment> inputs) {
        long longest = inputs.stream().mapToLong(Segment::length).reduce(now(), Math::max);
        return Math.min(Math.min(longest, maxOutputLength()), deletable(deletions, stored()));
    }

    /** Where these are slow, {@link #ofLog} and {@link #ofMerge} are shorter. Merges are planned as before. */
    public DeletionTimes deletions() {
        return deletions;
    }

    /** Whether slow deletions make new segments shorter than {@link #now}. */
    public boolean isShortened() {
        return deletable(deletions, stored()) < now();
    }

    static long deletable(DeletionTimes deletions, long stored) {
        return Math.max(deletions.maxLength(), stored / MAX_SHARES) / PageCache.BLOCK * PageCache.BLOCK;
    }

    /** Like {@link #now}, for a store of {@code storeBytes}. */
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
        long length = Math.min(maxLength, Math.max(MIN_LENGTH, stored / shares));
        return length < PageCache.BLOCK ? length : length / PageCache.BLOCK * PageCache.BLOCK;
    }
}
