package io.stave;

import java.util.Objects;

/**
 * Point-in-time statistics of one segment. Apart from the file header and any compression dictionary, its bytes are
 * live, dead or tombstones. Compressed records count with their size on disk.
 *
 * @param id the id of the segment. A higher id means a newer file, but not necessarily newer records
 * @param fileName name of the segment within the store's directory
 * @param state whether the segment is still being written
 * @param length length in bytes up to the end of the last record
 * @param liveBytes bytes of puts that are the latest record of their key and are not known to have expired
 * @param deadBytes bytes that a merge can reclaim: overwritten, deleted or expired puts, and 20-byte sync markers
 * @param expiredBytes the part of {@code deadBytes} that is expired puts, which count as dead once a sweep has found
 *     them
 * @param tombstoneBytes bytes of tombstones; a merge drops those that are no longer needed
 * @param damaged whether corruption was found in it. Merges keep it as long as a corrupt record is live
 * @param minVersion the lowest version in the segment, or {@link Stave#NO_VERSION} if it has no records
 * @param maxVersion the highest version in the segment, or {@link Stave#NO_VERSION} if it has no records
 * @since 0.1
 */
public record SegmentStats(
        long id,
        String fileName,
        State state,
        long length,
        long liveBytes,
        long deadBytes,
        long expiredBytes,
        long tombstoneBytes,
        boolean damaged,
        long minVersion,
        long maxVersion) {

    /** Rejects null components. */
    public SegmentStats {
        Objects.requireNonNull(fileName, "fileName");
        Objects.requireNonNull(state, "state");
    }

    /** Whether a segment is still being written. */
    public enum State {
        /** Writes are appended to this segment. */
        ACTIVE,
        /** The segment is complete and immutable. */
        SEALED
    }
}
