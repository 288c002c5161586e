package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DurableFilesTest {

    private final WatchedFileSystem files = new WatchedFileSystem();

    @TempDir
    private Path root;

    private Path directory(String name) throws IOException {
        return files.watched(Files.createDirectory(root.resolve(name)));
    }

    private void assertEvents(List<String> posix, List<String> windows) {
        assertEquals(WindowsFiles.IS_WINDOWS ? windows : posix, files.events());
    }

    @Test
    void durableWriteSyncsTheFileBeforeItsDirectory() throws IOException {
        Path file = directory("node").resolve("state");
        Files.writeString(file, "old");
        DurableFiles.write(file, "new");
        assertEquals("new", Files.readString(file));
        assertEvents(List.of("fsync state.new", "fsync node"), List.of("fsync state.new", "fsync state.new"));
    }

    @Test
    void failedSyncKeepsTheOldContent() throws IOException {
        Path file = Files.writeString(root.resolve("state"), "old");
        files.failForce(root.resolve("state.new"));
        assertThrows(ForceFailedException.class, () -> DurableFiles.write(files.watched(file), "new"));
        assertEquals("old", Files.readString(file));
    }

    @Test
    void renameOfADirectorySyncsItAndBothParents() throws IOException {
        Files.createDirectory(root.resolve("from"));
        DurableFiles.rename(directory("from/a"), directory("to").resolve("b"));
        assertTrue(Files.isDirectory(root.resolve("to/b")));
        assertEvents(List.of("fsync a", "fsync to", "fsync from"), List.of());
    }

    @Test
    void deleteSyncsTheParentDirectory() throws IOException {
        Path file = Files.createFile(directory("node").resolve("marker"));
        DurableFiles.delete(file);
        assertFalse(Files.exists(file));
        assertEvents(List.of("fsync node"), List.of());
    }

    @Test
    void createDirectoriesSyncsTheParentOfEachNewDirectory() throws IOException {
        Path top = directory("top");
        DurableFiles.createDirectories(top.resolve("a/b"));
        assertEvents(List.of("create a", "create b", "fsync a", "fsync top"), List.of("create a", "create b"));
        DurableFiles.createDirectories(top.resolve("a/b"));
        assertFalse(files.events().contains("fsync a"));
    }

    @Test
    void createDirectoriesToleratesAnUnreadableParent() throws IOException {
        files.denyAccess(root);
        assertTrue(Files.isDirectory(DurableFiles.createDirectories(files.watched(root.resolve("a")))));
    }
}
