package io.stave;

import org.jspecify.annotations.Nullable;

/**
 * Base class for store failures. Each subclass is one kind of failure with its own remedy. Messages name the file or
 * store involved, what was expected, what was found, and what to do.
 *
 * <p>Invalid arguments throw {@link IllegalArgumentException} or {@link NullPointerException} instead.
 *
 * @since 0.1
 */
public abstract class StaveException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** Package-private because the set of subclasses is part of the API contract. */
    StaveException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
