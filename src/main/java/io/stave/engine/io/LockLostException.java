package io.stave.engine.io;

import java.io.IOException;
import java.io.Serial;
import java.nio.file.Path;

/**
 * The directory, or the lock that was held on it, may belong to another process now. Nothing was changed, and nothing
 * may be changed any more.
 */
public final class LockLostException extends IOException {

    /** The exception is written as Java writes any other. */
    @Serial
    private static final long serialVersionUID = 1L;

    /**
     * Creates the exception.
     *
     * @param directory the directory that was locked
     * @param reason what has happened to it
     */
    public LockLostException(Path directory, String reason) {
        super(directory + ": " + reason
                + ". So another process may write there now, and this one changes nothing more");
    }
}
