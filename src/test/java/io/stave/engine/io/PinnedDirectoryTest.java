package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that an open directory handle follows the directory when it is moved, and never touches a new directory at the
 * old path.
 */
class PinnedDirectoryTest {

    @TempDir
    Path root;

    private Path path;
    private Path moved;

    @BeforeEach
    void makeDirectory() throws IOException {
        path = Files.createDirectory(root.resolve("data"));
        moved = root.resolve("data.old");
    }

    private void replace() throws IOException {
        Files.move(path, moved);
        Files.createDirectory(path);
        Files.writeString(path.resolve("a"), "of another");
    }

    @Test
    void writesFollowAMovedDirectory() throws IOException {
        assumeTrue(Files.isDirectory(Path.of("/proc/self/fd")), "requires /proc/self/fd");
        try (StoreDirectory directory = RealDirectory.open(path);
                WritableFile a = directory.create("a")) {
            replace();
            a.write(ByteBuffer.allocate(10), 0);
            a.extend(20);
            directory.create("b").close();
            directory.rename("b", "c");
            directory.create("d").close();
            directory.truncate("a", 15);
            assertTrue(directory.delete("d"));
            directory.forceNames();
            assertEquals(List.of("a", "c"), directory.list());
            try (ReadableFile read = directory.open("a")) {
                Mapping mapping = read.map(15);
                assertEquals(15, mapping.length());
                mapping.release();
            }
        }
        assertEquals(15, Files.size(moved.resolve("a")));
        assertTrue(Files.exists(moved.resolve("c")));
        assertEquals("of another", Files.readString(path.resolve("a")));
        assertFalse(Files.exists(path.resolve("c")));
    }

    @Test
    void directoryOpenedByInterruptedThreadIsFollowedWhenMoved() throws IOException {
        assumeTrue(Files.isDirectory(Path.of("/proc/self/fd")), "requires /proc/self/fd");
        Thread.currentThread().interrupt();
        try (StoreDirectory directory = RealDirectory.open(path)) {
            assertTrue(Thread.interrupted());
            replace();
            directory.create("b").close();
        }
        assertTrue(Files.exists(moved.resolve("b")));
    }

    @Test
    void retargetingASymlinkDoesNotRedirectAnOpenDirectory() throws IOException {
        assumeTrue(Files.isDirectory(Path.of("/proc/self/fd")), "requires /proc/self/fd");
        Path link = Files.createSymbolicLink(root.resolve("current"), path);
        try (StoreDirectory directory = RealDirectory.open(link)) {
            Files.delete(link);
            Files.createSymbolicLink(link, Files.createDirectory(moved));
            directory.create("a").close();
        }
        assertTrue(Files.exists(path.resolve("a")));
        assertFalse(Files.exists(moved.resolve("a")));
    }

    /** A non-default file system has no descriptors, which simulates an OS other than Linux. */
    @Test
    void movedDirectoryRejectsWritesWithoutProcFd() throws IOException {
        try (StoreDirectory directory = RealDirectory.open(new WatchedFileSystem().watched(path))) {
            directory.create("b").close();
            replace();
            assertThrows(LockLostException.class, () -> directory.create("c"));
            assertThrows(LockLostException.class, () -> directory.delete("a"));
            assertThrows(LockLostException.class, () -> directory.rename("a", "c"));
            assertThrows(LockLostException.class, () -> directory.truncate("a", 0));
        }
        assertEquals("of another", Files.readString(path.resolve("a")));
    }

    @Test
    void errorNamesTheOriginalPath() throws IOException {
        try (StoreDirectory directory = RealDirectory.open(path)) {
            IOException missing = assertThrows(IOException.class, () -> directory.open("a"));
            assertEquals(path.resolve("a") + ": no such file or directory", missing.getMessage());
        }
    }
}
