package io.stave.engine.disk;

import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.function.Predicate;

/**
 * The disk space that puts must leave free, in bytes, by what it is reserved for. See {@link DiskSpace}.
 *
 * @param merge for a merge's output, its hint and a MANIFEST
 * @param deletes for tombstones
 * @param hints for hints that have yet to be written
 * @param hintInFlight for the hint that is being written for a sealed segment
 * @param margin for partially filled blocks and the STATS file
 * @param library for zstd-jni, which the first read of a compressed value may have to unpack on this volume
 */
record DiskShares(long merge, long deletes, long hints, long hintInFlight, long margin, long library) {

    /** An extra 1/N of the merge output is reserved for its hint and for records that turn out to be longer. */
    static final int HINT_SHARE = 4;

    /** Merges and deletes together get at most 1/N of the volume, unless there are {@link LongSegments}. */
    private static final int VOLUME_SHARES = 8;

    /**
     * Deletes get 1/N of a segment's length or {@link #MIN_DELETE_BYTES}, whichever is more, but at most 1/N of the
     * combined maximum.
     */
    private static final int DELETES_SHARE = 4;

    private static final long MIN_DELETE_BYTES = 128 << 10;

    private static final long MARGIN = 64 << 10;
    private static final int MARGIN_VOLUME_SHARES = 64;

    /**
     * For partially filled blocks in the three files that a merge writes, plus one. The same amount is kept for other
     * files.
     */
    private static final long SLACK = 4 * 4096;

    private static final int SLACK_VOLUME_SHARES = 256;

    /** A smaller volume is not the system disk, so zstd-jni can be unpacked elsewhere. */
    private static final long MIN_VOLUME_FOR_LIBRARY = 64 << 20;

    /**
     * The longest copy that a merge may have to make, in bytes.
     *
     * @param capped gets room up to the usual maximum of the share
     * @param uncapped gets room in any case; 0 unless there are {@link LongSegments}
     */
    record Copies(long capped, long uncapped) {

        static Copies of(List<Segment> inputs, Predicate<Segment> reserved) {
            long capped = 0;
            long uncapped = 0;
            for (Segment input : inputs) {
                capped = Math.max(capped, MergeSpace.maxBytesToCopy(input));
                if (reserved.test(input)) {
                    uncapped = Math.max(uncapped, input.liveBytes());
                }
            }
            return new Copies(capped, uncapped);
        }

        /** Adds a segment with {@code bytes} of live records. */
        Copies with(long bytes, SegmentSizing sizing) {
            return new Copies(Math.max(capped, bytes), Math.max(uncapped, bytes > sizing.maxRoutineCopy() ? bytes : 0));
        }
    }

    /**
     * Computes the shares for a store with these segments, allowing for a running merge round.
     *
     * @param drops what MANIFESTs need for the unfinished drops. It has no maximum, since an open needs it too
     */
    static DiskShares of(
            LiveSegments segments,
            SegmentSizing sizing,
            Copies copies,
            long volume,
            MergeSpace round,
            long hintInFlight,
            long drops) {
        long length = sizing.now();
        long maxBytes = volume / VOLUME_SHARES;
        long deletes = Math.min(Math.max(length / DELETES_SHARE, MIN_DELETE_BYTES), maxBytes / DELETES_SHARE);
        long hints = 0;
        boolean compressed = false;
        for (Segment segment : segments.list()) {
            compressed |= segment.isCompressed();
            hints += segment.hint().pendingBytes();
        }
        long overhead = mergeOverhead(segments, volume) + slack(volume);
        long merge = Math.min(withHint(Math.max(length, copies.capped)) + overhead, maxBytes - deletes);
        if (copies.uncapped > 0) {
            merge = Math.max(merge, withHint(copies.uncapped) + overhead);
        }
        return new DiskShares(
                Math.max(0, merge - round.lent()) + round.pendingBytes + drops,
                deletes,
                hints,
                hintInFlight,
                Math.min(MARGIN, volume / MARGIN_VOLUME_SHARES),
                compressed && volume >= MIN_VOLUME_FOR_LIBRARY ? ZstdLibrary.UNPACKED_BYTES : 0);
    }

    static long withHint(long copy) {
        return copy + copy / HINT_SHARE;
    }

    /** The space a merge needs in addition to its output and hint. */
    static long mergeOverhead(LiveSegments segments, long volume) {
        List<Segment> listed = segments.list();
        boolean compressed = listed.stream().anyMatch(Segment::isCompressed);
        return ManifestFile.length(listed.size() + 1, compressed) + slack(volume);
    }

    /** The allowance for partially filled blocks. */
    static long slack(long volume) {
        return Math.min(SLACK, volume / SLACK_VOLUME_SHARES);
    }

    /** The target length of the {@code RESERVE} file. */
    long reserve() {
        return merge + deletes + library;
    }

    /** The bytes that puts must leave free. */
    long floorForPuts() {
        return reserve() + hints + margin;
    }

    /**
     * The bytes that deletes must leave free. If other processes have used the space for hints, deletes still get half
     * of their share.
     */
    long floorForDeletes() {
        return merge + Math.max(hintInFlight, Math.min(hints, deletes / 2));
    }
}
