package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The JDK reports a size of 0 both for a file system without a limit and for an error. */
class UnsizedFileSystemTest {

    /** Like ramfs, procfs reports no size, and it needs no mount. */
    @Test
    void fileSystemWithoutASizeHasRoom() throws IOException {
        Path unsized = Path.of("/proc");
        assumeTrue(Files.isDirectory(unsized) && unsized.toFile().getTotalSpace() == 0);
        try (RealDirectory directory = RealDirectory.openForReading(unsized)) {
            assertEquals(RealDirectory.UNLIMITED_BYTES, directory.totalBytes());
            assertEquals(RealDirectory.UNLIMITED_BYTES, directory.usableBytes());
            assertEquals(RealDirectory.UNLIMITED_BYTES, directory.freeBytes());
        }
        assertEquals(RealDirectory.UNLIMITED_BYTES, RealDirectory.usableBytesAt(unsized));
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "it reports the size of the drive for any path")
    void missingDirectoryHasNone(@TempDir Path parent) throws IOException {
        Path path = Files.createDirectory(parent.resolve("store"));
        try (RealDirectory directory = RealDirectory.openForReading(path)) {
            Files.delete(path);
            assertThrows(IOException.class, directory::usableBytes);
        }
        assertEquals(0, RealDirectory.usableBytesAt(path));
    }
}
