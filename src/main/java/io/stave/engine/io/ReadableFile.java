package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;

/** A file open for positional reads. Thread-safe, and unaffected by interrupts (I13). */
public interface ReadableFile extends Closeable {

    /** The buffer size for transfers that cannot be zero-copy. */
    int TRANSFER_BUFFER_SIZE = 64 * 1024;

    /** Returns the plain file name that was opened. */
    String name();

    /** Returns the current length in bytes. */
    long length() throws IOException;

    /**
     * Reads until the buffer is full or the file ends.
     *
     * @param target receives the bytes, advancing its position
     * @param position a non-negative file offset, which may be past the end
     * @return the number of bytes read, which is 0 at or past the end of the file
     */
    int read(ByteBuffer target, long position) throws IOException;

    /**
     * Transfers up to {@code count} bytes at {@code position} to a channel, zero-copy where possible.
     *
     * @return the number of bytes transferred, which is less than {@code count} if the file ends or the target accepts
     *     no more
     * @throws java.nio.channels.ClosedByInterruptException if the thread is interrupted, which may close the target but
     *     not this file
     */
    default long transferTo(long position, long count, WritableByteChannel target) throws IOException {
        ByteBuffer piece = ByteBuffer.allocate((int) Math.min(count, TRANSFER_BUFFER_SIZE));
        long done = 0;
        while (done < count) {
            piece.clear().limit((int) Math.min(piece.capacity(), count - done));
            int read = read(piece, position + done);
            piece.flip();
            int written = 0;
            while (piece.hasRemaining()) {
                int now = target.write(piece);
                if (now == 0) {
                    return done + written;
                }
                written += now;
            }
            if (read == 0) {
                break;
            }
            done += read;
        }
        return done;
    }

    /** Maps the first {@code length} bytes of the file. See {@link #map(long, long)}. */
    default Mapping map(long length) throws IOException {
        return map(0, length);
    }

    /**
     * Maps part of the file for reading. The mapping reflects later writes within its range, and stays valid after the
     * file is closed or deleted. The file must still have the name that it was opened by.
     *
     * @param position a non-negative file offset
     * @param length the number of bytes, 0 to {@link StoreDirectory#MAX_MAPPING}
     * @return the mapping, which the caller must release
     * @throws java.io.EOFException if the range extends past the end of the file, which must never be mapped (I9)
     * @throws IOException if the file cannot be mapped, or was renamed, replaced or deleted
     */
    Mapping map(long position, long length) throws IOException;

    /** Closes the file. Mappings stay valid. Idempotent. */
    @Override
    void close() throws IOException;
}
