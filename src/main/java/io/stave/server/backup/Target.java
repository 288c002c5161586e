package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Where backups are kept: a directory, or a bucket of S3. It holds files by their names, in which a slash separates
 * directories; a file is there whole or not at all, and never changes. Thread-safe. Failures are a
 * {@link BackupException}, after what may pass was tried several times.
 */
interface Target extends AutoCloseable {

    /**
     * A file there.
     *
     * @param age how long ago it was stored, by the clock of the target: those of its users may be wrong
     */
    record Item(String name, long length, Duration age) {}

    /** Lists the files of a directory, in any order, or the one file that has the name. */
    List<Item> list(String prefix);

    /** {@return whether there is nothing at all} */
    boolean isEmpty();

    /** Stores a few bytes, in place of what has the name. */
    void put(String name, byte[] content);

    /**
     * Stores a file of any length.
     *
     * @throws java.nio.file.NoSuchFileException if there is no such file any more
     */
    void put(String name, Path file) throws IOException;

    /**
     * Reads a file from a position on.
     *
     * @throws IOException if the connection breaks off; worth another try
     */
    InputStream open(String name, long from) throws IOException;

    /** Deletes a file, if it is there. */
    void delete(String name);

    /** Frees what was taken by files that were only half stored when a process was killed, a day ago or more. */
    default void clean() {}

    @Override
    default void close() {}

    /** Returns the target that somebody has typed: {@code s3://bucket/prefix}, or a directory. */
    static Target of(String address) {
        if (address.startsWith(Repository.S3)) {
            return S3Target.of(address);
        }
        if (address.isBlank() || address.matches("[a-zA-Z][a-zA-Z0-9+.-]+:/.*")) {
            throw new BackupException(
                    Reason.ABSENT, "backups go to a directory or to s3://BUCKET/PREFIX, not to '" + address + "'");
        }
        return new DirectoryTarget(Path.of(address));
    }
}
