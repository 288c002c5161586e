package io.stave.engine.query.snapshot;

import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;

/**
 * The disk space that stays in use because snapshots hold up a drop.
 *
 * @param sequence the drop's. Only snapshots with a lower one hold it up
 * @param recordBytes the total length of the dropped records that they see
 * @param blobBytes the total length of the blobs of those records
 * @param homes the ids of the segments that cannot be merged meanwhile
 */
public record DelayedDrop(long sequence, long recordBytes, long blobBytes, Set<Long> homes) {

    /** Returns the garbage in the homes of these drops, in bytes. */
    public static long garbageInHomes(Collection<DelayedDrop> drops, LiveSegments segments) {
        Set<Long> homes = new HashSet<>();
        drops.forEach(drop -> homes.addAll(drop.homes));
        long bytes = 0;
        for (long home : homes) {
            Segment segment = segments.get((int) home);
            bytes += segment == null ? 0 : segment.deadBytes();
        }
        return bytes;
    }
}
