package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ForeignStoreException;
import io.stave.cli.common.CommandException;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests preparation of the data directory, and cleanup if the server fails to start. */
class DataDirectoryTest {

    @TempDir
    private Path directory;

    @Test
    void storeIsOwnerOnlyEvenInAWorldReadableDirectory() throws IOException {
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
        assertTrue(DataDirectory.prepare(directory, false));
        try (Server server = TestServer.in(directory).start()) {
            assertTrue(server.httpPort() > 0);
        }
        for (String name : List.of("store", "checkpoint")) {
            assertEquals(
                    "rwx------", PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve(name))));
        }
        assertFalse(DataDirectory.prepare(directory, false), "the store already exists");
        DataDirectory.removeIfEmpty(directory);
        assertTrue(Files.exists(directory.resolve("store/MANIFEST")));
    }

    @Test
    void directoryOfRocksDbIsRejected() throws IOException {
        Files.writeString(directory.resolve("CURRENT"), "MANIFEST-000005\n");
        Files.createFile(directory.resolve("MANIFEST-000005"));
        assertThrows(ForeignStoreException.class, () -> DataDirectory.prepare(directory, false));
        assertFalse(Files.exists(directory.resolve("store")));
    }

    @Test
    void backupTargetInsideTheDataDirectoryIsRejected() throws IOException {
        Path data = Files.createDirectories(directory.resolve("data"));
        Files.createDirectories(data.resolve("checkpoint"));
        Path link = Files.createSymbolicLink(directory.resolve("link"), data);
        for (String none : List.of("data", "data/.", "data/checkpoint", "link/checkpoint/a/b")) {
            String target = directory.resolve(none).toString();
            assertThrows(CommandException.class, () -> DataDirectory.checkBackups(link, target), target);
        }
        assertTrue(warnsOf(data, data.resolve("backups").toString()));
        assertTrue(warnsOf(data, link.resolve("a/b").toString()));
        assertFalse(warnsOf(data, directory.resolve("data2").toString()));
        assertFalse(warnsOf(data, "s3://bucket/data"));
    }

    private static boolean warnsOf(Path data, String target) throws IOException {
        return DataDirectory.checkBackups(data, target).isPresent();
    }

    /** An empty store would prevent both joining a cluster and restoring into the directory. */
    @Test
    void failedStartupLeavesNoEmptyStoreBehind() throws IOException {
        assertTrue(DataDirectory.prepare(directory, false));
        DataDirectory.removeIfEmpty(directory);
        assertFalse(DataDirectory.prepare(directory, true));
        try (Stream<Path> left = Files.list(directory)) {
            assertEquals(List.of(), left.toList());
        }
    }
}
