package io.stave;

/**
 * How merges store values. See {@link Options#compression(Compression)}.
 *
 * @since 0.4
 */
public enum Compression {
    /** Values are stored as they are, and merges decompress any that were compressed. */
    NONE,

    /**
     * Merges compress each value with Zstandard and a dictionary trained on the store's own values. Blobs, and values
     * that are tiny, incompressible or longer than 1 MiB, are stored as they are. Requires
     * {@code com.github.luben:zstd-jni}, which contains native code. Releases before 0.4 cannot open a store while it
     * has compressed segments.
     */
    ZSTD
}
