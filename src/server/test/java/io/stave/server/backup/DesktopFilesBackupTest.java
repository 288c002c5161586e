package io.stave.server.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.backup.repository.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests backups in directories that macOS has added its files to. */
class DesktopFilesBackupTest {

    @TempDir
    private Path directory;

    @Test
    void directoryWithOnlyThoseFilesIsEmpty() throws IOException {
        Files.createFile(directory.resolve(".DS_Store"));
        Files.createDirectory(directory.resolve(".Trashes"));
        try (Repository repository = Repositories.open(directory.toString(), true)) {
            Files.createFile(
                    Files.createDirectories(directory.resolve("backups")).resolve(".DS_Store"));
            assertEquals(Map.of(), repository.backups());
        }
    }

    @Test
    void theyAreNotBackedUp() throws IOException {
        Files.createFile(directory.resolve(".DS_Store"));
        assertEquals(
                Set.of(), new CheckpointFiles().addStore("store/", directory).files());
    }
}
