package io.stave.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a writer never modifies another store that has taken over its path, nor its own store after losing the
 * lock.
 */
@ExtendWith(QuietLog.class)
class MovedStoreTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    @TempDir
    Path root;

    @Test
    void writerFollowsMovedDirectoryAndIgnoresOldPath() throws IOException {
        assumeTrue(Files.isDirectory(Path.of("/proc/self/fd")), "requires /proc/self/fd");
        Path path = root.resolve("data");
        Path moved = root.resolve("data.old");
        try (Stave old = Stave.open(path)) {
            old.put(KEY, "old".getBytes(UTF_8));
            Files.move(path, moved);
            try (Stave fresh = Stave.open(path)) {
                fresh.put(KEY, "new".getBytes(UTF_8));
            }
            old.put(KEY, "moved".getBytes(UTF_8));
            old.merge();
        }
        assertArrayEquals("new".getBytes(UTF_8), valueIn(path));
        assertArrayEquals("moved".getBytes(UTF_8), valueIn(moved));
    }

    private static byte[] valueIn(Path path) {
        try (Stave store = Stave.open(path)) {
            return store.get(KEY);
        }
    }

    @Test
    void writerStopsWithoutWritingAfterLosingItsLock() throws IOException {
        Stave store = Stave.open(root);
        store.put(KEY, KEY);
        Files.delete(root.resolve("LOCK"));
        Files.move(root.resolve("OWNER"), root.resolve("OWNER.moved"));
        Files.createFile(root.resolve("LOCK")); // as another process would
        Map<String, Object> before = files();
        StoreFailedException stopped = assertThrows(StoreFailedException.class, store::close);
        assertTrue(stopped.getCause() instanceof LockLostException, stopped::toString);
        assertEquals(before, files());
        // This process keeps running but no longer owns the store, so it must not lock others out.
        Files.move(root.resolve("OWNER.moved"), root.resolve("OWNER"));
        assertFalse(Files.readString(root.resolve("OWNER")).contains("pid="));
        assertArrayEquals(KEY, valueIn(root));
    }

    /** The fsync of a {@code sync} may end long after the append. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void writerAcknowledgesNothingOnceAnotherHasWaitedForItsDeletedLock(boolean syncs) throws IOException {
        Stave store = Stave.open(root, Options.defaults().durability(Durability.OS));
        store.put(KEY, KEY);
        // This JVM knows that it holds LOCK, so the second writer locks a new file elsewhere.
        try (RealDirectory second = RealDirectory.open(Files.createDirectory(root.resolve("second")))) {
            Files.delete(root.resolve("OWNER"));
            Files.move(Files.createFile(root.resolve("new")), root.resolve("LOCK"), StandardCopyOption.ATOMIC_MOVE);
            Closeable lock = second.tryLock("LOCK");
            second.awaitEarlierLock();
            StoreFailedException stopped =
                    assertThrows(StoreFailedException.class, syncs ? store::sync : () -> store.put(KEY, KEY));
            assertTrue(stopped.getCause() instanceof LockLostException, stopped::toString);
            lock.close();
        }
        store.close();
    }

    /** A move to another file system does this. Later writes would be lost, so none may be acknowledged. */
    @Test
    void writerStopsIfItsDirectoryIsDeleted() throws IOException {
        Path path = root.resolve("data");
        Stave store = Stave.open(path);
        store.put(KEY, KEY);
        while (Files.exists(path)) {
            deleteExistingFiles(path);
        }
        Background.await(
                () -> !store.health().problems().isEmpty() && !store.health().writable());
        assertTrue(store.health().describe().contains("Do not close it yet"), store.health()::describe);
        assertArrayEquals(KEY, store.get(KEY));
        StoreFailedException stopped = assertThrows(StoreFailedException.class, store::close);
        assertTrue(stopped.getMessage().contains("Do not close it yet"), stopped::toString);
    }

    /** The store may be replacing its STATS file concurrently. */
    private static void deleteExistingFiles(Path path) throws IOException {
        try (Stream<Path> all = Files.list(path)) {
            for (Path file : all.toList()) {
                Files.deleteIfExists(file);
            }
            Files.delete(path);
        } catch (DirectoryNotEmptyException e) {
            assertTrue(Files.exists(path), e::toString);
        }
    }

    private Map<String, Object> files() throws IOException {
        Map<String, Object> files = new TreeMap<>();
        try (Stream<Path> all = Files.list(root)) {
            for (Path file : all.toList()) {
                files.put(String.valueOf(file.getFileName()), Files.getAttribute(file, "unix:ino"));
            }
        }
        files.keySet().removeIf(name -> name.startsWith("STATS"));
        return files;
    }
}
