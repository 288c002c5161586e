package io.stave.engine.segments;

import io.stave.engine.common.StoreLog;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;

/**
 * Deletes files that are not needed any more. If one cannot be deleted, that is logged and the next open tries again.
 */
public final class ObsoleteFiles {

    private final StoreDirectory directory;
    private final StoreLog log;

    public ObsoleteFiles(StoreDirectory directory) {
        this.directory = directory;
        this.log = new StoreLog(directory.path());
    }

    /** Returns whether the file is gone. */
    public boolean delete(String name) {
        try {
            boolean unused = directory.delete(name);
            return true;
        } catch (IOException | OutOfMemoryError e) {
            log.warn(
                    name + " is not needed and could not be deleted: " + e
                            + ". The next open tries again; see to the disk.",
                    e);
            return false;
        }
    }
}
