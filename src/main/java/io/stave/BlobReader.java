package io.stave;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.SeekableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Streaming, seekable access to a value, obtained from {@link StaveReader#openReader(byte[])}.
 *
 * <p>A reader keeps reading the value it was opened on, even if the key is overwritten or deleted or the store is
 * closed. The space of a replaced value is reclaimed only when its last reader is closed, so always close a reader.
 *
 * <p>{@link #read} and {@link #stream()} verify checksums: the first access to a chunk reads and verifies all of it,
 * and the chunk stays buffered until another is needed. {@link #transferTo} skips verification and bypasses the heap.
 *
 * <p>Not thread-safe. Methods throw {@link IllegalStateException} once the reader is closed.
 *
 * @since 0.1
 */
public interface BlobReader extends SeekableByteChannel {

    /** {@return the version of the write that stored the value} */
    long version();

    /** {@return the instant at which the value expires, or null if it never does} */
    @Nullable
    Instant expiry();

    /**
     * {@return whether the value is stored in a blob file, in which case only the chunks being read are loaded}
     *
     * @since 0.2
     */
    default boolean inBlob() {
        return false;
    }

    /** {@return the length of the value in bytes} */
    @Override
    long size();

    /** {@return the offset within the value of the next byte to read} */
    @Override
    long position();

    /**
     * Sets the offset of the next byte to read.
     *
     * @param newPosition offset from the start of the value; may be past the end
     * @return this reader
     * @throws IllegalArgumentException if the position is negative
     */
    @Override
    BlobReader position(long newPosition);

    /**
     * Reads until the buffer is full or the value ends, and advances the position.
     *
     * @param target the buffer to fill
     * @return the number of bytes read, or -1 at or past the end
     * @throws CorruptionException if a chunk fails verification. The position is left at the start of that chunk, or
     *     unchanged if it was already inside it
     * @throws StoreIOException if the file cannot be read
     */
    @Override
    int read(ByteBuffer target);

    /**
     * Transfers part of the value to a channel without verifying checksums. Where the operating system supports it, the
     * bytes do not pass through the heap. The reader's position is not used.
     *
     * @param from offset of the first byte within the value
     * @param count the maximum number of bytes to transfer
     * @param target the destination channel
     * @return the number of bytes transferred; less than {@code count} at the end of the value, or if a non-blocking
     *     channel accepts no more
     * @throws IllegalArgumentException if {@code from} or {@code count} is negative
     * @throws IOException if reading or writing fails. An interrupt has its usual effect on the target channel
     */
    long transferTo(long from, long count, WritableByteChannel target) throws IOException;

    /**
     * {@return a stream that shares this reader's position; closing either closes both} Its methods throw the same
     * exceptions as {@link #read}.
     */
    InputStream stream();

    /**
     * Not supported.
     *
     * @throws NonWritableChannelException always
     */
    @Override
    int write(ByteBuffer source);

    /**
     * Not supported.
     *
     * @throws NonWritableChannelException always
     */
    @Override
    BlobReader truncate(long size);

    /** Closes the underlying file. Idempotent. */
    @Override
    void close();
}
