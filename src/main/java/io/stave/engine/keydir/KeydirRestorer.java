package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * Makes a keydir from the parts of an earlier one, as its {@link KeydirImage} returned them. No key is inserted: the
 * bytes are used as they are. Different threads may restore different parts.
 *
 * <p>Only the sizes are checked. The caller must have verified that the bytes are the same.
 *
 * @param <K> the type of the keydir
 * @since 0.1
 */
public interface KeydirRestorer<K extends Keydir> extends AutoCloseable {

    /**
     * Allocates one part, which the caller fills before {@link #finish}.
     *
     * @param part its index
     * @param image its description
     * @return space for {@link PartImage#bytes} bytes
     * @throws IllegalArgumentException if this release makes no such part
     */
    ByteBuffer part(int part, PartImage image);

    /**
     * Whether to pass a part to {@link #use}, where it lies, instead of copying it to {@link #part}.
     *
     * @param image its description
     * @return whether that pays
     */
    default boolean usesInPlace(PartImage image) {
        return false;
    }

    /**
     * Uses a part where it lies. The keydir copies it before it changes anything there, or when
     * {@link Keydir#copyNextPart} comes to it.
     *
     * @param part its index
     * @param image its description
     * @param bytes its bytes, read-only, which nobody changes until {@code free} is run
     * @param checksum their CRC32C, by which a copy is verified
     * @param free frees the bytes; run once, when nobody can be reading them any more
     * @throws IllegalArgumentException if this release makes no such part; then the caller has to run {@code free}
     */
    default void use(int part, PartImage image, ByteBuffer bytes, int checksum, Runnable free) {
        throw new UnsupportedOperationException("parts of such a keydir are copied");
    }

    /**
     * Ends the restoring. Called when all threads have ended.
     *
     * @return the keydir
     * @throws IllegalStateException if it was called before, or after {@link #close}
     */
    K finish();

    /** Frees the memory if the restoring was broken off. Does nothing after {@link #finish}. */
    @Override
    void close();
}
