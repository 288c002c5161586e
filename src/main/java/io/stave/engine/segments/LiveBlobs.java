package io.stave.engine.segments;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.Stats;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import java.util.ArrayList;
import java.util.List;
import org.agrona.collections.Long2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Maps the location of each live blob reference to its blob, so that the blob of an overwritten record can be found
 * without reading the segment. Takes about 150 bytes of heap per blob.
 *
 * <p>A location is added before the keydir points to it and removed only afterwards. A thread that removes a location
 * from the keydir therefore always finds its blob here, even while a merge is moving records.
 *
 * <p>Thread-safe.
 */
public final class LiveBlobs {

    private final Mutex mutex = new Mutex();

    @GuardedBy("mutex")
    private final Long2ObjectHashMap<Live> byLocation = new Long2ObjectHashMap<>();
    /** Unreferenced blobs awaiting deletion. */
    @GuardedBy("mutex")
    private List<BlobReference> unreferenced = new ArrayList<>();

    private long count;
    private long bytes;

    private volatile boolean anyUnreferenced;
    private volatile boolean empty = true;

    /** The blob of a record. While a merge moves the record, both of its locations share one instance. */
    public static final class Live {
        public final BlobReference blob;

        /** The record's expiry. Once it has passed, an earlier process may have deleted the file. */
        public final long expiry;

        private boolean released;

        private Live(BlobReference blob, long expiry) {
            this.blob = blob;
            this.expiry = expiry;
        }
    }

    private static long place(int handle, int offset) {
        return (long) handle << Integer.SIZE | offset;
    }

    /** Called before the keydir points at a record that refers to a blob. */
    public void add(int handle, int offset, BlobReference blob, long expiry) {
        mutex.lock();
        try {
            byLocation.put(place(handle, offset), new Live(blob, expiry));
            count++;
            bytes += blob.length();
            empty = false;
        } finally {
            mutex.unlock();
        }
    }

    /** Returns the blob that the record at a location refers to, or null. */
    public @Nullable BlobReference at(Location location) {
        mutex.lock();
        try {
            Live live = byLocation.get(place(location.segment, location.offset));
            return live == null ? null : live.blob;
        } finally {
            mutex.unlock();
        }
    }

    /** Returns the length of the blob that a live record refers to, or 0. */
    public long lengthAt(Location location) {
        mutex.lock();
        try {
            Live live = byLocation.get(place(location.segment, location.offset));
            return live == null ? 0 : live.blob.length();
        } finally {
            mutex.unlock();
        }
    }

    /** Called before the keydir is repointed to a copy of a record. Returns whether the record refers to a blob. */
    public boolean addCopy(Location original, int handle, int offset) {
        mutex.lock();
        try {
            Live live = byLocation.get(place(original.segment, original.offset));
            if (live == null) {
                return false;
            }
            byLocation.put(place(handle, offset), live);
            return true;
        } finally {
            mutex.unlock();
        }
    }

    /** Removes a location that the keydir no longer points to, while another still refers to the same blob. */
    public void remove(int handle, int offset) {
        mutex.lock();
        try {
            byLocation.remove(place(handle, offset));
            empty = byLocation.isEmpty();
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Called when the keydir no longer points to {@code location} because the key was overwritten, deleted or expired.
     *
     * @param successor the key's new blob, or null. If it is the same blob, it is kept
     */
    public void release(Location location, @Nullable BlobReference successor) {
        mutex.lock();
        try {
            Live live = byLocation.remove(place(location.segment, location.offset));
            if (live != null) {
                live.released = true;
                BlobReference blob = live.blob;
                count--;
                bytes -= blob.length();
                if (successor == null || successor.id() != blob.id()) {
                    unreferenced.add(blob);
                    anyUnreferenced = true;
                }
            }
            empty = byLocation.isEmpty();
        } finally {
            mutex.unlock();
        }
    }

    /** Whether the record of a {@linkplain #list listed} blob has been overwritten, deleted or swept since. */
    public boolean isReleased(Live live) {
        mutex.lock();
        try {
            return live.released;
        } finally {
            mutex.unlock();
        }
    }

    /** Whether no live record refers to a blob. */
    public boolean isEmpty() {
        return empty;
    }

    /** Whether {@link #takeUnreferenced} would return any. */
    public boolean anyUnreferenced() {
        return anyUnreferenced;
    }

    /**
     * Removes and returns the unreferenced blobs. The records that replaced their last references must be fsynced
     * before the blobs are deleted.
     */
    public List<BlobReference> takeUnreferenced() {
        mutex.lock();
        try {
            List<BlobReference> taken = unreferenced;
            unreferenced = new ArrayList<>();
            anyUnreferenced = false;
            return taken;
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Returns the number and total length of the blobs. A blob briefly counts twice while its record is being replaced
     * by another that refers to it.
     */
    public Stats.Blobs stats(long pinnedBytes) {
        mutex.lock();
        try {
            return new Stats.Blobs(count, bytes, pinnedBytes);
        } finally {
            mutex.unlock();
        }
    }

    /** Returns all blobs that live records refer to. */
    public List<Live> list() {
        mutex.lock();
        try {
            return byLocation.values().stream().filter(live -> !live.released).toList();
        } finally {
            mutex.unlock();
        }
    }
}
