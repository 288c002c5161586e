package io.stave;

import java.nio.file.Path;

/**
 * Thrown when a directory holds a RocksDB or LevelDB database instead of a store. Stave cannot read those files, and a
 * new, empty store next to them would make their data seem lost. Nothing in the directory was changed.
 *
 * @since 0.9
 */
public final class ForeignStoreException extends StaveException {
    private static final long serialVersionUID = 1L;

    /**
     * Creates the exception.
     *
     * @param directory the directory of the database
     * @param manifest the name of its manifest, such as {@code MANIFEST-000005}
     */
    public ForeignStoreException(Path directory, String manifest) {
        super(
                directory + " holds a RocksDB or LevelDB database (CURRENT and " + manifest
                        + "), which Stave cannot read. Nothing was changed; use another directory, and see"
                        + " docs/manual/ROCKSDB.md for how to move the data.",
                null);
    }
}
