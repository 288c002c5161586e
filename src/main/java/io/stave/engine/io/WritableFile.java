package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A file open for positional writes. Writes are immediately visible to all readers and mappings of the file, and
 * durable after {@link #force()}. Thread-safe, and unaffected by interrupts (I13).
 */
public interface WritableFile extends Closeable {

    /** Returns the plain file name that was created. */
    String name();

    /**
     * Writes all remaining bytes of the buffer, extending the file if needed. Gaps read as zeros.
     *
     * @param source the bytes to write; fully consumed on return, with an undefined position after an exception
     * @param position a non-negative file offset
     * @throws NoSpaceException if the disk is full; any part may have been written
     * @throws IOException if the write fails; any part may have been written
     */
    void write(ByteBuffer source, long position) throws IOException;

    /**
     * Like {@link #write}, but only for a range that {@code write} has already written. Cheaper for small writes,
     * because it may avoid the system call.
     */
    default void overwrite(ByteBuffer source, long position) throws IOException {
        write(source, position);
    }

    /**
     * Extends the file sparsely to at least {@code length} bytes. Must not run concurrently with a write past the
     * current end.
     */
    void extend(long length) throws IOException;

    /**
     * Syncs all earlier writes and the file length, but not the directory entry; see
     * {@link StoreDirectory#forceNames()}. A failure must be treated as fatal, because the data may be lost even if a
     * retry succeeds (I8).
     *
     * @throws ForceFailedException if the fsync fails for any reason
     */
    void force() throws IOException;

    /**
     * Writes a range to the disk, so that the next {@link #force} has less to do. It promises no durability, and may do
     * nothing.
     *
     * @throws ForceFailedException if the disk reports an error, which is as fatal as that of an fsync (I8)
     */
    default void writeBack(long position, long length) throws IOException {}

    /** Closes the file without syncing it. Idempotent. */
    @Override
    void close() throws IOException;
}
