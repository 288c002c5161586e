package io.stave.engine.segments;

import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;

/**
 * A segment that another process appends to, and how far a reader knows it. Guarded by whoever refreshes.
 *
 * <pre>
 *   header | shown: synced, and in the keydir | walked: whole records, not synced yet | being written | zeros
 * </pre>
 */
public final class UnsealedSegment {

    private final SegmentHeader header;
    private long shown = SegmentHeader.LENGTH;
    private long lastShown;
    private long synced;
    private long walked;
    private long lastWalked;

    /** A segment of which nothing is shown yet. */
    public UnsealedSegment(SegmentHeader header) {
        this.header = header;
        this.lastShown = Math.max(0, header.baseSequence() - 1);
        walkAgain();
    }

    public long id() {
        return header.segmentId();
    }

    public SegmentHeader header() {
        return header;
    }

    /** Records below this offset are shown. */
    public long shown() {
        return shown;
    }

    /** The sequence of the last record shown; less than the header's base if there is none. */
    public long lastShown() {
        return lastShown;
    }

    /** Records below {@code end} are shown from now on. */
    public void show(long end, long lastSequence) {
        shown = end;
        lastShown = lastSequence;
        if (walked < end) {
            walkAgain();
        }
    }

    /** The largest offset that a sync marker in the segment vouches for, or 0. It stays true for ever. */
    public long synced() {
        return synced;
    }

    /** A sync marker for this offset was found. */
    public void markSynced(long offset) {
        synced = Math.max(synced, offset);
    }

    /** Where to look for more sync markers. */
    public long walked() {
        return walked;
    }

    /** The sequence of the last record below {@link #walked()}. */
    public long lastWalked() {
        return lastWalked;
    }

    /** Continues from the end of a walk that began at {@link #walked()}. */
    public void walkedOn(ScanResult result) {
        walked = result.end();
        lastWalked = Math.max(lastWalked, result.maxSequence());
    }

    /** Forgets what is not synced: a failed append may have been undone, and other records be there now. */
    public void walkAgain() {
        walked = shown;
        lastWalked = lastShown;
    }
}
