package io.stave;

/**
 * Thrown by an open that needs {@link Compression#ZSTD}, because the options select it or the store has compressed
 * segments, if zstd-jni is missing or cannot load its native library. No data was changed.
 *
 * @since 0.4
 */
public final class CompressionUnavailableException extends StaveException {
    private static final long serialVersionUID = 1L;

    /**
     * Reports that zstd-jni could not be loaded.
     *
     * @param reason why compression is needed, as the start of a sentence
     * @param cause the error from loading the library
     */
    public CompressionUnavailableException(String reason, Throwable cause) {
        super(reason + ", but " + explain(cause), cause);
    }

    private static String explain(Throwable cause) {
        if (cause.getCause() instanceof ClassNotFoundException) {
            return "zstd-jni is missing. Add the dependency com.github.luben:zstd-jni (module com.github.luben.zstd_jni).";
        }
        String directory = System.getProperty("ZstdTempFolder", System.getProperty("java.io.tmpdir"));
        return "zstd-jni cannot load its native library: "
                + String.valueOf(cause.getMessage()).replace("\n", "; ")
                + ". The library is unpacked into " + directory + ", which must be writable and allow execution."
                + " To use another directory, start the JVM with -DZstdTempFolder=DIRECTORY.";
    }
}
