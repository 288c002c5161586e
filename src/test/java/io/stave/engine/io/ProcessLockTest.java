package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.ClassPaths;
import io.stave.engine.support.Background;
import java.io.Closeable;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the lock excludes other processes, and that no lock attempt within this process releases it by accident.
 */
class ProcessLockTest {
    private static final Path DESCRIPTORS = Path.of("/proc/self/fd");

    @TempDir
    Path path;

    private String tryInAnotherProcess() throws Exception {
        ChildJvm.Outcome outcome = ChildJvm.run(ChildJvm.thisJava(), List.of(), "lock", path.toString());
        assertEquals("", outcome.err());
        assertEquals(0, outcome.exit());
        return outcome.out().strip();
    }

    /** Opening a named pipe blocks like a hung disk. Every roll and MANIFEST update renews the lock. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void hungLockFileDoesNotBlockTheLocksOfOtherDirectories(@TempDir Path other) throws Exception {
        Path pipe = other.resolve("LOCK");
        assertEquals(0, new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor());
        try (StoreDirectory hung = RealDirectory.open(other);
                StoreDirectory healthy = RealDirectory.open(path);
                Closeable lock = healthy.tryLock("LOCK")) {
            assertNotNull(lock);
            healthy.keepLock();
            Background<Boolean> probe = Background.run(() -> hung.isLocked("LOCK"));
            try {
                Background.await(
                        () -> Arrays.toString(probe.thread().getStackTrace()).contains("AsynchronousFileChannel.open"));
                Background<Boolean> renewal = Background.start(healthy::keepLock);
                Background.await(() -> renewal.done() || renewal.thread().getState() == Thread.State.BLOCKED);
                assertTrue(renewal.done() && renewal.join());
            } finally {
                Files.newOutputStream(pipe).close();
                probe.join();
            }
        }
    }

    @Test
    void lockOfAnotherProcessBlocksUntilItExits() throws Exception {
        Process holder = new ProcessBuilder(ChildJvm.command(ChildJvm.thisJava(), List.of(), "hold", path.toString()))
                .redirectErrorStream(true)
                .start();
        try (StoreDirectory directory = RealDirectory.open(path)) {
            assertEquals("READY", holder.inputReader().readLine());
            assertNull(directory.tryLock("LOCK"));
            holder.getOutputStream().close();
            assertEquals(0, holder.waitFor());
            try (Closeable lock = directory.tryLock("LOCK")) {
                assertNotNull(lock);
            }
        } finally {
            holder.destroyForcibly();
        }
    }

    @Test
    void lockOfAKilledProcessIsReleased() throws Exception {
        Process holder = new ProcessBuilder(ChildJvm.command(ChildJvm.thisJava(), List.of(), "hold", path.toString()))
                .redirectErrorStream(true)
                .start();
        try (StoreDirectory directory = RealDirectory.open(path)) {
            assertEquals("READY", holder.inputReader().readLine());
            holder.destroyForcibly();
            assertEquals(128 + 9, holder.waitFor());
            try (Closeable lock = directory.tryLock("LOCK")) {
                assertNotNull(lock);
            }
        } finally {
            holder.destroyForcibly();
        }
    }

    @Test
    void failedLockAttemptsInSameProcessDoNotReleaseTheLock() throws Exception {
        Path link = Files.createTempDirectory("link").resolve("store");
        Files.createSymbolicLink(link, path);
        try (StoreDirectory directory = RealDirectory.open(path);
                StoreDirectory again = RealDirectory.open(path);
                StoreDirectory byAnotherPath = RealDirectory.open(link);
                Closeable lock = directory.tryLock("LOCK")) {
            assertNotNull(lock);
            assertNull(directory.tryLock("LOCK"));
            assertNull(again.tryLock("LOCK"));
            assertNull(byAnotherPath.tryLock("LOCK"));
            assertEquals("REFUSED", tryInAnotherProcess());
        } finally {
            Files.delete(link);
            Files.delete(link.getParent());
        }
        assertEquals("LOCKED", tryInAnotherProcess());
    }

    /** Closing any descriptor of the file drops the lock, so there must be only one. */
    @Test
    void repeatedLockAttemptsOpenTheLockFileOnce() throws IOException {
        assumeTrue(Files.isDirectory(DESCRIPTORS), "requires " + DESCRIPTORS);
        try (StoreDirectory directory = RealDirectory.open(path)) {
            Closeable stale = directory.tryLock("LOCK");
            assertNotNull(stale);
            stale.close();
            try (Closeable lock = directory.tryLock("LOCK")) {
                assertNotNull(lock);
                stale.close(); // second close: it no longer owns the lock
                assertNull(directory.tryLock("LOCK"));
                assertEquals(1, descriptors());
            }
            assertEquals(0, descriptors());
        }
    }

    /** An in-process backup that copies the directory does this. */
    @Test
    void lockDroppedByOtherCodeIsReacquired() throws Exception {
        try (StoreDirectory directory = RealDirectory.open(path);
                Closeable lock = directory.tryLock("LOCK")) {
            assertNotNull(lock);
            assertEquals(0, Files.readAllBytes(path.resolve("LOCK")).length);
            assertEquals("LOCKED", tryInAnotherProcess());
            directory.create("a").close();
            assertEquals("REFUSED", tryInAnotherProcess());
        }
    }

    /** A contender briefly holds part of the lock, and must not be mistaken for its new owner. */
    @Test
    void interruptedThreadKeepsTheLockUnderContention() throws Exception {
        AtomicBoolean tried = new AtomicBoolean();
        try (StoreDirectory directory = RealDirectory.open(path);
                Closeable lock = directory.tryLock("LOCK")) {
            assertNotNull(lock);
            Background<Boolean> keeper = Background.run(() -> {
                Thread.currentThread().interrupt();
                while (!tried.get()) {
                    directory.keepLock();
                }
                return Thread.currentThread().isInterrupted();
            });
            try (FileChannel other = FileChannel.open(path.resolve("LOCK"), StandardOpenOption.WRITE);
                    FileLock first = firstByte(other)) {
                assertNotNull(first);
                keeper.awaitWaiting();
            } finally {
                tried.set(true);
            }
            assertTrue(keeper.join());
        }
    }

    /** Locks the first byte in the window in which the keeper reacquires the lock. */
    private static FileLock firstByte(FileChannel channel) throws IOException {
        while (true) {
            try {
                return channel.lock(0, 1, false);
            } catch (OverlappingFileLockException e) {
                Thread.onSpinWait();
            }
        }
    }

    @Test
    void deletedLockFileIsRecreated() throws Exception {
        try (StoreDirectory directory = RealDirectory.open(path);
                Closeable lock = directory.tryLock("LOCK")) {
            assertNotNull(lock);
            Files.delete(path.resolve("LOCK"));
            directory.keepLock();
            assertEquals("REFUSED", tryInAnotherProcess());
            assertEquals(1, descriptors());
        }
        assertEquals("LOCKED", tryInAnotherProcess());
    }

    @Test
    void writesAreRejectedAfterTheLockIsLost() throws Exception {
        try (StoreDirectory directory = RealDirectory.open(path);
                Closeable lock = directory.tryLock("LOCK")) {
            assertNotNull(lock);
            directory.create("a").close();
            Files.delete(path.resolve("LOCK"));
            assertEquals("LOCKED", tryInAnotherProcess());
            for (int i = 0; i < 2; i++) {
                assertThrows(LockLostException.class, directory::keepLock);
                assertThrows(LockLostException.class, () -> directory.create("b"));
                assertThrows(LockLostException.class, () -> directory.delete("a"));
                Files.deleteIfExists(path.resolve("LOCK")); // it stays lost
            }
            assertEquals(List.of("a"), directory.list());
        }
    }

    private long descriptors() throws IOException {
        Path lock = path.toRealPath().resolve("LOCK");
        long count = 0;
        try (DirectoryStream<Path> all = Files.newDirectoryStream(DESCRIPTORS)) {
            for (Path one : all) {
                try {
                    count += Files.readSymbolicLink(one).equals(lock) ? 1 : 0;
                } catch (NoSuchFileException e) {
                    continue; // closed meanwhile
                }
            }
        }
        return count;
    }

    /** Loads another copy of the library, as a second web application in the same JVM would. */
    @Test
    void lockAttemptsFromAnotherClassLoaderDoNotReleaseTheLock() throws Exception {
        URL[] classes = {Path.of(ClassPaths.of(RealDirectory.class)).toUri().toURL()};
        try (URLClassLoader loader = new URLClassLoader(classes, ClassLoader.getPlatformClassLoader());
                StoreDirectory directory = RealDirectory.open(path)) {
            Class<?> copy = loader.loadClass(RealDirectory.class.getName());
            Closeable other = (Closeable) copy.getMethod("open", Path.class).invoke(null, path);
            Method tryLock = copy.getMethod("tryLock", String.class);
            try (Closeable lock = directory.tryLock("LOCK")) {
                assertNotNull(lock);
                for (int i = 0; i < 3; i++) {
                    assertNull(tryLock.invoke(other, "LOCK"));
                }
                other.close();
                assertEquals("REFUSED", tryInAnotherProcess());
            }
            Closeable second = (Closeable) copy.getMethod("open", Path.class).invoke(null, path);
            try (Closeable lock = (Closeable) tryLock.invoke(second, "LOCK")) {
                assertNotNull(lock);
                assertNull(directory.tryLock("LOCK"));
                assertEquals("REFUSED", tryInAnotherProcess());
            }
            second.close();
            try (Closeable lock = directory.tryLock("LOCK")) {
                assertNotNull(lock);
            }
        }
        assertEquals("LOCKED", tryInAnotherProcess());
    }

    @Test
    void errorNamesTheUnopenableLockFile() throws IOException {
        Files.createDirectory(path.resolve("LOCK"));
        try (StoreDirectory directory = RealDirectory.open(path)) {
            IOException failure = assertThrows(IOException.class, () -> directory.tryLock("LOCK"));
            StoreDirectoryContract.assertNames("LOCK", failure);
        }
    }
}
