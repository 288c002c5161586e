package io.stave.engine.io;

import java.io.IOException;
import java.io.Serial;
import java.nio.file.Path;

/**
 * Signals that the directory or its lock may now belong to another process. The operation changed nothing, and no
 * further changes are allowed.
 */
public final class LockLostException extends IOException {

    @Serial
    private static final long serialVersionUID = 1L;

    /** Creates an exception for the locked {@code directory}. */
    public LockLostException(Path directory, String reason) {
        super(directory + ": " + reason + ". Another process may be writing there, so this one has stopped writing");
    }
}
