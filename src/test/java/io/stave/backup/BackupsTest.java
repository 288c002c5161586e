package io.stave.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.Batch;
import io.stave.CorruptionException;
import io.stave.Stave;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The public API, on real files. */
class BackupsTest {

    @TempDir
    private Path root;

    private Path store;
    private Path target;
    private Backups backups;

    @BeforeEach
    void open() {
        store = root.resolve("store");
        target = root.resolve("backups");
        backups = Backups.open(target);
    }

    private Map<Integer, String> restored(BackupInfo backup) throws IOException {
        Path directory = Files.createTempDirectory(root, "restored");
        assertEquals(backup, backups.restore(backup.name(), directory));
        return Shop.content(directory);
    }

    private List<Path> files(String directory) throws IOException {
        try (Stream<Path> files = Files.list(target.resolve(directory))) {
            return files.sorted().toList();
        }
    }

    /** Lets days pass for the repository. */
    private void age(int days) throws IOException {
        try (Stream<Path> files = Files.walk(target)) {
            for (Path file : files.toList()) {
                Instant time = Files.getLastModifiedTime(file).toInstant().minus(Duration.ofDays(days));
                Files.setLastModifiedTime(file, FileTime.from(time));
            }
        }
    }

    @Test
    void earlierBackupSurvivesOverwritesAndMerges() throws IOException {
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            Shop.write(open, "monday", 0, Shop.KEYS);
            Map<Integer, String> good = Shop.content(open);
            BackupInfo monday = backups.create(open);
            Shop.write(open, "tuesday", 0, Shop.KEYS);
            open.delete(Shop.key(1));
            open.merge();
            BackupInfo tuesday = backups.create(open);
            assertEquals(List.of(monday, tuesday), backups.list());
            assertEquals(Map.of(), backups.verify());
            assertEquals(good, restored(monday));
            assertEquals(Shop.content(open), restored(tuesday));
        }
    }

    @Test
    void unchangedFilesAreNotReadAgainAfterTheStoreHasMoved() throws IOException {
        Map<Integer, String> content = Shop.write(store, "monday", 0, Shop.KEYS);
        backups.create(store);
        Path moved = Files.move(store, root.resolve("moved"));
        Shop.damage(moved, 5, "monday"); // a read would notice it
        int before = files("files").size();
        assertEquals(content, restored(backups.create(moved)));
        assertEquals(before + 1, files("files").size(), "only the MANIFEST is new");
    }

    @Test
    void restoredStoreContinuesInTheSameDirectory() throws IOException {
        Shop.write(store, "monday", 0, Shop.KEYS);
        BackupInfo monday = backups.create(store);
        Shop.write(store, "tuesday", 0, Shop.KEYS);
        backups.create(store);
        Path second = root.resolve("second");
        backups.restore(monday.name(), second);
        Map<Integer, String> content = Shop.write(second, "wednesday", 0, 5);
        BackupInfo wednesday = backups.create(second);
        assertEquals(wednesday, backups.restore(root.resolve("third")));
        assertEquals(content, Shop.content(root.resolve("third")));

        backups.create(store);
        BackupException both = assertThrows(BackupException.class, () -> backups.restore(root.resolve("fourth")));
        assertEquals(Reason.ABSENT, both.reason());
    }

    @Test
    void expiredBackupsGoButNotThoseOfTheOriginalAfterARehearsal() throws IOException {
        backups = backups.keep(Duration.ofDays(1));
        Shop.write(store, "monday", 0, Shop.KEYS);
        backups.create(store);
        Map<Integer, String> content = Shop.write(store, "tuesday", 0, Shop.KEYS);
        BackupInfo tuesday = backups.create(store);
        Path rehearsal = root.resolve("rehearsal");
        backups.restore(rehearsal);
        BackupInfo first = backups.create(rehearsal);
        age(10);
        BackupInfo second = backups.create(rehearsal);
        assertEquals(List.of(tuesday, first, second), backups.list());
        assertEquals(content, restored(tuesday));
    }

    @Test
    void deletedBackupLeavesTheOthersWhole() throws IOException {
        Shop.write(store, "monday", 0, Shop.KEYS);
        BackupInfo monday = backups.create(store);
        Map<Integer, String> content = Shop.write(store, "tuesday", 0, 20);
        BackupInfo tuesday = backups.create(store);
        backups.delete(monday.name());
        int before = files("files").size();
        age(3);
        backups.create(store);
        assertTrue(files("files").size() < before, "the replaced blobs are freed");
        assertFalse(backups.list().contains(monday));
        assertEquals(content, restored(tuesday));
    }

    @Test
    void backupsOfAnotherStoreAndOtherDirectoriesAreRefused() {
        Shop.write(store, "monday", 0, 1);
        BackupInfo own = backups.create(store);
        Path other = root.resolve("other");
        Shop.write(other, "monday", 0, 1);
        assertEquals(
                Reason.FOREIGN,
                assertThrows(BackupException.class, () -> backups.create(other)).reason());
        assertEquals(List.of(own), backups.list());
        assertEquals(
                Reason.FOREIGN,
                assertThrows(BackupException.class, () -> Backups.open(other)).reason());
        assertThrows(
                IllegalArgumentException.class,
                () -> Backups.open(store.resolve("inside")).create(store));
        assertThrows(IllegalArgumentException.class, () -> backups.restore(other));
        assertThrows(IllegalArgumentException.class, () -> backups.restore(target.resolve("inside")));
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 10})
    void damagedLiveValueNeverEntersABackup(int key) throws IOException {
        Shop.write(store, "monday", 0, Shop.KEYS);
        Shop.damage(store, key, "monday");
        assertEquals(
                Reason.DAMAGED,
                assertThrows(BackupException.class, () -> backups.create(store)).reason());
        assertEquals(List.of(), backups.list());

        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            Shop.write(open, "tuesday", key, key + 1);
            Map<Integer, String> content = Shop.content(open);
            assertEquals(content, restored(backups.create(store)), "from outside");
            assertEquals(content, restored(backups.create(open)));
        }
    }

    @Test
    void verificationFindsDamageAndTheNextBackupMendsIt() throws IOException {
        Map<Integer, String> content = Shop.write(store, "monday", 0, Shop.KEYS);
        BackupInfo first = backups.create(store);
        Shop.damage(target.resolve("files"), 5, "monday");
        Path half = root.resolve("half");
        assertEquals(
                Reason.DAMAGED,
                assertThrows(BackupException.class, () -> backups.restore(half)).reason());
        assertThrows(CorruptionException.class, () -> Stave.open(half).close());
        assertEquals(Set.of(first.name()), backups.verify().keySet());
        backups.create(store);
        assertEquals(content, restored(first));
    }

    /** Another process, too, sees only the files. The two keys of a batch must always agree. */
    @Test
    void twoBackupsAtOnceEachHoldOneStateOfABusyStore() throws IOException {
        AtomicBoolean done = new AtomicBoolean();
        AtomicLong acknowledged = new AtomicLong();
        try (Stave open = Stave.open(store, Shop.OPTIONS)) {
            acknowledged.set(writePair(open, 0));
            CompletableFuture<?> writer = CompletableFuture.runAsync(
                    () -> {
                        for (int round = 1; !done.get(); round++) {
                            acknowledged.set(writePair(open, round));
                            if (round % 5 == 0) {
                                open.merge();
                            }
                        }
                    },
                    task -> new Thread(task).start());
            try {
                for (int i = 0; i < 3; i++) {
                    long floor = acknowledged.get();
                    var other = CompletableFuture.supplyAsync(
                            () -> backups.create(store), task -> new Thread(task).start());
                    for (BackupInfo backup : List.of(backups.create(store), other.join())) {
                        assertTrue(backup.version() >= floor);
                        Map<Integer, String> content = restored(backup);
                        assertTrue(content.get(0).startsWith(content.get(1)), content::toString);
                    }
                }
            } finally {
                done.set(true);
                writer.join();
            }
        }
    }

    private static long writePair(Stave store, int round) {
        String mark = "<" + round + ">";
        store.apply(new Batch()
                .put(Shop.key(0), (mark + "x".repeat(2000)).getBytes(StandardCharsets.US_ASCII))
                .put(Shop.key(1), mark.getBytes(StandardCharsets.US_ASCII)));
        return store.getEntry(Shop.key(1)).version();
    }

    @Test
    void progressReachesItsTotalAndAnInterruptCancels() {
        Shop.write(store, "monday", 0, Shop.KEYS);
        AtomicLong left = new AtomicLong(-1);
        Thread.currentThread().interrupt();
        try {
            assertThrows(CancellationException.class, () -> backups.create(store));
        } finally {
            assertTrue(Thread.interrupted());
        }
        assertEquals(List.of(), backups.list());
        backups.progress((done, total) -> left.set(total - done)).create(store);
        assertEquals(0, left.get());
    }
}
