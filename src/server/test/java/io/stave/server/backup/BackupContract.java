package io.stave.server.backup;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.Checksums;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Contract tests for backups, run against every kind of target. */
abstract class BackupContract {

    static final ProgressCallback QUIET = (done, total) -> {};

    private static final String SERVER = "0123abcd";

    @TempDir
    Path directory;

    /** The local directory with the target's files. Each local file name contains the name in the target. */
    abstract Path root();

    abstract String address();

    final Repository repository() {
        return Repositories.open(address(), true);
    }

    /** A fake server whose checkpoint consists of the files that the test wrote. */
    final class Node implements Checkpoint.Source {

        private final String name;
        private final String server;
        private final Path data;

        Node(String name, String server) throws IOException {
            this.name = name;
            this.server = server;
            this.data = directory.resolve(name);
            Files.createDirectories(data.resolve("checkpoint"));
            Files.writeString(data.resolve("checkpoint/LOCK"), "");
        }

        Node write(String file, byte[] content) throws IOException {
            Path next = data.resolve("next");
            Files.write(next, content);
            Files.move(next, data.resolve("checkpoint").resolve(file), StandardCopyOption.REPLACE_EXISTING);
            return this;
        }

        Node write(String file, String content) throws IOException {
            return write(file, content.getBytes());
        }

        @Override
        public Checkpoint take() {
            return new Checkpoint(data, data.resolve("checkpoint"), 7, server, name);
        }
    }

    final NewBackup backUp(Node node, Duration keep) {
        try (Repository repository = repository()) {
            return BackupCreator.run(repository, node, keep, QUIET);
        }
    }

    final NewBackup backUp(Node node) {
        return backUp(node, Duration.ZERO);
    }

    final Map<String, String> restored(String id) throws IOException {
        Path data = Files.createTempDirectory(directory, "restored");
        try (Repository repository = repository()) {
            BackupRestorer.run(repository, repository.read(id), data, QUIET);
        }
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> all = Files.walk(data)) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                files.put(data.relativize(file).toString(), Files.readString(file));
            }
        }
        files.remove(ServerLineage.FILE);
        return files;
    }

    /** Backdates the files in the target. */
    final void backdate(Duration time) throws IOException {
        try (Stream<Path> all = Files.walk(root())) {
            for (Path file : all.filter(Files::isRegularFile).toList()) {
                Files.setLastModifiedTime(
                        file,
                        FileTime.from(
                                Files.getLastModifiedTime(file).toInstant().minus(time)));
            }
        }
    }

    final List<Path> files(String content) throws IOException {
        String sum = Checksums.of(content.getBytes());
        try (Stream<Path> all = Files.walk(root())) {
            return all.filter(file -> file.getFileName().toString().contains(sum)
                            && !file.toString().contains("damaged"))
                    .toList();
        }
    }

    final List<String> list() {
        try (Repository repository = repository()) {
            return repository.list();
        }
    }

    final void collectGarbage() {
        try (Repository repository = repository()) {
            repository.collectGarbage();
        }
    }

    @Test
    void backupsAreCompleteAndIncremental() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one").write("index", "first");
        Files.writeString(node.data.resolve("tokens"), "token");
        NewBackup first = backUp(node);
        node.write("2.seg", "two").write("index", "second");
        NewBackup second = backUp(node);
        assertEquals(3, first.files());
        assertEquals(2, second.files());
        assertEquals(List.of(first.id(), second.id()), list());
        assertEquals(Map.of("store/1.seg", "one", "store/index", "first", "tokens", "token"), restored(first.id()));
        assertEquals(
                Map.of("store/1.seg", "one", "store/2.seg", "two", "store/index", "second", "tokens", "token"),
                restored(second.id()));
    }

    @Test
    void filesWithTheSameNameButDifferentContentAreStoredSeparately() throws IOException {
        Node one = new Node("a", SERVER).write("1.seg", "one").write("2.seg", "both");
        Node other = new Node("b", SERVER).write("1.seg", "two").write("2.seg", "both");
        NewBackup first = backUp(one);
        NewBackup second = backUp(other);
        assertEquals(1, second.files());
        assertEquals("one", restored(first.id()).get("store/1.seg"));
        assertEquals("two", restored(second.id()).get("store/1.seg"));
    }

    @Test
    void backupRestartsIfItsCheckpointIsReplacedMeanwhile() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one").write("index", "first");
        AtomicBoolean replaced = new AtomicBoolean();
        try (Repository repository = repository()) {
            NewBackup result = BackupCreator.run(repository, node, Duration.ZERO, (done, total) -> {
                if (replaced.compareAndSet(false, true)) {
                    try {
                        node.write("index", "second").write("2.seg", "two");
                        Files.delete(node.data.resolve("checkpoint/1.seg"));
                    } catch (IOException e) {
                        throw new AssertionError(e);
                    }
                }
            });
            assertEquals(Map.of("store/2.seg", "two", "store/index", "second"), restored(result.id()));
        }
    }

    @Test
    void corruptBackupIsReportedAndRepairedByTheNextBackup() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one");
        String first = backUp(node).id();
        node.write("2.seg", "two");
        String second = backUp(node).id();
        Files.writeString(files("two").get(0), "owt");
        try (Repository repository = repository()) {
            Map<String, String> damages = BackupVerifier.run(repository, repository.list(), QUIET);
            assertEquals(Set.of(second), damages.keySet());
            assertTrue(damages.get(second).contains("store/2.seg"), damages.toString());
        }
        BackupException error = assertThrows(BackupException.class, () -> restored(second));
        assertEquals(Reason.DAMAGED, error.reason());
        backUp(node);
        try (Repository repository = repository()) {
            assertEquals(Map.of(), BackupVerifier.run(repository, repository.list(), QUIET));
        }
        assertEquals("two", restored(second).get("store/2.seg"));
        assertEquals("one", restored(first).get("store/1.seg"));
    }

    /** The disk or connection may have been at fault, and there may be no other backup. */
    @Test
    void backupVerifiesAgainOnceItsCorruptFileIsFixed() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one");
        String id = backUp(node).id();
        Path file = files("one").get(0);
        Files.writeString(file, "eno");
        assertThrows(BackupException.class, () -> restored(id));
        Files.writeString(file, "one");
        try (Repository repository = repository()) {
            assertEquals(Map.of(), BackupVerifier.run(repository, List.of(id), QUIET));
        }
        assertEquals(Map.of("store/1.seg", "one"), restored(id));
    }

    @Test
    void filesOfADeletedBackupAreGarbageCollectedAfterADay() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one").write("2.seg", "two");
        String first = backUp(node).id();
        Files.delete(node.data.resolve("checkpoint/1.seg"));
        String second = backUp(node).id();
        try (Repository repository = repository()) {
            repository.delete(first);
        }
        collectGarbage();
        assertEquals(List.of(second), list());
        assertEquals(1, files("one").size());
        backdate(Duration.ofHours(25));
        collectGarbage();
        assertEquals(0, files("one").size());
        assertEquals(Map.of("store/2.seg", "two"), restored(second));
        assertEquals(List.of(second), list());
    }

    @Test
    void expiredBackupsAreDeletedExceptTheNewestOfEachServer() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one");
        Node other = new Node("b", "ffffffff").write("1.seg", "other");
        String old = backUp(node, Duration.ofDays(2)).id();
        String alone = backUp(other, Duration.ofDays(2)).id();
        backdate(Duration.ofDays(3));
        String next = backUp(node, Duration.ofDays(2)).id();
        collectGarbage();
        assertFalse(list().contains(old));
        assertEquals(Set.of(alone, next), Set.copyOf(list()));
        backdate(Duration.ofDays(9));
        collectGarbage();
        assertEquals("other", restored(alone).get("store/1.seg"));
        assertEquals("one", restored(next).get("store/1.seg"));
    }

    /** The target rejects all writes, because more backups will follow the one that did not fit. */
    @Test
    void fullBackupTargetDropsExpiredBackupsExceptTheNewestValidOne() throws IOException {
        Duration hour = Duration.ofHours(1);
        Node node = new Node("a", SERVER).write("1.seg", "one");
        String old = backUp(node, hour).id();
        String good = backUp(node.write("1.seg", "two"), hour).id();
        String damaged = backUp(node.write("1.seg", "three"), hour).id();
        Files.delete(files("three").get(0));
        backdate(Duration.ofDays(3));
        fill();
        backUpToFullTarget();
        assertEquals(List.of(good, damaged), list());
        assertEquals(List.of(), files("one"), "the space should be reclaimed from " + old);
        assertEquals(Map.of("store/1.seg", "two"), restored(good));
    }

    /** Runs a backup that fails for lack of space, which triggers the deletion of old ones. */
    void backUpToFullTarget() {
        try (Repository repository = Repositories.open(address(), false)) {
            BackupException full = new BackupException(Reason.FULL, "no space left");
            assertThrows(
                    BackupException.class,
                    () -> repository.makeRoomFor(
                            () -> {
                                throw full;
                            },
                            e -> {
                                throw e;
                            }));
        }
    }

    /** Makes the target reject all further writes, if the implementation allows that. */
    void fill() {}

    @Test
    void filesReusedByARunningBackupSurviveGarbageCollection() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one");
        String first = backUp(node).id();
        backdate(Duration.ofDays(9));
        node.write("2.seg", "two");
        AtomicBoolean deleted = new AtomicBoolean();
        try (Repository repository = repository()) {
            NewBackup second = BackupCreator.run(repository, node, Duration.ZERO, (done, total) -> {
                if (deleted.compareAndSet(false, true)) {
                    repository.delete(first);
                    repository.collectGarbage();
                }
            });
            collectGarbage();
            assertEquals(List.of(second.id()), list());
            assertEquals(1, second.files(), "the existing file should be reused");
            assertEquals(Map.of("store/1.seg", "one", "store/2.seg", "two"), restored(second.id()));
        }
    }

    @Test
    void filesReservedByARunningBackupAreNotGarbageCollected() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one");
        NewBackup first = backUp(node);
        try (Repository repository = repository()) {
            repository.announce("run", first.backup());
            repository.delete(first.id());
        }
        backdate(Duration.ofHours(25));
        try (Repository repository = repository()) {
            repository.announce("run", first.backup());
        }
        collectGarbage();
        assertEquals(1, files("one").size());
        backdate(Duration.ofHours(25));
        collectGarbage();
        assertEquals(0, files("one").size());
    }

    @Test
    void filesUploadedByAnInterruptedBackupAreReused() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one").write("2.seg", "two");
        NewBackup first = backUp(node);
        try (Stream<Path> all = Files.walk(root())) {
            for (Path file :
                    all.filter(file -> file.toString().contains(first.id())).toList()) {
                Files.delete(file);
            }
        }
        assertEquals(List.of(), list());
        backdate(Duration.ofHours(9));
        try (Repository repository = repository()) {
            repository.announce("run", first.backup());
        }
        assertEquals(0, backUp(node).files());
    }

    @Test
    void backupTargetContainingUnrelatedFilesIsRejected() throws IOException {
        Files.createDirectories(root());
        Files.writeString(root().resolve("prefix%2Fphoto"), "");
        BackupException error = assertThrows(BackupException.class, this::repository);
        assertEquals(Reason.FOREIGN, error.reason());
    }

    @Test
    void largeFileIsBackedUpAndRestoredIntact() throws IOException {
        byte[] content = new byte[S3Target.PART_BYTES * 2 + 17];
        new Random(1).nextBytes(content);
        Node node = new Node("a", SERVER).write("1.seg", content);
        String id = backUp(node).id();
        try (Repository repository = repository()) {
            assertEquals(Map.of(), BackupVerifier.run(repository, List.of(id), QUIET));
            Path data = directory.resolve("restored");
            BackupRestorer.run(repository, repository.read(id), data, QUIET);
            assertArrayEquals(content, Files.readAllBytes(data.resolve("store/1.seg")));
        }
    }

    @Test
    void interruptedRestoreIsMarkedIncompleteAndCanBeResumed() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one").write("2.seg", "two");
        String id = backUp(node).id();
        Path data = directory.resolve("new");
        Path lost = files("two").get(0);
        byte[] content = Files.readAllBytes(lost);
        Files.delete(lost);
        try (Repository repository = repository()) {
            Backup backup = repository.read(id);
            assertThrows(BackupException.class, () -> BackupRestorer.run(repository, backup, data, QUIET));
            assertTrue(BackupRestorer.isIncomplete(data));
            Files.write(lost, content);
            // Leftovers from a power loss and from an interrupted restore of another backup.
            Files.writeString(data.resolve("restoring/store/1.seg"), "eno");
            Files.writeString(data.resolve("restoring/store/3.seg"), "three");
            BackupRestorer.run(repository, backup, data, QUIET);
            assertFalse(BackupRestorer.isIncomplete(data));
            assertFalse(Files.exists(data.resolve("restoring")));
            assertEquals("one", Files.readString(data.resolve("store/1.seg")));
            assertEquals("two", Files.readString(data.resolve("store/2.seg")));
            assertFalse(Files.exists(data.resolve("store/3.seg")));
            assertThrows(BackupException.class, () -> BackupRestorer.run(repository, backup, data, QUIET));
        }
    }

    @Test
    void backupIdEncodesItsTimestampAndServerId() throws IOException {
        NewBackup result = backUp(new Node("a", SERVER).write("1.seg", "one"));
        Instant time = result.backup().time();
        assertEquals(time.toEpochMilli(), Backup.time(result.id()).toEpochMilli());
        assertEquals(SERVER, Backup.server(result.id()));
    }
}
