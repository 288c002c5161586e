package io.stave.engine.snapshot;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.nio.ByteBuffer;

/**
 * Determines whether a record was the latest of its key when the snapshot was opened, using the rule described in
 * {@link OpenSnapshot}. Not thread-safe.
 */
final class VisibilityCheck {

    private final OpenSnapshot snapshot;
    private final KeyDirectory keydir;
    private final LiveSegments segments;
    private final KeyHash hash;
    private final ReaderEpoch epoch;

    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice range = new KeySlice();
    private final Location present = new Location();
    private final Location undone = new Location();
    private final RecordReader reader = new RecordReader();

    VisibilityCheck(
            OpenSnapshot snapshot, KeyDirectory keydir, LiveSegments segments, KeyHash hash, ReaderEpoch epoch) {
        this.snapshot = snapshot;
        this.keydir = keydir;
        this.segments = segments;
        this.hash = hash;
        this.epoch = epoch;
    }

    /** Whether the record with this sequence, location and key is live in the snapshot. */
    boolean isLive(int segment, int offset, long sequence, ByteBuffer key, int keyPosition, int keyLength) {
        hash.hash(key, keyPosition, keyLength, fingerprint);
        range.at(key, keyPosition, keyLength);
        boolean live;
        int slot = epoch.enter();
        try {
            // Check inside the epoch, because closing the store waits for readers that found it open.
            snapshot.ensureOpen();
            live = wasLive(segment, offset, sequence);
        } catch (IllegalStateException e) {
            snapshot.ensureOpen();
            throw e;
        } finally {
            epoch.exit(slot);
        }
        // If the snapshot has ended meanwhile, the undo log is gone and the result may be wrong.
        snapshot.ensureOpen();
        return live;
    }

    /** Finds a key's record in a stopped store, which no longer changes. Returns false if the key is absent. */
    boolean locate(byte[] key, Location into) {
        ByteBuffer bytes = ByteBuffer.wrap(key);
        hash.hash(bytes, 0, key.length, fingerprint);
        range.at(bytes, 0, key.length);
        int slot = epoch.enter();
        try {
            snapshot.ensureOpen();
            boolean there = findCurrent();
            into.segment = present.segment;
            into.offset = present.offset;
            into.length = present.length;
            return there;
        } finally {
            epoch.exit(slot);
        }
    }

    private boolean wasLive(int segment, int offset, long sequence) {
        boolean there = findCurrent();
        if (there && present.segment == segment && present.offset == offset) {
            return true;
        }
        if (snapshot.undoLog().find(fingerprint.high, fingerprint.low, undone)) {
            return SnapshotUndoLog.identifies(undone, segment, offset, sequence);
        }
        if (!there || snapshot.point().extent(present.segment) != null) {
            return false;
        }
        Segment copy = segments.get(present.segment);
        if (copy == null || copy.minSequence() > snapshot.point().sequence()) {
            return false;
        }
        snapshot.loadIfCold(copy, present.offset, RecordFormat.HEADER_LENGTH);
        return reader.hasSequence(copy, present.offset, present.length, sequence);
    }

    /**
     * Looks up the key's current location. Only a permanent overlay is consulted: the changes in a transient one are
     * newer than the snapshot, and reach the undo log only when they are applied to the keydir.
     */
    private boolean findCurrent() {
        Overlay over = snapshot.point().overlay();
        Overlay.Result result =
                over == null ? Overlay.Result.UNKNOWN : over.find(fingerprint.high, fingerprint.low, present);
        return result == Overlay.Result.UNKNOWN
                ? keydir.find(fingerprint.high, fingerprint.low, range, present)
                : result == Overlay.Result.PRESENT;
    }
}
