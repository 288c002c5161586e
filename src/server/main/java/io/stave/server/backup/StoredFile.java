package io.stave.server.backup;

import io.stave.engine.backup.RecordChecks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Collection;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * A file entry in a backup manifest.
 *
 * @param path its path relative to the server's directory
 * @param length its size in bytes
 * @param sha256 its checksum in hexadecimal; empty if not computed yet
 * @param stamp its modification time and file key. A file with the same path, length and stamp is not read again
 * @param checked for a MANIFEST, that all records of its store were checked. For a segment or blob, that it was checked
 *     and refers to no other file, so that the next backup need not read it
 * @param lastLoss for a MANIFEST, its {@link RecordChecks#lastLoss}
 */
record StoredFile(String path, long length, String sha256, String stamp, boolean checked, long lastLoss) {

    /** An unchecked file. */
    StoredFile(String path, long length, String sha256, String stamp) {
        this(path, length, sha256, stamp, false, 0);
    }

    static StoredFile of(String path, Path file) throws IOException {
        BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
        return new StoredFile(
                path,
                attributes.size(),
                "",
                attributes.lastModifiedTime().to(TimeUnit.NANOSECONDS) + " " + attributes.fileKey());
    }

    /** The directories that hold a store. */
    static Set<String> stores(Collection<StoredFile> files) {
        return files.stream()
                .filter(file -> RecordChecks.covers(file.name()))
                .map(StoredFile::directory)
                .collect(Collectors.toSet());
    }

    StoredFile asChecked(long loss) {
        return new StoredFile(path, length, sha256, stamp, true, loss);
    }

    /** The path up to and including its last slash. */
    String directory() {
        return path.substring(0, path.lastIndexOf('/') + 1);
    }

    String name() {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    boolean isManifest() {
        return name().equals(RecordChecks.MANIFEST);
    }

    /** Whether both describe the same, unmodified file. */
    boolean isSame(StoredFile other) {
        return path.equals(other.path) && length == other.length && stamp.equals(other.stamp);
    }
}
