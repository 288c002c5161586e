package io.stave.server.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.concurrent.TimeUnit;

/**
 * A file of a server, as a backup has it.
 *
 * @param path where it lies in the server's directory
 * @param length its bytes
 * @param sha256 their checksum, in hexadecimal digits; empty if it is not known yet
 * @param stamp which file of which disk it was, and when that was written: a file that has the same path, length and
 *     stamp later need not be read again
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

    /** Whether the other one is the same file, unchanged. */
    boolean isSame(StoredFile other) {
        return path.equals(other.path) && length == other.length && stamp.equals(other.stamp);
    }
}
