package io.stave.cli.tour;

import io.stave.Stave;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/**
 * A file that the crash-recovery demo stores as one key and value.
 *
 * @param name the key: the path relative to the folder, with {@code /} as separator on all platforms
 * @param path the file's location
 * @param length its size in bytes when the folder was scanned
 */
record TourFile(String name, Path path, long length) {

    byte[] key() {
        return name.getBytes(StandardCharsets.UTF_8);
    }

    /**
     * Reads the file's current contents.
     *
     * @throws IOException if it is unreadable or now exceeds the maximum value length
     */
    byte[] read() throws IOException {
        try (InputStream source = Files.newInputStream(path)) {
            byte[] bytes = source.readNBytes(Stave.MAX_VALUE_LENGTH + 1);
            if (bytes.length > Stave.MAX_VALUE_LENGTH) {
                throw new IOException(name + " has grown beyond the maximum value length");
            }
            return bytes;
        }
    }

    /**
     * Returns the initial value for a file that will be overwritten: every bit inverted, or one byte for an empty file.
     */
    static byte[] draft(byte[] bytes) {
        byte[] draft = new byte[Math.max(1, bytes.length)];
        for (int i = 0; i < bytes.length; i++) {
            draft[i] = (byte) ~bytes[i];
        }
        return draft;
    }

    /** Computes the checksum that distinguishes a corrupt value from a source file that has changed since. */
    static int checksum(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
