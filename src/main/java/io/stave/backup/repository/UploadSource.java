package io.stave.backup.repository;

import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The files that a backup is made from. Called concurrently. */
public interface UploadSource {

    /** A live blob. */
    record Blob(StoredFile file, Check check) {}

    /** The files with their stamps, and without checksums. */
    Collection<StoredFile> files();

    /**
     * Opens one of the files.
     *
     * @throws java.nio.file.NoSuchFileException if it has been deleted, so that the backup must start again
     */
    ReadableFile open(StoredFile file) throws IOException;

    /** Whether the file that was read is still the one that was listed. */
    default boolean isUnchanged(StoredFile file) throws IOException {
        return true;
    }

    /** Called once the target has the file. */
    default void stored(StoredFile file) throws IOException {}

    /**
     * Returns the live blobs, or null if they are among the {@link #files}, and only the records tell which are live.
     *
     * @param referring the names of the segments that refer to any blob
     */
    default @Nullable List<Blob> blobs(Set<String> referring) throws IOException {
        return null;
    }
}
