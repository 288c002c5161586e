package io.stave.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Another program deletes or replaces real files of an open store. {@code DeletionDrill} has the other cases. */
@ExtendWith(QuietLog.class)
class DeletedFilesTest {

    private static final Options OPTIONS = Options.defaults().durability(Durability.OS);
    private static final int VALUE_LENGTH = 10_000;

    @TempDir
    Path root;

    @TempDir
    Path elsewhere;

    private int written;

    private void put(Stave store) {
        store.put(key(written), Keys.value(written, VALUE_LENGTH));
        written++;
    }

    private static byte[] key(int number) {
        return Keys.value(number, Long.BYTES);
    }

    private Path firstSegment(Stave store) {
        return root.resolve(store.stats().segments().get(0).fileName());
    }

    private void assertNothingIsLost() {
        try (Stave store = Stave.open(root)) {
            for (int i = 0; i < written; i++) {
                assertArrayEquals(Keys.value(i, VALUE_LENGTH), store.get(key(i)), "key " + i);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void deletedActiveSegmentIsRestoredByTheRunningStoreOrItsClose(boolean closesAtOnce) throws IOException {
        try (Stave store = Stave.open(root, OPTIONS)) {
            put(store);
            Path segment = firstSegment(store);
            Files.delete(segment);
            put(store);
            if (!closesAtOnce) {
                Background.await(() -> Files.exists(segment));
                put(store);
            }
        }
        assertNothingIsLost();
    }

    @Test
    void closeRestoresStoreWhoseFilesWereAllDeleted() throws IOException {
        for (int i = 0; i < 3; i++) {
            try (Stave store = Stave.open(root, OPTIONS)) {
                put(store);
            }
        }
        try (Stave store = Stave.open(root, OPTIONS)) {
            put(store);
            try (Stream<Path> files = Files.list(root)) {
                for (Path file : files.toList()) {
                    Files.deleteIfExists(file);
                }
            }
        }
        assertNothingIsLost();
    }

    /** A move to another file system and back does this. With many writes, the segment outgrows its mapping. */
    @ParameterizedTest
    @ValueSource(ints = {1, 1_000})
    void writesSurviveIfActiveSegmentIsReplacedWithItsCopy(int laterWrites) throws IOException {
        Path segment;
        byte[] copy;
        try (Stave store = Stave.open(root, OPTIONS)) {
            put(store);
            segment = firstSegment(store);
            copy = Files.readAllBytes(segment);
            put(store);
            replace(segment, copy);
            for (int i = 0; i < laterWrites; i++) {
                put(store);
            }
        }
        assertArrayEquals(copy, Files.readAllBytes(root.resolve("quarantine").resolve(segment.getFileName())));
        assertNothingIsLost();
    }

    @Test
    void identicalCopyOfSealedSegmentIsKept() throws IOException {
        try (Stave store = Stave.open(root, OPTIONS)) {
            put(store);
        }
        Path segment;
        Object inode;
        try (Stave store = Stave.open(root, OPTIONS)) {
            segment = firstSegment(store);
            replace(segment, Files.readAllBytes(segment));
            inode = Files.getAttribute(segment, "unix:ino");
        }
        assertEquals(inode, Files.getAttribute(segment, "unix:ino"));
        assertFalse(Files.exists(root.resolve("quarantine")));
        assertNothingIsLost();
    }

    /** The copies are older than the last write, and {@code LOCK} is among them. */
    @Test
    void writerKeepsItsLockAndItsWritesIfAllFilesAreReplacedWithCopies() throws IOException {
        try (Stave store = Stave.open(root, OPTIONS)) {
            put(store);
            Map<Path, byte[]> copies = new TreeMap<>();
            for (Path file : List.of(firstSegment(store), root.resolve("MANIFEST"), root.resolve("OWNER"))) {
                copies.put(file, Files.readAllBytes(file));
            }
            copies.put(root.resolve("LOCK"), new byte[0]);
            put(store);
            for (Map.Entry<Path, byte[]> copy : copies.entrySet()) {
                replace(copy.getKey(), copy.getValue());
            }
            Background.await(() -> Files.exists(root.resolve("quarantine")));
            put(store);
            try (FileChannel lock = FileChannel.open(root.resolve("LOCK"), StandardOpenOption.WRITE)) {
                assertThrows(OverlappingFileLockException.class, lock::tryLock);
            }
        }
        assertNothingIsLost();
    }

    @Test
    void writerStopsIfReplacedLockIsHeld() throws IOException {
        Stave store = Stave.open(root, OPTIONS);
        Path held = Files.createFile(elsewhere.resolve("held"));
        try (FileChannel lock = FileChannel.open(held, StandardOpenOption.WRITE)) {
            lock.lock();
            Files.move(held, root.resolve("LOCK"), ATOMIC_MOVE);
            assertThrows(StoreFailedException.class, store::close);
        }
    }

    @Test
    void stoppedStoreNamesSegmentsOfWhichItHasTheOnlyCopy() throws IOException {
        Stave store = Stave.open(root, OPTIONS);
        put(store);
        Path segment = firstSegment(store);
        replace(root.resolve("OWNER"), "pid=1\n".getBytes(UTF_8));
        replace(root.resolve("LOCK"), new byte[0]);
        Background.await(() -> !store.health().writable());
        assertFalse(store.health().describe().contains("Do not close"), store.health()::describe);
        Files.delete(segment);
        String health = store.health().describe();
        assertTrue(health.matches("(?s).*Do not close it yet.*" + segment.getFileName() + ".*"), health);
        assertArrayEquals(Keys.value(0, VALUE_LENGTH), store.get(key(0)));
        assertThrows(StoreFailedException.class, store::close);
    }

    private void replace(Path file, byte[] content) throws IOException {
        Files.move(Files.write(elsewhere.resolve("copy"), content), file, ATOMIC_MOVE);
    }
}
