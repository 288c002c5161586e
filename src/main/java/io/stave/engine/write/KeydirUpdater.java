package io.stave.engine.write;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.snapshot.Snapshots;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes changes visible. The only class that changes the keydir of an open store; it also keeps the live bytes of the
 * segments in step, and lets open snapshots note what is about to change.
 *
 * <p>{@link #put} and {@link #delete} belong to the leader of the write path, which publishes in the order of the
 * sequences (I2). {@link #move} and {@link #expire} may run on any thread: they change a key only if it still has the
 * given location, so they never undo a newer write.
 */
public final class KeydirUpdater {

    private final Keydir keydir;
    private final LiveSegments segments;
    private final LiveBlobs blobs;
    private final Snapshots snapshots;
    private final IntConsumer superseded;

    // The leader only.
    private final Location previous = new Location();
    private long garbage;
    private boolean firstExpires;

    /**
     * Creates an updater for {@code keydir}.
     *
     * @param superseded takes the offset of each record in the active segment that a later record there has replaced
     */
    public KeydirUpdater(
            Keydir keydir, LiveSegments segments, LiveBlobs blobs, Snapshots snapshots, IntConsumer superseded) {
        this.keydir = keydir;
        this.segments = segments;
        this.blobs = blobs;
        this.snapshots = snapshots;
        this.superseded = superseded;
    }

    /**
     * Publishes a put of {@code length} bytes in {@code segment}, the active one. It expires at {@code expiry}, in
     * epoch milliseconds or {@link RecordFormat#NO_EXPIRY}; {@code blob} is the large value that it refers to, if any.
     */
    void put(
            long high,
            int low,
            Key key,
            Segment segment,
            int offset,
            int length,
            long expiry,
            @Nullable BlobReference blob) {
        segment.addLive(length);
        int flags = Location.flags(expiry != RecordFormat.NO_EXPIRY, blob != null);
        snapshots.changing(high, low, key);
        if (blob != null) {
            blobs.add(segment.handle(), offset, blob);
        }
        if (keydir.put(high, low, key, segment.handle(), offset, length, flags, previous)) {
            if (previous.segment == segment.handle()) {
                superseded.accept(previous.offset);
            }
            removePrevious(blob);
        }
        if (expiry != RecordFormat.NO_EXPIRY) {
            firstExpires |= segment.expires(expiry);
        }
    }

    /** Publishes a tombstone of {@code length} bytes in {@code segment}. */
    void delete(long high, int low, Key key, Segment segment, int length) {
        segment.addTombstone(length);
        snapshots.changing(high, low, key);
        if (keydir.remove(high, low, key, previous)) {
            removePrevious(null);
        }
    }

    private void removePrevious(@Nullable BlobReference successor) {
        segments.removeLive(previous);
        garbage += previous.length;
        if (refersToBlob(previous)) {
            blobs.release(previous, successor);
        }
    }

    private static boolean refersToBlob(Location location) {
        return (location.flags & Location.BLOB) != 0;
    }

    /** Returns the bytes that became garbage since the last call. The leader only. */
    long takeGarbage() {
        long bytes = garbage;
        garbage = 0;
        return bytes;
    }

    /** A whole group was published; {@code lastSequence} is its largest sequence. */
    void published(long lastSequence) {
        snapshots.published(lastSequence);
    }

    /**
     * Returns whether, since the last call, a segment has got its first record that expires, so that a sweep must be
     * planned. The leader only.
     */
    public boolean takeFirstExpires() {
        boolean first = firstExpires;
        firstExpires = false;
        return first;
    }

    /** Removes an expired key if it still has the location {@code at}; returns whether it did. Any thread. */
    public boolean expire(long high, int low, Key key, Location at) {
        Location removed = new Location();
        boolean expired = snapshots.removing(
                high, low, key, at, () -> keydir.removeIf(high, low, key, at.segment, at.offset, removed));
        if (expired) {
            segments.expired(removed);
            if (refersToBlob(removed)) {
                blobs.release(removed, null);
            }
        }
        return expired;
    }

    /** Points a key at the copy that a merge made, if it still has the location {@code at}. Any thread. */
    public void move(long high, int low, Key key, Location at, Segment copy, int offset) {
        boolean blob = refersToBlob(at) && blobs.addCopy(at, copy.handle(), offset);
        boolean moved = keydir.replace(high, low, key, at.segment, at.offset, copy.handle(), offset);
        if (moved) {
            copy.addLive(at.length);
        }
        if (blob && moved) {
            blobs.remove(at.segment, at.offset);
        } else if (blob) {
            blobs.remove(copy.handle(), offset);
        }
    }
}
