package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * The description of a part of a keydir, which is needed beside its bytes to use them again.
 *
 * @since 0.1
 */
public interface PartImage {

    /**
     * The bytes of the part.
     *
     * @return their number, 0 if it has no key; at most {@link Integer#MAX_VALUE} if it can be written down
     */
    long bytes();

    /**
     * Encodes the description.
     *
     * @param target takes {@link KeydirForm#descriptionLength} bytes at its position; little-endian
     */
    void encode(ByteBuffer target);
}
