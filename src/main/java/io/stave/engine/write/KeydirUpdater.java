package io.stave.engine.write;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.index.KeyChange;
import io.stave.engine.index.RangeIndex;
import io.stave.engine.index.SpaceSizes;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.snapshot.Snapshots;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Publishes changes to the keydir. No other class modifies the keydir of an open store. It also maintains the segments'
 * live byte counts, the {@link RangeIndex} and the {@link SpaceSizes}, and lets open snapshots record locations before
 * they are overwritten.
 *
 * <p>Only the write leader calls {@link #put} and {@link #delete}, in sequence order (I2) and under the publication
 * lock. Any thread may call {@link #move} and {@link #expire}: they change a key only if it is still at the given
 * location, so they never undo a newer write.
 */
public final class KeydirUpdater {

    private final KeyDirectory keydir;
    private final LiveSegments segments;
    private final LiveBlobs blobs;
    private final Snapshots snapshots;
    private final Mutex lock;
    private final RangeIndex index;
    private final SpaceSizes sizes;
    private final IntConsumer superseded;
    private final LongAdder copies = new LongAdder();

    // Leader only.
    private final Location previous = new Location();
    private long garbage;
    private boolean firstExpires;

    /** Whether the range index has put off a shorter expiry of the current group until that is visible. */
    private boolean expiryDeferred;

    /**
     * Creates an updater for {@code keydir}.
     *
     * @param superseded receives the offset of each record in the active segment that is overwritten within that
     *     segment
     */
    public KeydirUpdater(
            KeyDirectory keydir,
            LiveSegments segments,
            LiveBlobs blobs,
            Snapshots snapshots,
            RangeIndex index,
            SpaceSizes sizes,
            IntConsumer superseded) {
        this.lock = snapshots.lock();
        this.index = index;
        this.sizes = sizes;
        this.keydir = keydir;
        this.segments = segments;
        this.blobs = blobs;
        this.snapshots = snapshots;
        this.superseded = superseded;
    }

    Mutex publicationLock() {
        return lock;
    }

    /** Starts to publish a group, which is the last in {@code segment}. */
    void publishing(GroupRecords group, Segment segment) {
        snapshots.publishing(group.lastSequence(), segment);
        if (index.beginGroup()) {
            expiryDeferred = false;
            updateIndex(group, false);
        }
    }

    /** Records that the whole group is visible. */
    void published(GroupRecords group) {
        if (index.isInGroup()) {
            updateIndex(group, true);
            index.endGroup();
        }
        snapshots.published(group.lastSequence());
    }

    /** Called if a group is only partly visible, which stops the store. */
    void abandoned() {
        index.close();
        sizes.close();
    }

    /** The index gets a key before it is visible, and loses it only afterwards. */
    private void updateIndex(GroupRecords group, boolean visible) {
        try {
            for (int i = 0; i < group.count(); i++) {
                boolean tombstone = group.isTombstone(i);
                boolean expires = group.expiry(i) != RecordFormat.NO_EXPIRY;
                boolean due = visible ? tombstone || (expires && expiryDeferred) : !tombstone;
                if (due && group.find(group.high(i), group.low(i)) == i) {
                    KeyChange change = new KeyChange(group.copyKey(i), tombstone, group.expiry(i), group.sequence(i));
                    expiryDeferred |= index.apply(change, visible) && expires;
                }
            }
        } catch (OutOfMemoryError e) {
            index.clear();
        }
    }

    /**
     * Publishes a put of {@code length} bytes in the active segment. {@code expiry} is in epoch milliseconds, or
     * {@link RecordFormat#NO_EXPIRY}. {@code blob} is the blob that the record refers to, if any.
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
        assert lock.isHeldByCurrentThread();
        segment.addLive(length);
        int flags = Location.flags(expiry != RecordFormat.NO_EXPIRY, blob != null);
        snapshots.changing(high, low, key);
        if (blob != null) {
            blobs.add(segment.handle(), offset, blob, expiry);
        }
        boolean replaced = keydir.put(high, low, key, segment.handle(), offset, length, flags, previous);
        sizes.put(high, low, key, replaced ? previous : null, expiry);
        if (replaced) {
            if (previous.segment == segment.handle()) {
                superseded.accept(previous.offset);
            }
            removePrevious(blob);
        }
        if (expiry != RecordFormat.NO_EXPIRY) {
            firstExpires |= segment.registerExpiry(expiry);
        }
    }

    /** Publishes a tombstone of {@code length} bytes in {@code segment}. */
    void delete(long high, int low, Key key, Segment segment, int length) {
        assert lock.isHeldByCurrentThread();
        segment.addTombstone(length);
        snapshots.changing(high, low, key);
        if (keydir.remove(high, low, key, previous)) {
            sizes.removed(high, low, key, previous);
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

    /** Returns the bytes that have become garbage since the last call. Leader only. */
    long takeGarbage() {
        long bytes = garbage;
        garbage = 0;
        return bytes;
    }

    /**
     * Returns whether a segment has received its first expiring record since the last call, so that a sweep must be
     * scheduled. Leader only.
     */
    public boolean takeFirstExpires() {
        boolean first = firstExpires;
        firstExpires = false;
        return first;
    }

    /** Removes an expired key if it is still at location {@code at}, and returns whether it did. Thread-safe. */
    public boolean expire(long high, int low, Key key, Location at) {
        Location removed = new Location();
        boolean expired = snapshots.removing(high, low, key, at, () -> {
            boolean found = keydir.removeIf(high, low, key, at.segment, at.offset, removed);
            if (found) {
                sizes.removed(high, low, key, removed);
            }
            if (found && snapshots.anyOpen()) {
                index.sweptDuringSnapshot();
            }
            return found;
        });
        if (expired) {
            segments.expired(removed);
            if (refersToBlob(removed)) {
                blobs.release(removed, null);
            }
        }
        return expired;
    }

    /** The number of records in merge outputs. An open must replay them all, even tombstones and stale copies. */
    public long copies() {
        return copies.sum();
    }

    /** Records that the keys of a merge output with this many records have been repointed. */
    public void repointed(long records) {
        copies.add(records);
    }

    /** Repoints a key to a merge's copy of its record, if the key is still at location {@code at}. Thread-safe. */
    public void move(long high, int low, Key key, Location at, Segment copy, int offset, int length) {
        boolean blob = refersToBlob(at) && blobs.addCopy(at, copy.handle(), offset);
        boolean moved = keydir.replace(high, low, key, at.segment, at.offset, copy.handle(), offset, length);
        if (moved) {
            copy.addLive(length);
        }
        if (blob && moved) {
            blobs.remove(at.segment, at.offset);
        } else if (blob) {
            blobs.remove(copy.handle(), offset);
        }
    }
}
