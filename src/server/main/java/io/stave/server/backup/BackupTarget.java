package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The storage for backups: a directory or an S3 bucket. Files have slash-separated names, appear atomically and are
 * never modified in place. Thread-safe. Transient errors are retried; failures throw a {@link BackupException}.
 */
interface BackupTarget extends AutoCloseable {

    /**
     * A stored file.
     *
     * @param age the time since it was stored, by the target's clock, since clients' clocks may be wrong
     */
    record Item(String name, long length, Duration age) {}

    /** Lists the files under a directory in any order, or the single file with this name. */
    List<Item> list(String prefix);

    /** {@return whether the target holds no files} */
    boolean isEmpty();

    /** Stores a small file from memory, replacing any with the same name. */
    void put(String name, byte[] content);

    /**
     * Stores a file of any length.
     *
     * @return the CRC32C of the stored bytes
     * @throws java.nio.file.NoSuchFileException if the source file no longer exists
     */
    long put(String name, Path file) throws IOException;

    /**
     * Opens a file for reading at an offset.
     *
     * @throws IOException if the connection drops; the caller may retry
     */
    InputStream open(String name, long from) throws IOException;

    /** Deletes a file if it exists. */
    void delete(String name);

    /** Removes incomplete uploads that killed processes left at least a day ago. */
    default void clean() {}

    @Override
    default void close() {}

    /** Returns the target for an address: {@code s3://bucket/prefix}, or a directory. */
    static BackupTarget of(String address) {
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
