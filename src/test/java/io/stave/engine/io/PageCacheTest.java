package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that writes are split into system calls that suit the page cache. */
class PageCacheTest {

    private static final int KIB = 1024;

    private final WatchedFileSystem files = new WatchedFileSystem();

    @TempDir
    Path temporary;

    /** Writes {@code length} bytes at an offset and returns the lengths of the resulting write calls. */
    private List<Integer> calls(int length, int offset) throws IOException {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        try (StoreDirectory directory = RealDirectory.open(files.watched(temporary));
                WritableFile file = directory.create("a")) {
            file.write(ByteBuffer.allocateDirect(length).put(bytes).flip(), offset);
            byte[] written = new byte[length];
            System.arraycopy(Files.readAllBytes(temporary.resolve("a")), offset, written, 0, length);
            assertArrayEquals(bytes, written);
            directory.delete("a");
        }
        return files.writes();
    }

    @Test
    void writeIsSplitAt64KiBBoundaries() throws IOException {
        assertEquals(List.of(100), calls(100, 0));
        assertEquals(List.of(64 * KIB), calls(64 * KIB, 64 * KIB));
        assertEquals(List.of(64 * KIB - 10, 11), calls(64 * KIB + 1, 10));
        assertEquals(List.of(KIB, 64 * KIB, 64 * KIB, 7 * KIB), calls(136 * KIB, 63 * KIB));
    }

    @Test
    void alignedBlockTakesOneWriteCallAndLongerWritesAreSplit() throws IOException {
        assertEquals(List.of(2048 * KIB), calls(2048 * KIB, 0));
        assertEquals(List.of(2048 * KIB), calls(2048 * KIB, 4096 * KIB));
        assertEquals(Collections.nCopies(64, 64 * KIB), calls(4096 * KIB, 0));
        assertEquals(Collections.nCopies(32, 64 * KIB), calls(2048 * KIB, 64 * KIB));
    }
}
