package io.stave.server.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.concurrent.TimeUnit;

/**
 * A file entry in a backup manifest.
 *
 * @param path its path relative to the server's directory
 * @param length its size in bytes
 * @param sha256 its checksum in hexadecimal; empty if not computed yet
 * @param stamp its modification time and file key. A file with the same path, length and stamp is not read again
 */
record StoredFile(String path, long length, String sha256, String stamp) {

    static StoredFile of(String path, Path file) throws IOException {
        BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
        return new StoredFile(
                path,
                attributes.size(),
                "",
                attributes.lastModifiedTime().to(TimeUnit.NANOSECONDS) + " " + attributes.fileKey());
    }

    StoredFile with(String sum) {
        return new StoredFile(path, length, sum, stamp);
    }

    /** Whether both describe the same, unmodified file. */
    boolean isSame(StoredFile other) {
        return path.equals(other.path) && length == other.length && stamp.equals(other.stamp);
    }
}
