package io.stave;

import java.util.Objects;

/**
 * A point-in-time reading of the free space on a store's disk.
 *
 * @param level how severely writes are restricted by lack of space
 * @param usableBytes free bytes available to this process, according to the operating system. 1 PiB on a file system
 *     that reports no size
 * @param spareBytes bytes that puts can still use before they fail with {@link StoreFullException}, or 0 if they
 *     already do. Excludes the reserve for merges and deletes. Exceeds {@code usableBytes} while the store's
 *     {@code RESERVE} file is larger than that reserve
 * @since 0.1
 */
public record DiskRoom(Level level, long usableBytes, long spareBytes) {

    /** Rejects a null level. */
    public DiskRoom {
        Objects.requireNonNull(level, "level");
    }

    /** How severely writes are restricted by lack of space. Future releases may add levels. */
    public enum Level {
        /** Writes are not restricted. */
        AMPLE,
        /**
         * Less than two new segments' worth of space is left for puts. Puts are throttled and merges take priority. A
         * put that does not fit into {@link DiskRoom#spareBytes()} is rejected.
         */
        LOW,
        /** Puts are rejected, and deletes soon will be. Only a merge or the operator can free space. */
        EXHAUSTED
    }
}
