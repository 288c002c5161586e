package io.stave.server.lifecycle;

import org.jspecify.annotations.Nullable;

/** Thrown when the server cannot start. The message says what to do. */
public final class StartException extends RuntimeException {

    private static final long serialVersionUID = 1;

    StartException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
