package io.stave;

import java.io.IOException;
import java.util.Objects;

/**
 * Thrown for an I/O error that has no more specific exception. {@link #getCause()} is the operating system's error. The
 * store remains usable unless a {@link StoreFailedException} follows.
 *
 * @since 0.1
 */
public final class StoreIOException extends StaveException {
    private static final long serialVersionUID = 1L;

    /**
     * Creates the exception.
     *
     * @param message the file, the failed operation, and what the user can do
     * @param cause the operating system's error
     */
    public StoreIOException(String message, IOException cause) {
        super(message, Objects.requireNonNull(cause, "cause"));
    }
}
