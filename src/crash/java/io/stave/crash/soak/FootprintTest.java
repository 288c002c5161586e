package io.stave.crash.soak;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
class FootprintTest {

    private static final int LENGTH = 1 << 16;

    @TempDir
    private Path directory;

    @Test
    void filesInSubdirectoriesCountInWholeBlocks() throws IOException {
        Files.write(Files.createDirectory(directory.resolve("below")).resolve("file"), new byte[1]);
        assertEquals(4096, Footprint.diskBytes(directory));
    }

    @Test
    void deletedFileCountsWhileItIsOpen() throws IOException {
        Path file = Files.write(directory.resolve("file"), new byte[LENGTH]);
        try (FileChannel channel = FileChannel.open(file)) {
            assertEquals(channel.size(), Footprint.diskBytes(directory));
            Files.delete(file);
            assertEquals(channel.size(), Footprint.diskBytes(directory));
        }
        assertEquals(0, Footprint.diskBytes(directory));
    }

    @Test
    void deletedFileCountsWhileItIsMapped() throws IOException {
        Path file = Files.write(directory.resolve("file"), new byte[LENGTH]);
        MappedByteBuffer mapping;
        try (FileChannel channel = FileChannel.open(file)) {
            mapping = channel.map(FileChannel.MapMode.READ_ONLY, LENGTH / 2, LENGTH / 2);
        }
        Files.delete(file);
        assertEquals(LENGTH, Footprint.diskBytes(directory));
        Reference.reachabilityFence(mapping);
    }
}
