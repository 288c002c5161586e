package io.stave;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when data that was known to be durable fails verification.
 *
 * <p>Thrown by a read, it affects only that key: other reads and all writes continue. Thrown by
 * {@link Stave#open(java.nio.file.Path)}, it means that opening for writing could lose acknowledged data, so nothing
 * was changed. A torn tail is the normal result of a crash, not corruption: it is truncated and listed in
 * {@link RecoveryReport#cuts()}.
 *
 * @since 0.1
 */
public final class CorruptionException extends StaveException {
    private static final long serialVersionUID = 1L;

    private static final String DEFAULT_ADVICE =
            "Keep a copy of the store as it is and check the disk; then run 'stave verify' for the remedy.";

    /** What is found in place of a missing file, which has no offset to report. */
    private static final String NO_FILE = "no file";

    private final String file;
    private final long offset;
    private final String expected;
    private final String actual;
    private final transient byte @Nullable [] key;

    /**
     * Creates the exception.
     *
     * @param file name of the corrupt file within the store's directory
     * @param offset byte offset in the file at which the corrupt data starts
     * @param expected a description of what should be there
     * @param actual a description of what was found
     * @param advice a sentence telling the user what to do
     */
    public CorruptionException(String file, long offset, String expected, String actual, String advice) {
        this(file, offset, expected, actual, advice, null);
    }

    /**
     * Creates the exception with generic advice.
     *
     * @param file name of the corrupt file within the store's directory
     * @param offset byte offset in the file at which the corrupt data starts
     * @param expected a description of what should be there
     * @param actual a description of what was found
     */
    public CorruptionException(String file, long offset, String expected, String actual) {
        this(file, offset, expected, actual, DEFAULT_ADVICE, null);
    }

    /**
     * Creates the exception with a cause.
     *
     * @param file name of the corrupt file within the store's directory
     * @param offset byte offset in the file at which the corrupt data starts
     * @param expected a description of what should be there
     * @param actual a description of what was found
     * @param advice a sentence telling the user what to do
     * @param cause the underlying failure, or null
     */
    public CorruptionException(
            String file, long offset, String expected, String actual, String advice, @Nullable Throwable cause) {
        super(
                file + (NO_FILE.equals(actual) ? " is missing" : " is corrupt at offset " + offset) + ": expected "
                        + expected + ", found " + actual + ". " + advice,
                cause);
        this.file = Objects.requireNonNull(file, "file");
        this.offset = offset;
        this.expected = Objects.requireNonNull(expected, "expected");
        this.actual = Objects.requireNonNull(actual, "actual");
        this.key = null;
    }

    private CorruptionException(CorruptionException damage, byte[] key) {
        super(String.valueOf(damage.getMessage()), damage.getCause());
        this.file = damage.file;
        this.offset = damage.offset;
        this.expected = damage.expected;
        this.actual = damage.actual;
        this.key = key.clone();
        setStackTrace(damage.getStackTrace());
    }

    /**
     * {@return a copy of this exception that names the key that could not be read}
     *
     * @since 0.6
     */
    public CorruptionException withKey(byte[] key) {
        return new CorruptionException(this, key);
    }

    /**
     * {@return the key that could not be read, in a new array, or null if it is unknown} It is the key as stored,
     * including the prefix of its key space. Reads of one key and ordered scans know it; a scan in disk order and the
     * stream of a blob do not. Keys may be confidential, so the key is neither in the message nor serialized.
     *
     * @since 0.6
     */
    public byte @Nullable [] key() {
        return key == null ? null : key.clone();
    }

    /** {@return the name of the corrupt file within the store's directory} */
    public String file() {
        return file;
    }

    /** {@return the byte offset in the file at which the corrupt data starts} */
    public long offset() {
        return offset;
    }

    /** {@return a description of what should be there} */
    public String expected() {
        return expected;
    }

    /** {@return a description of what was found} */
    public String actual() {
        return actual;
    }
}
