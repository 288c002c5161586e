package io.stave.engine.io;

import java.nio.ByteBuffer;

/**
 * Explicitly freed off-heap memory: a mapped file or a private allocation.
 *
 * <p>Deliberately not {@code Closeable}. On Java 17 to 21, reading released memory crashes the JVM (I9), so the caller
 * of {@link #release()} must know that no readers remain, which try-with-resources cannot guarantee.
 */
public interface Mapping {

    /**
     * Returns the whole memory as a little-endian buffer, read-only if it maps a {@link ReadableFile}. The buffer is
     * shared, so use absolute access or a duplicate. The caller must prevent a concurrent release.
     *
     * @throws IllegalStateException if the mapping was released
     */
    ByteBuffer buffer();

    /** Returns the length in bytes, even after release. */
    int length();

    /**
     * Whether application code may be given a view of this memory. It may keep a view too long, so a late access must
     * throw instead of crashing the JVM (I9), which takes Java 22.
     */
    default boolean canLend() {
        return false;
    }

    /**
     * Lends a read-only, big-endian view, if this {@link #canLend}. Unmapping is deferred until {@link #endLoan()}.
     *
     * @throws IllegalStateException if the mapping was released
     * @throws IndexOutOfBoundsException if the range is outside the mapping
     */
    default ByteBuffer lend(int offset, int length) {
        throw new UnsupportedOperationException("this memory cannot be lent");
    }

    /**
     * Whether a range is in the page cache, so that reading it will not block on the disk. The result may be stale
     * immediately. Costs one system call, 1 to 2 microseconds for a few pages.
     *
     * @return true if the platform cannot tell
     * @throws IllegalStateException if the mapping was released
     */
    default boolean resident(int offset, int length) {
        return Residency.of(buffer(), offset, length);
    }

    /** Whether {@link #resident} can ever return false on this platform. */
    default boolean reportsResidency() {
        return Residency.isSupported();
    }

    /** Whether {@link #resident} has to time a read of the range, and so may mistake a delay for a cache miss. */
    default boolean estimatesResidency() {
        return false;
    }

    /**
     * Fills {@code target} from the mapped file with a system call, which avoids the readahead of a page fault. Never
     * touches the memory, so it is safe during and after a release.
     *
     * @return false if the file is gone, too short, or cannot be opened or read. The caller then reads the memory,
     *     which either works or reports the error
     */
    default boolean readFile(ByteBuffer target, int offset) {
        return false;
    }

    /** Loads a range into the page cache with {@link #readFile}, and returns whether that succeeded. */
    default boolean load(int offset, int length) {
        ByteBuffer sink = TransferBuffers.SHARED.acquire();
        try {
            for (int done = 0; done < length; done += sink.limit()) {
                if (!readFile(sink.clear().limit(Math.min(sink.capacity(), length - done)), offset + done)) {
                    return false;
                }
            }
            return true;
        } finally {
            TransferBuffers.SHARED.release(sink);
        }
    }

    /**
     * Whether the mapped file no longer has its name, because it was deleted or replaced. False if that cannot be told.
     * Costs one system call, and is safe during and after a release.
     */
    default boolean isUnlinked() {
        return false;
    }

    /** Ends a loan. Must be called exactly once per {@link #lend}. Ending the last loan frees a released mapping. */
    default void endLoan() {}

    /** Frees the memory now, or when the last loan ends. Idempotent. No thread may still be using {@link #buffer()}. */
    void release();
}
