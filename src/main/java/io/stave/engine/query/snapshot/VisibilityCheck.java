package io.stave.engine.query.snapshot;

import io.stave.StoreIOException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.FileErrors;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Overlay;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Determines whether a record was the latest of its key when the snapshot was opened, using the rule described in
 * {@link OpenSnapshot}. Not thread-safe.
 */
final class VisibilityCheck {

    /** Where {@link #locate} found a key's record. */
    enum Found {
        /** The key was absent. */
        NOWHERE,
        /** At a location in one of the snapshot's segments. */
        IN_SNAPSHOT,
        /**
         * At a location in another segment, because of a merge. It counts only if it is not newer than the snapshot.
         */
        IN_OTHER_SEGMENT,
        /** A merge moved the record before the key changed, so the undo log has only its sequence. */
        BY_SEQUENCE
    }

    private final OpenSnapshot snapshot;
    private final UndoLog undo;
    private final KeyDirectory keydir;
    private final LiveSegments segments;
    private final KeyHash hash;
    private final ReaderEpoch epoch;

    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice range = new KeySlice();
    private final Location present = new Location();
    private final UndoEntry undone = new UndoEntry();

    VisibilityCheck(
            OpenSnapshot snapshot,
            UndoLog undo,
            KeyDirectory keydir,
            LiveSegments segments,
            KeyHash hash,
            ReaderEpoch epoch) {
        this.snapshot = snapshot;
        this.undo = undo;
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
            live = !snapshot.point().drops().hide(range, sequence) && wasLive(segment, offset, sequence);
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

    /** Finds the record that a key had when the snapshot was opened. {@link #location} then has the details. */
    Found locate(KeyBytes key) {
        hash.hash(key.array(), key.offset(), key.length(), fingerprint);
        Found found;
        int slot = epoch.enter();
        try {
            snapshot.ensureOpen();
            found = find(key);
            found = isDropped(key, found) ? Found.NOWHERE : found;
        } catch (IllegalStateException e) {
            snapshot.ensureOpen();
            throw e;
        } finally {
            epoch.exit(slot);
        }
        snapshot.ensureOpen(); // as in isLive
        if (found == Found.IN_SNAPSHOT && present.length == UndoEntry.LONG_RECORD) {
            readLength();
        }
        return found;
    }

    private boolean isDropped(KeyBytes key, Found found) {
        Drops drops = snapshot.point().drops();
        return !drops.isEmpty()
                && switch (found) {
                    case NOWHERE -> false;
                    case IN_SNAPSHOT -> drops.hide(key, snapshot.point().segment(present.segment), present.offset);
                    case IN_OTHER_SEGMENT -> drops.hide(key, segment(), present.offset);
                    case BY_SEQUENCE -> drops.hide(key, sequence());
                };
    }

    private void readLength() {
        try {
            present.length = snapshot.recordLength(present.segment, present.offset);
        } catch (IOException e) {
            snapshot.ensureOpen(); // it may have been closed concurrently
            throw new StoreIOException("reading from a snapshot failed: " + FileErrors.describe(e), e);
        }
    }

    /** See {@link SnapshotHandle#wasReplaced}. */
    boolean wasReplaced(KeyBytes key) {
        hash.hash(key.array(), key.offset(), key.length(), fingerprint);
        boolean replaced;
        int slot = epoch.enter();
        try {
            snapshot.ensureOpen();
            replaced = undo.find(snapshot, fingerprint.high, fingerprint.low, undone);
        } finally {
            epoch.exit(slot);
        }
        snapshot.ensureOpen(); // as in isLive
        return replaced;
    }

    private Found find(KeyBytes key) {
        boolean there = findCurrent(key);
        long covered = there ? snapshot.point().length(present.segment) : 0;
        if (there && present.offset < covered) {
            return Found.IN_SNAPSHOT;
        }
        Segment other = there && covered == 0 ? segment() : null;
        if (undo.find(snapshot, fingerprint.high, fingerprint.low, undone)) {
            if (!undone.isLocation()) {
                return Found.BY_SEQUENCE;
            }
            // The entry has no flags, so the record may have an expiry.
            present.set(undone.segment(), Location.pack(undone.offset(), undone.length(), Location.EXPIRY));
            return Found.IN_SNAPSHOT;
        }
        return other != null && other.minSequence() <= snapshot.point().sequence()
                ? Found.IN_OTHER_SEGMENT
                : Found.NOWHERE;
    }

    /** The sequence of a record that {@link #locate} found {@link Found#BY_SEQUENCE}. */
    long sequence() {
        return undone.sequence();
    }

    /** The location that {@link #locate} found otherwise. */
    Location location() {
        return present;
    }

    /** The segment of that location, or null if the store no longer has it. */
    @Nullable
    Segment segment() {
        return segments.get(present.segment);
    }

    private boolean wasLive(int segment, int offset, long sequence) {
        boolean there = findCurrent(range);
        if (there && present.segment == segment && present.offset == offset) {
            return true;
        }
        if (undo.find(snapshot, fingerprint.high, fingerprint.low, undone)) {
            return undone.identifies(segment, offset, sequence);
        }
        if (!there || snapshot.point().covers(present.segment)) {
            return false;
        }
        Segment copy = segments.get(present.segment);
        if (copy == null || copy.minSequence() > snapshot.point().sequence()) {
            return false;
        }
        snapshot.loadIfCold(copy, present.offset, RecordFormat.HEADER_LENGTH);
        return OpenSnapshot.READER.get().hasSequence(copy, present.offset, present.length, sequence);
    }

    /**
     * Looks up the key's current location. Only a permanent overlay is consulted: the changes in a transient one are
     * newer than the snapshot.
     */
    private boolean findCurrent(Key key) {
        Overlay over = snapshot.point().overlay();
        Overlay.Result result =
                over == null ? Overlay.Result.UNKNOWN : over.find(fingerprint.high, fingerprint.low, present);
        return result == Overlay.Result.UNKNOWN
                ? keydir.find(fingerprint.high, fingerprint.low, key, present)
                : result == Overlay.Result.PRESENT;
    }
}
