package io.stave.engine.segments;

import io.stave.Stats;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.keydir.Location;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.agrona.collections.Long2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The blobs that live records refer to, by the location of the record. So the blob of a replaced record is known
 * without reading its segment. On the heap, about 120 bytes a blob.
 *
 * <p>A location is added before the keydir points there, and removed afterwards. So whoever has removed a location from
 * the keydir finds its blob here, even while a merge moves records.
 *
 * <p>Thread-safe.
 */
public final class LiveBlobs {

    // Guarded by this.
    private final Long2ObjectHashMap<BlobReference> byPlace = new Long2ObjectHashMap<>();
    /** Blobs that nothing refers to any more, and that are still to be deleted. */
    private List<BlobReference> unreferenced = new ArrayList<>();

    private long count;
    private long bytes;

    private volatile boolean anyUnreferenced;
    private volatile boolean empty = true;

    private static long place(int handle, int offset) {
        return (long) handle << Integer.SIZE | offset;
    }

    /** Called before the keydir points at a record that refers to a blob. */
    public synchronized void add(int handle, int offset, BlobReference blob) {
        byPlace.put(place(handle, offset), blob);
        count++;
        bytes += blob.length();
        empty = false;
    }

    /** Returns the blob that the record at a location refers to, or null. */
    public synchronized @Nullable BlobReference at(Location location) {
        return byPlace.get(place(location.segment, location.offset));
    }

    /** Called before the keydir points at the copy of a record; returns whether the record refers to a blob. */
    public synchronized boolean addCopy(Location original, int handle, int offset) {
        BlobReference blob = byPlace.get(place(original.segment, original.offset));
        if (blob == null) {
            return false;
        }
        byPlace.put(place(handle, offset), blob);
        return true;
    }

    /** Removes a location to which the keydir no longer points, while another one refers to the same blob. */
    public synchronized void remove(int handle, int offset) {
        byPlace.remove(place(handle, offset));
        empty = byPlace.isEmpty();
    }

    /**
     * Called when the keydir no longer points at {@code location}, because the key was written, deleted or has expired.
     *
     * @param successor the blob that the key refers to now, or null: if it is the same one, it stays
     */
    public synchronized void release(Location location, @Nullable BlobReference successor) {
        BlobReference blob = byPlace.remove(place(location.segment, location.offset));
        if (blob != null) {
            count--;
            bytes -= blob.length();
            if (successor == null || successor.id() != blob.id()) {
                unreferenced.add(blob);
                anyUnreferenced = true;
            }
        }
        empty = byPlace.isEmpty();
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
     * Returns the blobs that nothing refers to any more, once. The records that replaced the last references must be
     * forced before these are deleted.
     */
    public synchronized List<BlobReference> takeUnreferenced() {
        List<BlobReference> taken = unreferenced;
        unreferenced = new ArrayList<>();
        anyUnreferenced = false;
        return taken;
    }

    /**
     * Returns number and length of the blobs. While a record is being replaced by another one with the same blob, that
     * counts twice.
     */
    public synchronized Stats.Blobs stats(long pinnedBytes) {
        return new Stats.Blobs(count, bytes, pinnedBytes);
    }

    /** Returns all blobs that live records refer to. */
    public synchronized Collection<BlobReference> list() {
        return List.copyOf(byPlace.values());
    }
}
