package io.stave.backup.repository;

import io.stave.engine.backup.RecordChecks;
import java.util.Collection;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A file entry in a backup manifest.
 *
 * @param path its path within the backup, which is that in a server's directory
 * @param length its size in bytes
 * @param sha256 its checksum in hexadecimal; empty if not computed yet
 * @param stamp its {@linkplain io.stave.CheckpointFile#identity identity}, or a server's modification time and file
 *     key. A file with the same path, length and stamp is not read again
 * @param checked for a MANIFEST, that all records of its store were checked. For a segment or blob, that it is intact,
 *     so that the next backup need not read it
 * @param refersToBlobs whether it is a checked segment with such records
 * @param lastLoss for a MANIFEST, its {@link RecordChecks#lastLoss}
 */
public record StoredFile(
        String path, long length, String sha256, String stamp, boolean checked, boolean refersToBlobs, long lastLoss) {

    /** An unchecked file. */
    public StoredFile(String path, long length, String sha256, String stamp) {
        this(path, length, sha256, stamp, false, false, 0);
    }

    /** The directories that hold a store. */
    static Set<String> stores(Collection<StoredFile> files) {
        return files.stream()
                .filter(file -> RecordChecks.covers(file.name()))
                .map(StoredFile::directory)
                .collect(Collectors.toSet());
    }

    StoredFile asChecked(long loss) {
        return new StoredFile(path, length, sha256, stamp, true, false, loss);
    }

    /** The path up to and including its last slash. */
    public String directory() {
        return path.substring(0, path.lastIndexOf('/') + 1);
    }

    public String name() {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    boolean isManifest() {
        return name().equals(RecordChecks.MANIFEST);
    }

    /** Whether both describe the same, unmodified file. */
    public boolean isSame(StoredFile other) {
        return path.equals(other.path) && length == other.length && stamp.equals(other.stamp);
    }
}
