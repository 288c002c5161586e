package io.stave.engine.keydir;

/**
 * The bytes of a key, for a keydir that stores whole keys. The compact one uses the fingerprint only.
 *
 * <p>Valid during the call that it is passed to: a keydir that keeps the bytes copies them.
 *
 * @since 0.1
 */
public interface Key {

    /**
     * How long it is.
     *
     * @return the number of bytes
     */
    int length();

    /**
     * Copies all bytes.
     *
     * @param target receives them from its beginning; at least {@link #length} long
     */
    void copyTo(byte[] target);
}
