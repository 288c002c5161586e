package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class UncachedFileTest {

    @TempDir
    Path path;

    @Test
    void readsReturnTheRightBytesAtAnyOffsetAndAtTheEnd() throws IOException {
        for (int size : new int[] {0, 1, 4096, 200_001}) {
            byte[] content = new byte[size];
            new Random(size).nextBytes(content);
            Files.write(path.resolve("file"), content);
            try (StoreDirectory directory = RealDirectory.open(path);
                    ReadableFile file = directory.openUncached("file")) {
                assertEquals(size, file.length());
                for (int offset : new int[] {0, 1, 4095, 4096, 70_001, Math.max(0, size - 1), size, size + 5000}) {
                    for (int length : new int[] {0, 1, 4096, 4097, 300_000}) {
                        checkRead(file, content, offset, length);
                    }
                }
            }
        }
    }

    private static void checkRead(ReadableFile file, byte[] content, int offset, int length) throws IOException {
        int from = Math.min(offset, content.length);
        int expected = Math.min(length, content.length - from);
        ByteBuffer target = ByteBuffer.allocate(length);
        assertEquals(expected, file.read(target, offset));
        assertEquals(ByteBuffer.wrap(content, from, expected), target.flip());
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void commonFileSystemsAreReadDirectly() throws IOException {
        assumeTrue(
                Set.of("ext4", "xfs", "btrfs").contains(Files.getFileStore(path).type()));
        Files.write(path.resolve("file"), new byte[10_000]);
        try (StoreDirectory directory = RealDirectory.open(path);
                ReadableFile file = directory.openUncached("file")) {
            assertInstanceOf(UncachedFile.class, file);
        }
    }

    @Test
    void missingFileIsReported() throws IOException {
        try (StoreDirectory directory = RealDirectory.open(path)) {
            assertThrows(NoSuchFileException.class, () -> directory.openUncached("file"));
        }
    }
}
