package io.stave;

import java.time.Instant;
import java.util.Arrays;

/**
 * An upload that has been neither committed nor aborted, as listed by {@link Stave#uploads()}.
 *
 * @param id the id to pass to {@link Stave#resumeUpload(long)}
 * @param key the key that the value will be stored under; the array is not copied
 * @param begun when the upload began
 * @param chunks the number of chunks received
 * @param bytes the number of bytes received
 * @since 0.1
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode compare the contents
public record PendingUpload(long id, byte[] key, Instant begun, int chunks, long bytes) {

    @Override
    public boolean equals(Object other) {
        return other instanceof PendingUpload that
                && id == that.id
                && Arrays.equals(key, that.key)
                && begun.equals(that.begun)
                && chunks == that.chunks
                && bytes == that.bytes;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(id);
    }

    /** {@return all components except the contents of the key, which may be sensitive} */
    @Override
    public String toString() {
        return "PendingUpload[id=" + id + ", key=" + key.length + " bytes, begun=" + begun + ", chunks=" + chunks
                + ", bytes=" + bytes + "]";
    }
}
