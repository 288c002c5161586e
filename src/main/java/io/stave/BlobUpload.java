package io.stave;

import java.nio.ByteBuffer;
import java.util.SortedSet;

/**
 * A resumable upload of one value. Chunks may arrive in any order and at any pace, and every chunk written survives a
 * crash. Start an upload with {@link Stave#beginUpload(byte[])}, and continue it after a crash or restart with
 * {@link Stave#resumeUpload(long)}.
 *
 * <p>Every chunk but the last is {@link #chunkLength()} bytes long. A chunk may be resent: identical bytes are not
 * written again, and different bytes replace it.
 *
 * <p>Thread-safe; chunks are written one at a time. Once the upload has ended, {@link #chunks()}, {@link #write} and
 * the commit methods throw {@link IllegalStateException}, while {@link #abort()} and {@link #close()} do nothing.
 *
 * @since 0.1
 */
public interface BlobUpload extends AutoCloseable {

    /** {@return the id of this upload, which remains valid after a crash} */
    long id();

    /** {@return a copy of the key that the value will be stored under} */
    byte[] key();

    /** {@return the length of every chunk but the last: {@link Options#blobChunkLength()} when the upload began} */
    int chunkLength();

    /** {@return the zero-based indexes of the chunks received so far} */
    SortedSet<Integer> chunks();

    /**
     * Writes a chunk, which is durable when this method returns.
     *
     * @param index zero-based index of the chunk
     * @param chunk the bytes from position to limit; the buffer is not modified
     * @throws IllegalArgumentException if the chunk is empty or longer than {@link #chunkLength()}, or the index is
     *     negative or too large for any value
     * @throws StoreFullException if the disk is full; chunks already received are kept
     * @throws StoreIOException if the write fails; chunks already received are kept
     * @throws StoreClosedException if the store is closed
     * @throws StoreFailedException if the store has stopped accepting writes
     */
    void write(int index, ByteBuffer chunk);

    /**
     * Stores the chunks as the value of the key and ends the upload.
     *
     * @param options durability and expiry of the write
     * @return the version of the write
     * @throws IllegalStateException if any chunk but the last is missing or too short; the upload remains open
     * @throws StaveException as for {@link Stave#put(byte[], byte[], WriteOptions)}; the upload remains open unless the
     *     store has stopped accepting writes
     */
    long commit(WriteOptions options);

    /** Calls {@link #commit(WriteOptions)} with the default options. */
    default long commit() {
        return commit(WriteOptions.defaults());
    }

    /**
     * Stores the chunks as the value of the key and ends the upload, provided the key has the expected version.
     *
     * @param expectedVersion the required version, or {@link Stave#NO_VERSION} if the key must be absent
     * @param options durability and expiry of the write
     * @return the version of the write, or {@link Stave#NO_VERSION} if the version did not match, in which case the
     *     upload remains open
     * @throws StaveException as for {@link #commit(WriteOptions)}
     */
    long commitIf(long expectedVersion, WriteOptions options);

    /** Ends the upload and discards the chunks received. */
    void abort();

    /** Releases this handle, leaving the upload resumable. Does nothing if it is already closed or has ended. */
    @Override
    void close();
}
