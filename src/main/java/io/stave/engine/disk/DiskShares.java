package io.stave.engine.disk;

import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.segments.LiveSegments;

/**
 * The parts of the disk that are kept free, in bytes; {@link DiskSpace} says why.
 *
 * @param merge for the copies of a merge, their hint and a MANIFEST
 * @param deletes for tombstones
 * @param hints for hints that are still to be written
 * @param hintUnderWay for the hint of a sealed segment that is being written
 * @param margin for blocks that are not full, and for the STATS file
 */
record DiskShares(long merge, long deletes, long hints, long hintUnderWay, long margin) {

    /** This part of the copies is kept in addition, for their hint and for records that turn out to be longer. */
    static final int HINT_SHARE = 4;

    /** Merge and deletes together get at most this part of the volume. */
    private static final int VOLUME_SHARES = 8;

    /**
     * Deletes get this part of a segment's length, or {@link #DELETES} if that is more, but at most this part of what
     * both get.
     */
    private static final int DELETES_SHARE = 4;

    private static final long DELETES = 128 << 10;

    private static final long MARGIN = 64 << 10;
    private static final int MARGIN_VOLUME_SHARES = 64;

    /**
     * For blocks that are not full, in the three files that a merge writes and in one more. As much is kept for other
     * files.
     */
    private static final long SLACK = 4 * 4096;

    private static final int SLACK_VOLUME_SHARES = 256;

    /** The shares of a store with these segments, while a round of a merge may be running. */
    static DiskShares of(
            LiveSegments segments, SegmentSizing sizing, long volume, MergeSpace round, long hintUnderWay) {
        long length = sizing.now();
        long most = volume / VOLUME_SHARES;
        long deletes = Math.min(Math.max(length / DELETES_SHARE, DELETES), most / DELETES_SHARE);
        long copies = length;
        long hints = 0;
        for (Segment segment : segments.list()) {
            copies = Math.max(copies, MergeSpace.mostToCopy(segment));
            hints += segment.hintBytes();
        }
        long merge = copies + copies / HINT_SHARE + besideCopies(segments, volume) + slack(volume);
        return new DiskShares(
                Math.max(0, Math.min(merge, most - deletes) - round.lent()) + round.onItsWay(),
                deletes,
                hints,
                hintUnderWay,
                Math.min(MARGIN, volume / MARGIN_VOLUME_SHARES));
    }

    /** What a merge needs in addition to its copies and their hint. */
    static long besideCopies(LiveSegments segments, long volume) {
        return ManifestFile.length(segments.list().size() + 1) + slack(volume);
    }

    /** For blocks that are not full. */
    static long slack(long volume) {
        return Math.min(SLACK, volume / SLACK_VOLUME_SHARES);
    }

    /** The length of the file {@code RESERVE}. */
    long reserve() {
        return merge + deletes;
    }

    /** The bytes that puts must leave free. */
    long fromPuts() {
        return merge + deletes + hints + margin;
    }

    /**
     * The bytes that deletes must leave free. If others have taken the space for hints, deletes still get half of their
     * own share.
     */
    long fromDeletes() {
        return merge + Math.max(hintUnderWay, Math.min(hints, deletes / 2));
    }
}
