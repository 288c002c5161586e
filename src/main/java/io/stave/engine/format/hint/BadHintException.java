package io.stave.engine.format.hint;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import org.jspecify.annotations.Nullable;

/**
 * Signals that a hint file is missing or unusable. It is checked because it is never fatal: the caller scans the
 * segment instead.
 */
public final class BadHintException extends Exception {

    private static final long serialVersionUID = 1L;

    /** The offset of the format version in every file header. */
    private static final long VERSION_OFFSET = 8;

    private final long offset;
    private final String expected;
    private final String actual;

    public BadHintException(String file, String reason) {
        this(file, reason, null);
    }

    BadHintException(String file, String reason, @Nullable Throwable cause) {
        super(file + ": " + reason, cause);
        CorruptionException damage = cause instanceof CorruptionException corruption ? corruption : null;
        boolean newer = cause instanceof FormatVersionException;
        this.offset = damage == null ? newer ? VERSION_OFFSET : 0 : damage.offset();
        this.expected = damage == null
                ? newer ? "a format version that this release reads" : "a hint of this segment"
                : damage.expected();
        this.actual = damage == null ? reason : damage.actual();
    }

    BadHintException(String file, String reason, long offset, String expected, String actual) {
        super(file + ": " + reason);
        this.offset = offset;
        this.expected = expected;
        this.actual = actual;
    }

    /** The file offset of the problem. */
    public long offset() {
        return offset;
    }

    public String expected() {
        return expected;
    }

    public String actual() {
        return actual;
    }
}
