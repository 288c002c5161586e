package io.stave;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A callback that {@link Stave#read(byte[], ValueReader)} invokes with a value: from Java 22 on, usually a zero-copy
 * view of the mapped file, and otherwise a copy.
 *
 * @param <R> the result type
 * @since 0.1
 */
@FunctionalInterface
public interface ValueReader<R extends @Nullable Object> {
    /**
     * Reads a value whose checksum has been verified. Called at most once, on the thread that called {@code read}.
     *
     * @param value a read-only, big-endian view of the value from position 0 to its limit, valid only until this method
     *     returns. Do not retain it or any slice or duplicate: later access throws or returns unrelated bytes. Copy
     *     anything that is needed later
     * @param version the version of the write that stored the value
     * @return the result that {@code read} returns to its caller
     */
    R read(ByteBuffer value, long version);
}
