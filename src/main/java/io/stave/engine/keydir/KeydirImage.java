package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * The memory of a keydir, part by part, for writing it to a file; to be used only while nobody changes the keydir.
 * {@link KeydirRestorer} makes a keydir from the parts.
 *
 * @since 0.1
 */
public interface KeydirImage {

    /**
     * The kind of the keydir.
     *
     * @return it says how many parts there are
     */
    KeydirForm form();

    /**
     * Describes a part.
     *
     * @param part its index
     * @return its description
     * @throws IllegalStateException if the keydir is closed
     */
    PartImage part(int part);

    /**
     * Whether a part can have this checksum. That of a part which still lies in a file is known; what the disk cannot
     * deliver any more has another one.
     *
     * @param part its index
     * @param checksum the CRC32C of its bytes, as they were copied
     * @return false if they are not the bytes of this part
     */
    default boolean canHave(int part, int checksum) {
        return true;
    }

    /**
     * The bytes of a part. Readers may be writing marks into them, so they must be copied before a checksum is
     * computed.
     *
     * @param part its index
     * @return a read-only view of {@link PartImage#bytes} bytes
     */
    ByteBuffer bytes(int part);
}
