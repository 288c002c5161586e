package io.stave.engine.snapshot;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordReader;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.ReaderEpoch;
import java.nio.ByteBuffer;

/**
 * Decides whether a record was the newest of its key when the snapshot was opened, by the rule in {@link OpenSnapshot}.
 * Not thread-safe.
 */
final class VisibilityCheck {

    private final OpenSnapshot snapshot;
    private final Keydir keydir;
    private final LiveSegments segments;
    private final KeyHash hash;
    private final ReaderEpoch epoch;

    private final Fingerprint fingerprint = new Fingerprint();
    private final KeyRange range = new KeyRange();
    private final Location present = new Location();
    private final Location undone = new Location();
    private final RecordReader reader = new RecordReader();

    VisibilityCheck(OpenSnapshot snapshot, Keydir keydir, LiveSegments segments, KeyHash hash, ReaderEpoch epoch) {
        this.snapshot = snapshot;
        this.keydir = keydir;
        this.segments = segments;
        this.hash = hash;
        this.epoch = epoch;
    }

    /** Decides about the record with this sequence and place, whose key is a range of a buffer. */
    boolean isLive(int segment, int offset, long sequence, ByteBuffer key, int keyPosition, int keyLength) {
        hash.hash(key, keyPosition, keyLength, fingerprint);
        range.at(key, keyPosition, keyLength);
        boolean live;
        int slot = epoch.enter();
        try {
            // Inside the epoch, because a store that closes waits for readers that found it open.
            snapshot.ensureOpen();
            live = judge(segment, offset, sequence);
        } catch (IllegalStateException e) {
            snapshot.ensureOpen();
            throw e;
        } finally {
            epoch.exit(slot);
        }
        // If the snapshot has ended meanwhile, the undo log is gone and the answer may be wrong.
        snapshot.ensureOpen();
        return live;
    }

    /**
     * Finds the record of a key in a store that has stopped, where nothing changes any more. False if the key is
     * absent.
     */
    boolean locate(byte[] key, Location into) {
        ByteBuffer bytes = ByteBuffer.wrap(key);
        hash.hash(bytes, 0, key.length, fingerprint);
        range.at(bytes, 0, key.length);
        int slot = epoch.enter();
        try {
            snapshot.ensureOpen();
            boolean there = findPresent();
            into.segment = present.segment;
            into.offset = present.offset;
            into.length = present.length;
            return there;
        } finally {
            epoch.exit(slot);
        }
    }

    private boolean judge(int segment, int offset, long sequence) {
        boolean there = findPresent();
        if (there && present.segment == segment && present.offset == offset) {
            return true;
        }
        if (snapshot.undoLog().find(fingerprint.high, fingerprint.low, undone)) {
            return SnapshotUndoLog.names(undone, segment, offset, sequence);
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
     * Looks up the key in the present store. Of overlays only one that stays for ever counts: what a passing one shows
     * is newer than the snapshot, and is noted in the undo log only when it is written to the keydir.
     */
    private boolean findPresent() {
        Overlay over = snapshot.point().overlay();
        Overlay.Answer answer =
                over == null ? Overlay.Answer.UNKNOWN : over.find(fingerprint.high, fingerprint.low, present);
        return answer == Overlay.Answer.UNKNOWN
                ? keydir.find(fingerprint.high, fingerprint.low, range, present)
                : answer == Overlay.Answer.PRESENT;
    }
}
