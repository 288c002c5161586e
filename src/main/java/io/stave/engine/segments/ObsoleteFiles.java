package io.stave.engine.segments;

import io.stave.engine.common.StoreLog;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;

/** Deletes obsolete files. A failure is logged, and the next open retries. */
public final class ObsoleteFiles {

    private final StoreDirectory directory;
    private final StoreLog logger;

    public ObsoleteFiles(StoreDirectory directory) {
        this.directory = directory;
        this.logger = new StoreLog(directory.path());
    }

    /** Deletes a file and returns whether it is gone. */
    public boolean delete(String name) {
        try {
            directory.delete(name);
            return true;
        } catch (IOException | OutOfMemoryError e) {
            logger.warn(
                    name + " is obsolete but could not be deleted: " + e
                            + ". The next open will retry; check the disk.",
                    e);
            return false;
        }
    }
}
