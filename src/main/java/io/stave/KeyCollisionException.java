package io.stave;

import java.util.Objects;

/**
 * Thrown when two different keys have the same 96-bit fingerprint, so that the keydir cannot tell them apart. The
 * record found is intact but belongs to the other key; the requested key is either shadowed by it or was never written.
 *
 * <p>Fingerprints are keyed with a random per-store secret, so an attacker cannot construct colliding keys. Among
 * <i>n</i> keys the probability of a collision is about <i>n</i>² / 2<sup>97</sup>, or one in 16 trillion for 100
 * million keys.
 *
 * @since 0.1
 */
public final class KeyCollisionException extends StaveException {
    private static final long serialVersionUID = 1L;

    private final String file;
    private final long offset;

    /**
     * Creates the exception.
     *
     * @param file name of the segment that holds the other key's record
     * @param offset byte offset of that record in the segment
     */
    public KeyCollisionException(String file, long offset) {
        super(
                file + ": the record at offset " + offset + " belongs to another key with the same 96-bit fingerprint"
                        + " as the requested key. Rename one of the two keys.",
                null);
        this.file = Objects.requireNonNull(file, "file");
        this.offset = offset;
    }

    /** {@return the name of the segment within the store's directory} */
    public String file() {
        return file;
    }

    /** {@return the byte offset of the other key's record in the segment} */
    public long offset() {
        return offset;
    }
}
