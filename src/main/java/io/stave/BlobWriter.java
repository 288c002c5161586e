package io.stave;

import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;

/**
 * Streams a value into the store, to be published atomically by {@link #commit()}. Obtained from
 * {@link Stave#openWriter(byte[], WriteOptions)}.
 *
 * <p>Nothing is visible before the commit: after a crash, {@link #abort()}, or {@link #close()} without a commit, the
 * key keeps its previous value. Committing a blob fsyncs its file, then appends and fsyncs a record that refers to it,
 * so a blob survives power loss regardless of the requested durability.
 *
 * <p>A value of up to {@link Options#blobThreshold()} bytes is buffered until the commit and written as an ordinary
 * put. Once a value is known to be longer, at most one chunk is held in memory.
 *
 * <p>Not thread-safe. After a commit, abort or close, all methods except {@link #abort()} and {@link #close()} throw
 * {@link IllegalStateException}.
 *
 * @since 0.1
 */
public interface BlobWriter extends WritableByteChannel {

    /**
     * Declares the final length of the value. This fails fast if the disk lacks the space, and only a value of exactly
     * this length can then be committed.
     *
     * @param length the total length in bytes
     * @return this writer
     * @throws IllegalArgumentException if more than {@code length} bytes have already been written
     * @throws StoreFullException if there is not enough disk space
     */
    BlobWriter expect(long length);

    /**
     * Appends bytes to the value.
     *
     * @param source the bytes to append; its position is advanced to its limit
     * @return the number of bytes appended
     * @throws StoreFullException if the disk is full; the writer can then only be aborted
     * @throws StoreIOException if the write fails; the writer can then only be aborted
     * @throws StoreClosedException if the store is closed
     * @throws StoreFailedException if the store has stopped accepting writes
     */
    @Override
    int write(ByteBuffer source);

    /**
     * {@return a stream that appends to the value} It throws the same exceptions as {@link #write}. Flushing it has no
     * effect, and closing it closes this writer.
     */
    OutputStream stream();

    /** {@return the number of bytes written so far} */
    long length();

    /**
     * Stores the bytes written as the value of the key, replacing any existing value.
     *
     * @return the version of the write
     * @throws IllegalStateException if a different length was {@linkplain #expect declared}; the writer remains open
     * @throws StaveException as for {@link Stave#put(byte[], byte[], WriteOptions)} and {@link #write}
     */
    long commit();

    /**
     * Stores the bytes written as the value of the key, provided the key has the expected version.
     *
     * @param expectedVersion the required version, or {@link Stave#NO_VERSION} if the key must be absent
     * @return the version of the write, or {@link Stave#NO_VERSION} if the version did not match, in which case the
     *     bytes are discarded
     * @throws StaveException as for {@link #commit()}
     */
    long commitIf(long expectedVersion);

    /** Discards the bytes written. Does nothing after a commit. */
    void abort();

    /** Closes this writer, {@linkplain #abort() aborting} the value if it was not committed. */
    @Override
    void close();
}
