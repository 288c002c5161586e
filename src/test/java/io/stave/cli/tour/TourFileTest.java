package io.stave.cli.tour;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TourFileTest {
    @TempDir
    Path directory;

    @Test
    void placeholderValueDiffersFromTheFileContent() {
        assertArrayEquals(new byte[] {-1, 0, 127}, TourFile.draft(new byte[] {0, -1, -128}));
        assertFalse(Arrays.equals(new byte[0], TourFile.draft(new byte[0])));
        assertEquals(Stave.MAX_VALUE_LENGTH, TourFile.draft(new byte[Stave.MAX_VALUE_LENGTH]).length);
    }

    @Test
    void readReturnsCurrentFileContent() throws IOException {
        Path path = Files.write(directory.resolve("file"), new byte[] {1, 2, 3});
        assertArrayEquals(new byte[] {1, 2, 3}, new TourFile("file", path, 99).read());
    }

    @Test
    void fileThatGrewBeyondTheLimitIsRejected() throws IOException {
        Path path = Files.write(directory.resolve("file"), new byte[Stave.MAX_VALUE_LENGTH + 1]);
        IOException refusal = assertThrows(IOException.class, () -> new TourFile("file", path, 3).read());
        assertEquals("file has grown beyond the maximum value length", refusal.getMessage());
    }
}
