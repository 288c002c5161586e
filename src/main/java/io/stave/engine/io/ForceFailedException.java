package io.stave.engine.io;

import java.io.IOException;
import java.io.Serial;

/**
 * Signals a failed fsync of a file or directory, for any reason, including a full disk. It must never be retried: the
 * kernel has dropped the dirty pages, so the next fsync succeeds even though the data is lost (I8).
 */
public final class ForceFailedException extends IOException {

    @Serial
    private static final long serialVersionUID = 1L;

    /** Creates an exception for the file or directory {@code name}. */
    public ForceFailedException(String name, IOException cause) {
        super(name + ": fsync failed: " + FileErrors.reasonOf(cause), cause);
    }
}
