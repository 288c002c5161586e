package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the Windows-specific code, as far as it can run on any OS. */
class WindowsFilesTest {

    @TempDir
    Path path;

    @Test
    void deleteAlsoRemovesTempFilesLeftByEarlierProcesses() throws IOException {
        Files.createFile(path.resolve("deleted-1.tmp"));
        Path other = Files.createFile(path.resolve("other.tmp"));
        Path file = Files.createFile(path.resolve("file"));
        WindowsFiles windows = new WindowsFiles(path);

        assertTrue(windows.delete(file));
        assertFalse(windows.delete(file));

        try (Stream<Path> left = Files.list(path)) {
            assertEquals(List.of(other), left.toList());
        }
    }

    @Test
    void deniedRenameIsRetryableButMissingSourceIsNot() throws IOException {
        Path source = Files.writeString(path.resolve("source"), "new");
        Path directory = Files.createDirectory(path.resolve("directory"));
        Files.createFile(directory.resolve("file"));
        assertThrows(FileInUseException.class, () -> WindowsFiles.rename(source, directory));

        Path target = Files.writeString(path.resolve("target"), "old");
        WindowsFiles.rename(source, target);
        assertEquals("new", Files.readString(target));
        assertThrows(NoSuchFileException.class, () -> WindowsFiles.rename(source, target));
    }
}
