package io.stave.engine;

import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.StoreLockedException;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.TemporaryDirectory;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.StoreLock;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Set;

/**
 * The directory of a temporary store. Another process deletes it only if it has the marker and a free lock. The marker
 * is written once the store holds the lock, and deleted last, so a deletion that is killed is finished later.
 */
final class TemporaryStore implements AutoCloseable {

    private static final String PREFIX = "stave-temporary-";
    private static final String MARKER = "TEMPORARY";

    private final TemporaryDirectory directory;

    private TemporaryStore(TemporaryDirectory directory) {
        this.directory = directory;
    }

    /** Creates an empty directory, and deletes the abandoned ones next to it. */
    static TemporaryStore create(Path parent) {
        TemporaryDirectory created;
        try {
            created = TemporaryDirectory.create(parent, PREFIX);
        } catch (IOException e) {
            throw new StoreIOException(
                    "cannot create a temporary store in " + parent + ": " + FileErrors.describe(e), e);
        }
        for (TemporaryDirectory sibling : created.siblingsWith(PREFIX, MARKER)) {
            new TemporaryStore(sibling).close();
        }
        return new TemporaryStore(created);
    }

    Path path() {
        return directory.path();
    }

    void mark() {
        try (StoreDirectory files = RealDirectory.open(path())) {
            files.create(MARKER).close();
        } catch (IOException e) {
            throw Failures.translate("creating a temporary store in " + path(), e);
        }
    }

    /**
     * Deletes the directory, unless its store is open or it is gone. A failure is left for the next temporary store.
     */
    @Override
    @SuppressWarnings("try") // the lock is only held
    public void close() {
        try {
            try (StoreDirectory files = RealDirectory.open(path())) {
                if (files.isLocked(StoreFiles.LOCK)) {
                    return; // acquiring it would wait a little
                }
                try (StoreLock lock = StoreLock.acquire(files)) {
                    directory.deleteContentExcept(Set.of(MARKER, StoreFiles.LOCK, StoreFiles.OWNER));
                }
            }
            directory.deleteContentExcept(Set.of(MARKER));
            directory.delete();
        } catch (NoSuchFileException | StoreLockedException e) {
            // Its owner is running, or another process is deleting it.
        } catch (IOException | StaveException e) {
            new StoreLog(path()).warn("could not delete this temporary store", e);
        }
    }
}
