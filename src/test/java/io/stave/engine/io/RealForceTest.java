package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that every promised fsync reaches the OS, on the right file and after the writes it covers. A failed fsync is
 * not retried, and throws a dedicated exception that names the file (I1, I8).
 */
class RealForceTest {

    private final WatchedFileSystem files = new WatchedFileSystem();

    @TempDir
    Path temporary;

    private Path real;
    private Path path;

    @BeforeEach
    void makeDirectory() throws IOException {
        real = Files.createDirectory(temporary.resolve("store"));
        path = files.watched(real);
    }

    private static void assumeNamesCanBeForced() {
        assumeTrue(File.separatorChar == '/', "directories cannot be synced on this platform");
    }

    @Test
    void fileFsyncFollowsItsWrites() throws IOException {
        try (StoreDirectory directory = RealDirectory.open(path);
                WritableFile file = directory.create("a")) {
            file.write(ByteBuffer.allocate(10), 0);
            file.force();
            assertEquals(List.of("write a", "fdatasync a"), files.events());
            file.extend(100);
            assertEquals(100, Files.size(real.resolve("a")));
            file.overwrite(ByteBuffer.allocate(10), 0);
            file.force();
            assertEquals(List.of("fdatasync a"), files.events()); // mapped writes need the fsync too
        }
    }

    @Test
    void truncateIsFollowedByFsync() throws IOException {
        Files.write(real.resolve("a"), new byte[100]);
        try (StoreDirectory directory = RealDirectory.open(path)) {
            directory.truncate("a", 10);
        }
        assertEquals(List.of("truncate a", "fdatasync a"), files.events());
        assertEquals(10, Files.size(real.resolve("a")));
    }

    @Test
    void directorySyncIssuesFsyncOnTheDirectory() throws IOException {
        assumeNamesCanBeForced();
        try (StoreDirectory directory = RealDirectory.open(path)) {
            directory.forceNames();
        }
        assertEquals(List.of("fsync store"), files.events());
    }

    @Test
    void eachNewDirectoryIsSyncedBeforeTheNextIsCreated() throws IOException {
        assumeNamesCanBeForced();
        RealDirectory.create(path.resolve("a").resolve("b")).close();
        assertEquals(List.of("create a", "fsync store", "create b", "fsync a"), files.events());
    }

    /** The process that created it may have died before syncing its name. */
    @Test
    void parentOfExistingDirectoryIsSynced() throws IOException {
        assumeNamesCanBeForced();
        RealDirectory.create(path).close();
        assertEquals(List.of("fsync " + temporary.getFileName()), files.events());
    }

    /** The parent may be read-only and reject the fsync, and the volume's root is not stored in it. */
    @Test
    void parentOfMountPointIsNotSynced() throws IOException {
        Path volume = Path.of("/dev/shm");
        assumeTrue(
                Files.isDirectory(volume)
                        && !Files.getAttribute(volume, "unix:dev")
                                .equals(Files.getAttribute(Path.of("/dev"), "unix:dev")),
                volume + " is not mounted");
        RealDirectory.create(files.watched(volume)).close();
        assertEquals(List.of(), files.events());
    }

    @Test
    void unreadableParentIsNotSynced() throws IOException {
        files.denyAccess(temporary);
        RealDirectory.create(path).close();
        assertEquals(List.of(), files.events());
    }

    @Test
    void failedFileFsyncIsPermanentAndErrorNamesTheFile() throws IOException {
        try (StoreDirectory directory = RealDirectory.open(path);
                WritableFile file = directory.create("a")) {
            assertFails(real.resolve("a"), file::force);
            assertEquals(List.of("fdatasync a"), files.events());
        }
    }

    @Test
    void failedFsyncAfterTruncateIsPermanentAndErrorNamesTheFile() throws IOException {
        Files.write(real.resolve("a"), new byte[100]);
        try (StoreDirectory directory = RealDirectory.open(path)) {
            assertFails(real.resolve("a"), () -> directory.truncate("a", 10));
        }
        assertEquals(List.of("truncate a", "fdatasync a"), files.events());
    }

    @Test
    void failedDirectoryFsyncIsPermanentAndErrorNamesIt() throws IOException {
        assumeNamesCanBeForced();
        try (StoreDirectory directory = RealDirectory.open(path)) {
            assertFails(real, directory::forceNames);
        }
        assertEquals(List.of("fsync store"), files.events());
    }

    @Test
    void createFailsIfParentCannotBeSynced() {
        assumeNamesCanBeForced();
        assertFails(real, () -> RealDirectory.create(path.resolve("a").resolve("b")));
        assertEquals(List.of("create a", "fsync store"), files.events());
        assertFails(temporary, () -> RealDirectory.create(path));
        assertEquals(List.of("fsync " + temporary.getFileName()), files.events());
    }

    private void assertFails(Path forced, Executable action) {
        files.failForce(forced);
        ForceFailedException failed = assertThrows(ForceFailedException.class, action);
        assertTrue(failed.getMessage().startsWith(forced + ": fsync failed: Input/output error"), failed::getMessage);
        assertTrue(failed.getCause() instanceof IOException, failed::toString);
    }
}
