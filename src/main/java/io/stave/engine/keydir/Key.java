package io.stave.engine.keydir;

/**
 * The bytes of a key, for keydirs that store full keys. The compact keydir uses only the fingerprint.
 *
 * <p>Valid only during the call that it is passed to, so a keydir must copy the bytes to keep them.
 */
public interface Key {

    /** Returns the length in bytes. */
    int length();

    /** Copies the key to the start of {@code target}, which must hold at least {@link #length} bytes. */
    void copyTo(byte[] target);
}
