package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that messages of file system errors include the reason. */
class FileErrorsTest {

    @TempDir
    Path directory;

    @Test
    void errorMessageGetsAReasonIfTheExceptionHasNone() {
        assertEquals("a: no such file or directory", FileErrors.describe(new NoSuchFileException("a")));
        assertEquals("a: not a directory", FileErrors.describe(new NotDirectoryException("a")));
        assertEquals("a: file already exists", FileErrors.describe(new FileAlreadyExistsException("a")));
        assertEquals(
                "a: Read-only file system",
                FileErrors.describe(new FileSystemException("a", null, "Read-only file system")));
        assertEquals("closed", FileErrors.describe(new IOException("closed")));
    }

    @Test
    void accessDeniedErrorNamesOwnerPermissionsAndUser() throws IOException {
        Path file = Files.createFile(directory.resolve("LOCK"));
        String owner = Files.getOwner(file).getName();
        String message = FileErrors.describe(new AccessDeniedException(file.toString()));
        assertTrue(message.startsWith(file + ": permission denied. It belongs to " + owner + " (rw"), message);
        assertTrue(message.contains("this process runs as " + owner), message);
    }

    @Test
    void accessDeniedErrorOnCreateNamesTheDirectory() {
        String message = FileErrors.describe(
                new AccessDeniedException(directory.resolve("missing").toString()));
        assertTrue(message.contains("permission denied. " + directory + " belongs to "), message);
    }

    @Test
    void errorShowsRealPathInsteadOfProcPathAndKeepsItsType() {
        Path file = Path.of("data/LOCK");
        IOException named = FileErrors.named(file, new NoSuchFileException("/proc/self/fd/7/LOCK"));
        assertInstanceOf(NoSuchFileException.class, named);
        assertEquals("data/LOCK: no such file or directory", named.getMessage());
        IOException old = FileErrors.named(file, new FileNotFoundException("/proc/self/fd/7/LOCK (Is a directory)"));
        assertEquals("data/LOCK: Is a directory", old.getMessage());
    }

    @Test
    void fullDiskIsRecognizedInAnErrorThatAlreadyNamesTheFile() {
        Path file = Path.of("data/quarantine");
        IOException failure = new FileSystemException(file.toString(), null, NoSpaceException.NO_SPACE);
        assertInstanceOf(NoSpaceException.class, FileErrors.named(file, failure));
    }
}
