package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;

/**
 * The storage for backups: a directory or an S3 bucket. Files have slash-separated names, appear atomically and are
 * never modified in place. Thread-safe. Transient errors are retried; failures throw a {@link BackupException}.
 */
public interface BackupTarget extends AutoCloseable {

    /**
     * A stored file.
     *
     * @param age the time since it was stored, by the target's clock, since clients' clocks may be wrong
     */
    record Item(String name, long length, Duration age) {}

    /** Lists the files of a directory, whose name ends with a slash, in any order; or the one file with this name. */
    List<Item> list(String prefix);

    /** {@return whether the target holds no files} */
    boolean isEmpty();

    /** Stores a small file from memory, replacing any with the same name. */
    void put(String name, byte[] content);

    /**
     * Stores a file of any length.
     *
     * @return the CRC32C of the stored bytes
     * @throws IOException if the source file cannot be read
     */
    long put(String name, ReadableFile file) throws IOException;

    /**
     * Opens a file for reading at an offset.
     *
     * @throws IOException if the connection drops; the caller may retry
     */
    InputStream open(String name, long from) throws IOException;

    /** Deletes a file if it exists. */
    void delete(String name);

    /** Whether requests go over a network, so that a failed read says nothing about the file. */
    default boolean isRemote() {
        return false;
    }

    /** Removes incomplete uploads that killed processes left at least a day ago. */
    default void clean() {}

    @Override
    default void close() {}
}
