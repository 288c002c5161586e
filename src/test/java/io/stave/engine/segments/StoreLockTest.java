package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreLockedException;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.io.Fault;
import io.stave.engine.io.ProcessStart;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that only one process holds a store, and that other openers learn which one. */
class StoreLockTest {

    private final SimulatedDirectory directory = new SimulatedDirectory();

    @Test
    void lockErrorGivesHolderStartTimeAndAdvice(@TempDir Path path) {
        Instant before = Instant.now();
        try (Stave store = Stave.open(path)) {
            StoreLockedException e = assertThrows(StoreLockedException.class, () -> Stave.open(path));
            assertEquals(ProcessHandle.current().pid(), e.pid().orElseThrow());
            assertFalse(e.host().orElseThrow().isBlank());
            Instant since = e.since().orElseThrow();
            assertFalse(since.isBefore(before) || since.isAfter(Instant.now()));
            String message = String.valueOf(e.getMessage());
            assertTrue(message.contains(path.toString()), message);
            assertTrue(message.contains(String.valueOf(ProcessHandle.current().pid())), message);
            // The owner is unaffected.
            store.put(new byte[] {1}, new byte[] {2});
        }
        Stave.open(path, Options.defaults()).close();
    }

    @Test
    void lockIsReleasedAfterCloseAndFailedOpen() throws IOException {
        StoreLock.acquire(directory).close();
        assertFalse(directory.exists("OWNER"));
        directory.failAt(1, Fault.EIO.on(Fault.Call.CREATE));
        assertThrows(IOException.class, () -> StoreLock.acquire(directory));
        assertEquals(List.of(), directory.leaks());
        StoreLock.acquire(directory).close();
        assertEquals(List.of(), directory.leaks());
    }

    /** If the lock is free, or its holder has not installed its own MANIFEST yet, nothing can be appending. */
    @Test
    void logHasNoWriterUntilNewLockHolderWritesItsManifest() throws IOException {
        Manifest left = Manifest.first(new StoreId(1, 2), new StoreSecret(3, 4));
        ManifestFile.install(directory, left);
        assertTrue(StoreLock.isAbandoned(directory, left, true));
        Manifest next = left.withSequenceCeiling(1000);
        try (StoreLock lock = StoreLock.acquire(directory)) {
            assertTrue(
                    StoreLock.isAbandoned(directory, left, true),
                    () -> lock + " belongs to a writer that is still recovering");
            ManifestFile.install(directory, next);
            assertFalse(StoreLock.isAbandoned(directory, next, true));
        }
        assertTrue(StoreLock.isAbandoned(directory, next, true));
        assertThrows(NoSuchFileException.class, () -> StoreLock.isAbandoned(directory, left, true));
    }

    @Test
    void failedLockAttemptDoesNotChangeTheOwnerFile() throws IOException {
        try (StoreLock lock = StoreLock.acquire(directory)) {
            byte[] owner = directory.content("OWNER");
            assertThrows(StoreLockedException.class, () -> StoreLock.acquire(directory));
            assertEquals(
                    new String(owner, StandardCharsets.UTF_8),
                    new String(directory.content("OWNER"), StandardCharsets.UTF_8));
            assertEquals(2, directory.leaks().size(), () -> lock + " was released, or its OWNER file closed");
        }
    }

    @Test
    void malformedOwnerFileMeansUnknownHolder() throws IOException {
        try (StoreLock lock = StoreLock.acquire(directory)) {
            for (String text :
                    List.of("", "nonsense", "pid=many\nhost\nsince=tomorrow", "=\n=\n", "pid=12\0\nsince=")) {
                directory.damage("OWNER", text.getBytes(StandardCharsets.UTF_8));
                StoreLockedException e = assertThrows(StoreLockedException.class, () -> StoreLock.acquire(directory));
                assertTrue(e.pid().isEmpty() && e.since().isEmpty(), () -> text + ": " + e + lock);
            }
            directory.delete("OWNER");
            assertTrue(assertThrows(StoreLockedException.class, () -> StoreLock.acquire(directory))
                    .host()
                    .isEmpty());
        }
    }

    @Test
    void ownerFileOfDeadProcessDoesNotBlockOpen() throws IOException {
        directory.damage(
                "OWNER", "pid=1\nhost=elsewhere\nsince=2001-01-01T00:00:00Z\n".getBytes(StandardCharsets.UTF_8));
        try (StoreLock lock = StoreLock.acquire(directory)) {
            StoreLockedException e = assertThrows(StoreLockedException.class, () -> StoreLock.acquire(directory));
            assertEquals(ProcessHandle.current().pid(), e.pid().orElseThrow(), () -> "held by " + lock);
        }
    }

    /** This happens if LOCK was deleted, or closed by other code in that process. */
    @Test
    void liveOwnerProcessBlocksOpenEvenIfLockIsFree(@TempDir Path path) throws Exception {
        Process writer = new ProcessBuilder("cat").start();
        try (StoreDirectory real = RealDirectory.open(path)) {
            String owner = "pid=" + writer.pid() + "\nhost=h\nsince=2001-01-01T00:00:00Z\nstarted="
                    + ProcessStart.of(writer.pid()) + "\ndirectory=" + real.identity() + "\n";
            Files.writeString(path.resolve("OWNER"), owner);
            StoreLockedException e = assertThrows(StoreLockedException.class, () -> StoreLock.acquire(real));
            assertEquals(writer.pid(), e.pid().orElseThrow());
            Manifest manifest = Manifest.first(new StoreId(1, 2), new StoreSecret(3, 4));
            ManifestFile.install(real, manifest);
            try (StoreDirectory reading = ReadOnlyDirectory.open(path)) {
                assertFalse(StoreLock.isAbandoned(reading, manifest, true), "the owner may still be appending");
            }
            Path copy = Files.createDirectory(path.resolve("copy"));
            Files.writeString(copy.resolve("OWNER"), owner);
            Stave.open(copy).close(); // the copy has no owner
            writer.getOutputStream().close();
            assertEquals(0, writer.waitFor());
            assertTrue(StoreLock.isAbandoned(real, manifest, true));
            StoreLock.acquire(real).close();
        } finally {
            writer.destroyForcibly();
        }
    }

    /** That can take a while on a busy machine, and meanwhile a reader must not show less than recovery finds. */
    @Test
    void readerWaitsUntilNewWriterHasWrittenOwnerFile() throws IOException {
        Manifest manifest = Manifest.first(new StoreId(1, 2), new StoreSecret(3, 4));
        ManifestFile.install(directory, manifest);
        try (StoreLock successor = StoreLock.acquire(directory)) {
            byte[] owner = directory.content("OWNER");
            directory.damage("OWNER", "pid=1\nstarted=long ago\ngeneration=0\n".getBytes(StandardCharsets.UTF_8));
            AtomicInteger looks = new AtomicInteger();
            StoreDirectory reading = (StoreDirectory) Proxy.newProxyInstance(
                    StoreDirectory.class.getClassLoader(),
                    new Class<?>[] {StoreDirectory.class},
                    (self, call, with) -> {
                        if (call.getName().equals("open") && looks.incrementAndGet() == 50) {
                            directory.damage("OWNER", owner);
                        }
                        return call.invoke(directory, with);
                    });
            assertTrue(StoreLock.isAbandoned(reading, manifest, true), successor::toString);
        }
    }

    /** With the flag set, every pause would return at once, and the reader would give up before OWNER is written. */
    @Test
    void interruptedReaderStillPausesForTheOwnerFile() throws IOException {
        Manifest manifest = Manifest.first(new StoreId(1, 2), new StoreSecret(3, 4));
        ManifestFile.install(directory, manifest);
        try (StoreLock successor = StoreLock.acquire(directory)) {
            directory.damage("OWNER", new byte[0]);
            Thread.currentThread().interrupt();
            long start = System.nanoTime();
            boolean abandoned = StoreLock.isAbandoned(directory, manifest, true);
            assertTrue(Thread.interrupted());
            assertFalse(abandoned, successor::toString);
            // Only a lower bound, which a slow machine cannot violate.
            assertTrue(System.nanoTime() - start >= 200_000_000L, "gave up early");
        }
    }

    /** A container may have no process that reaps killed children. */
    @Test
    void zombieProcessHasNoStartTime() throws Exception {
        assumeTrue(Files.isDirectory(Path.of("/proc/self/fd")), "requires /proc");
        Process parent = new ProcessBuilder("sh", "-c", "exec 3<&0; read line <&3 & echo $!; exec sleep 60").start();
        try {
            long child = Long.parseLong(parent.inputReader().readLine());
            // Wait for the exec, since the shell would reap the child.
            await(() ->
                    Files.readString(Path.of("/proc/" + parent.pid() + "/comm")).equals("sleep\n"));
            assertNotNull(ProcessStart.of(child));
            parent.getOutputStream().close();
            await(() -> Files.readString(Path.of("/proc/" + child + "/stat")).contains(") Z "));
            assertNull(ProcessStart.of(child));
        } finally {
            parent.destroyForcibly();
        }
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.onSpinWait();
        }
    }

    @Test
    void lockCanBeAcquiredOnAFullDisk() throws IOException {
        directory.damage("LOCK", new byte[0]);
        directory.failFrom(1, Fault.ENOSPC.on(Fault.Call.CREATE, Fault.Call.WRITE));
        try (StoreLock lock = StoreLock.acquire(directory)) {
            assertThrows(StoreLockedException.class, () -> StoreLock.acquire(directory), lock::toString);
        }
        assertEquals(List.of(), directory.leaks());
    }
}
