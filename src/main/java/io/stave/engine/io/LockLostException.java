package io.stave.engine.io;

import io.stave.internal.Advice;
import java.io.IOException;
import java.io.Serial;
import java.nio.file.Path;

/**
 * Signals that the directory or its lock may now belong to another process. The operation changed nothing, and no
 * further changes are allowed.
 */
public final class LockLostException extends IOException implements Advice {

    @Serial
    private static final long serialVersionUID = 1L;

    private final boolean directoryDeleted;

    /** Creates an exception for the locked {@code directory}. */
    public LockLostException(Path directory, String reason) {
        super(directory + ": " + reason + ". Another process may be writing there, so this one has stopped writing");
        this.directoryDeleted = false;
    }

    private LockLostException(Path directory) {
        super(directory + " was deleted while this process had the store open");
        this.directoryDeleted = true;
    }

    static LockLostException ofDeletedDirectory(Path directory) {
        return new LockLostException(directory);
    }

    /** Without its directory, the store's records exist only in the mappings of this process. */
    @Override
    public String advice() {
        return directoryDeleted
                ? "Do not close it yet, because this process may have the only copy of its data. First copy its entries"
                        + " into another store. If it is closed already, restore a backup."
                : "If its segments were deleted or replaced too, first copy its entries into another store. Then close"
                        + " it, and open it again once no other process writes to it.";
    }
}
