package io.stave.engine.write;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Publication;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Publishes changes to the keydir. No other class modifies the keydir of an open store. It also maintains the segments'
 * live byte counts, and reports each change to the {@link PublicationListener}.
 *
 * <p>Only the write leader calls {@link #put} and {@link #delete}, in sequence order (I2) and under the publication
 * lock. Any thread may call {@link #move}, {@link #expire} and {@link #release}: they change a key only if it is still
 * at the given location, so they never undo a newer write.
 */
public final class KeydirUpdater {

    private final KeyDirectory keydir;
    private final ReaderEpoch epoch;
    private final LiveSegments segments;
    private final LiveBlobs blobs;
    private final Publication publication;
    private final Mutex lock;
    private final PublicationListener listener;
    private final IntConsumer superseded;
    private final LongAdder copies = new LongAdder();

    // Leader only.
    private boolean loading;
    private final Location previous = new Location();
    private final Location found = new Location();
    private long garbage;
    private boolean firstExpires;

    /**
     * Creates an updater for {@code keydir}.
     *
     * @param superseded receives the offset of each record in the active segment that is overwritten within that
     *     segment
     */
    public KeydirUpdater(
            KeyDirectory keydir,
            ReaderEpoch epoch,
            LiveSegments segments,
            LiveBlobs blobs,
            Publication publication,
            PublicationListener listener,
            IntConsumer superseded) {
        this.lock = publication.lock();
        this.listener = listener;
        this.keydir = keydir;
        this.epoch = epoch;
        this.segments = segments;
        this.blobs = blobs;
        this.publication = publication;
        this.superseded = superseded;
    }

    /** Takes the publication lock, once the listener is ready for the group. {@link #end} must follow. */
    void lock(GroupRecords group) {
        for (Runnable reads = tryLock(group); reads != null; reads = tryLock(group)) {
            reads.run();
        }
    }

    /** Returns null if it holds the lock, or else the disk reads that the listener needs first. */
    private @Nullable Runnable tryLock(GroupRecords group) {
        boolean ready = false;
        lock.lock();
        try {
            Runnable reads = listener.prepare(group);
            ready = reads == null;
            return reads;
        } finally {
            if (!ready) {
                lock.unlock();
            }
        }
    }

    /** Starts to publish a group, which is the last in {@code segment}. */
    void publishing(GroupRecords group, Segment segment) {
        if (loading) {
            segment.publishedDuringLoad();
        }
        publication.begin(group.lastSequence(), segment);
        listener.publishing(group);
    }

    /** Records that the whole group is visible. */
    void published(GroupRecords group) {
        listener.published(group);
        publication.complete(group.lastSequence());
    }

    /** Releases the publication lock. A group that is not {@code complete} stops the store. */
    void end(boolean complete) {
        try {
            if (!complete) {
                listener.abandoned();
            }
        } finally {
            lock.unlock();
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
        if (blob != null) {
            blobs.add(segment.handle(), offset, blob, expiry);
        }
        boolean saved = loading && findSaved(high, low, key);
        boolean replaced = keydir.put(high, low, key, segment.handle(), offset, length, flags, previous);
        listener.put(high, low, key, seenBefore(saved, replaced), expiry);
        if (replaced) {
            if (previous.segment == segment.handle()) {
                superseded.accept(previous.offset);
            }
            removePrevious(blob);
        }
        if (expiry != RecordFormat.NO_EXPIRY) {
            segment.noteLateExpiry(expiry);
            firstExpires |= segment.registerExpiry(expiry);
        }
    }

    /** Publishes a tombstone of {@code length} bytes in {@code segment}. */
    void delete(long high, int low, Key key, Segment segment, int length) {
        assert lock.isHeldByCurrentThread();
        segment.addTombstone(length);
        boolean saved = loading && findSaved(high, low, key);
        boolean removed = keydir.remove(high, low, key, previous);
        Location seen = seenBefore(saved, removed);
        if (seen != null) {
            listener.removed(high, low, key, seen);
        }
        if (removed) {
            removePrevious(null);
        }
    }

    /**
     * Returns the record that readers saw before a write. What a loading keydir reports as replaced is no guide: it
     * omits the image, and includes replayed copies that the image overrules.
     */
    private @Nullable Location seenBefore(boolean wasFound, boolean replaced) {
        if (loading) {
            return wasFound ? found : null;
        }
        return replaced ? previous : null;
    }

    /** Called before each group. */
    void keydirIsLoading(boolean stillLoading) {
        loading = stillLoading;
    }

    /** As a reader, because the load frees each table that it has copied (I9). */
    private boolean findSaved(long high, int low, Key key) {
        int slot = epoch.enter();
        try {
            return keydir.find(high, low, key, found);
        } finally {
            epoch.exit(slot);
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

    /** Removes an expired key if it still has this record, and returns whether it did. Thread-safe. */
    public boolean expire(long high, int low, Key key, Location at, long sequence) {
        return sweep(high, low, key, at, sequence, true);
    }

    /** Like {@link #expire}, for a key that a silent drop hides. Its record becomes plain garbage. */
    public void release(long high, int low, Key key, Location at, long sequence) {
        boolean unused = sweep(high, low, key, at, sequence, false);
    }

    private boolean sweep(long high, int low, Key key, Location at, long sequence, boolean expired) {
        Segment segment = segments.get(at.segment);
        if (segment == null) {
            return false; // merged, so the keydir no longer points to it
        }
        Location removed = new Location();
        boolean swept;
        lock.lock();
        try {
            segment.sweeping(expired ? sequence : 0);
            listener.expiring(high, low, key, at, sequence);
            swept = keydir.removeIf(high, low, key, at.segment, at.offset, removed);
            if (swept) {
                listener.removed(high, low, key, removed);
            }
        } finally {
            lock.unlock();
        }
        if (swept) {
            segment.removeLive(removed.length);
            segment.addExpired(expired ? removed.length : 0);
            if (refersToBlob(removed)) {
                blobs.release(removed, null);
            }
        }
        return swept;
    }

    /** Returns the length of the blob that a location from the keydir refers to, or 0. Thread-safe. */
    public long blobLength(Location at) {
        return refersToBlob(at) ? blobs.lengthAt(at) : 0;
    }

    /** Whether blobs have lost their last reference, and wait for an fsync of the log. Thread-safe. */
    public boolean hasUnreferencedBlobs() {
        return blobs.anyUnreferenced();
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
