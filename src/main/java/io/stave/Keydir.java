package io.stave;

/**
 * The implementation of the keydir, the in-memory index that maps keys to records. The choice does not affect the data
 * files, so it can change from one open to the next.
 *
 * @since 0.1
 */
public enum Keydir {
    /**
     * The default. Indexes a 96-bit fingerprint of each key, using 28 to 35 bytes per key regardless of key length.
     * Needs no JVM flags and no additional dependencies.
     */
    COMPACT,

    /**
     * Stores whole keys in off-heap Chronicle Maps, using about 40 to 65 bytes per key plus the key itself, and
     * compares keys by their bytes. Requires {@code net.openhft:chronicle-map}, a JDK and JVM flags;
     * {@link Stave#open(java.nio.file.Path, Options)} reports what is missing in a {@link KeydirUnavailableException}.
     * Slower than {@link #COMPACT}, especially for opening and writing.
     */
    CHRONICLE
}
