package io.stave;

/**
 * Thrown by an open that needs {@link Compression#ZSTD}, because the options select it or the store has compressed
 * segments, if zstd-jni is missing, is too old, or cannot load its native library. No data was changed.
 *
 * <p>If only the disk space to unpack the library is lacking, the open succeeds, and reads of compressed values throw
 * this until there is room.
 *
 * @since 0.4
 */
public final class CompressionUnavailableException extends StaveException {
    private static final long serialVersionUID = 1L;
    private static final String MODULE = "com.github.luben.zstd_jni";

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
            if (CompressionUnavailableException.class.getModule().isNamed()) {
                return "zstd-jni is not in the module graph. Put com.github.luben:zstd-jni on the module path, and add"
                        + " \"requires " + MODULE + ";\" to your module or start the JVM with --add-modules " + MODULE
                        + ".";
            }
            return "zstd-jni is missing. Add the dependency com.github.luben:zstd-jni (module " + MODULE + ").";
        }
        if (cause instanceof NoSuchMethodError) {
            return "this version of zstd-jni is too old: it lacks " + cause.getMessage() + ". Use"
                    + " com.github.luben:zstd-jni 1.5.2-5 or later; another dependency may have brought in an older one.";
        }
        String directory = System.getProperty("ZstdTempFolder", System.getProperty("java.io.tmpdir"));
        return "zstd-jni cannot load its native library: "
                + String.valueOf(cause.getMessage()).replace("\n", "; ")
                + ". The library is unpacked into " + directory
                + ", which must be writable, have free space and allow execution."
                + " To use another directory, start the JVM with -DZstdTempFolder=DIRECTORY.";
    }
}
