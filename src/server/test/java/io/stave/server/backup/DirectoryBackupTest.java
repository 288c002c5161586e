package io.stave.server.backup;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.abort;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.ClassPaths;
import io.stave.Durability;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupTransfer;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.Checksums;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.io.PowerCut;
import io.stave.engine.io.PrivateDirectory;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Value;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests backups to a directory, and the layout that all targets share. */
@Tag("long")
class DirectoryBackupTest extends DamagedBackupContract {

    /** Written by the first release. Every later release must be able to read it. */
    private static final Path RELEASED = Path.of("src/server/test/resources/io/stave/server/backup/format-1");

    private static final Path SHARDS = Path.of("src/server/test/resources/io/stave/server/backup/format-1-shards.zip");
    private static final int KEYS = 8;

    @Override
    Path root() {
        return directory.resolve("target");
    }

    @Override
    String address() {
        return root().toString();
    }

    @Test
    void backupsOfTheFirstReleaseCanBeRestored() throws IOException {
        try (Repository repository = Repositories.open(RELEASED.toString(), false)) {
            String id = repository.find(null);
            assertEquals(List.of("20270101T120000500Z-0123abcd-ba4db721d8046e03"), repository.list());
            // Its files match their SHA-256, but are placeholders instead of a store.
            assertEquals(
                    Map.of(id, "store/MANIFEST is damaged at offset 0 (expected a header of 64 bytes, found 4 bytes)"),
                    BackupVerifier.run(repository, List.of(id), QUIET));
            Path data = directory.resolve("data");
            BackupRestorer.run(repository, repository.read(id), data, QUIET);
            assertEquals("one", Files.readString(data.resolve("store/1.seg")));
            assertEquals("token", Files.readString(data.resolve("tokens")));
        }
    }

    /** Each shard still contained the other shard's keys, with stale values. */
    @Test
    void shardedBackupOfTheFirstReleaseRestoresAsOneStore() throws IOException {
        try (InputStream archive = Files.newInputStream(SHARDS);
                ZipInputStream files = new ZipInputStream(archive)) {
            for (ZipEntry file = files.getNextEntry(); file != null; file = files.getNextEntry()) {
                Path path = root().resolve(file.getName());
                Files.createDirectories(path.getParent());
                Files.copy(files, path);
            }
        }
        try (Repository repository = Repositories.open(address(), false)) {
            Backup backup = repository.read(repository.find(null));
            assertEquals(Map.of(), BackupVerifier.run(repository, repository.list(), QUIET));
            // An interrupted restore of another backup has already merged all of its shards.
            List<String> united = new ArrayList<>(List.of("another"));
            backup.shards().forEach(shard -> united.add(shard.directory()));
            Files.write(
                    Files.createDirectories(directory.resolve("data/restoring")).resolve("united"), united);
            BackupRestorer.run(repository, backup, directory.resolve("data"), QUIET);
        }
        try (StandaloneService server =
                StandaloneService.open(directory.resolve("data/store"), Durability.OS, Map.of())) {
            assertEquals(
                    KEYS, server.count(Namespace.DEFAULT, Consistency.QUORUM).join());
            for (int i = 0; i < KEYS; i++) {
                NamespacedKey key = NamespacedKey.of(Namespace.DEFAULT, ("key" + i).getBytes());
                Value value = server.get(key, Consistency.QUORUM).join();
                assertEquals("value" + i, new String(value.bytes()));
            }
        }
    }

    @Test
    void backupInANewerFormatIsRejected() throws IOException {
        Files.createDirectories(root());
        Files.writeString(root().resolve("stave-backups"), "Backups of Stave, format 2\n");
        assertEquals(
                Reason.FOREIGN,
                assertThrows(BackupException.class, this::repository).reason());
        assertEquals(
                Reason.FOREIGN,
                assertThrows(BackupException.class, () -> Backup.read("{\"format\":2}".getBytes()))
                        .reason());
    }

    @Test
    void tempFilesLeftByACrashDoNotInvalidateANewBackupTarget() throws IOException {
        Files.createDirectories(root());
        Files.createFile(root().resolve("stave-backups-" + UUID.randomUUID() + ".tmp"));
        Files.createFile(root().resolve(UUID.randomUUID() + ".tmp"));
        assertEquals(List.of(), list());
    }

    /** A directory in place of the file simulates a bad sector: neither can be read. */
    @Test
    void unreadableFileAffectsOnlyBackupsThatUseIt() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        String good = backUp(node).id();
        String bad = backUp(node.write("2.seg", "two")).id();
        Path file = files("two").get(0);
        Files.delete(file);
        Files.createSymbolicLink(file, directory);
        try (Repository repository = repository()) {
            Map<String, String> damages = BackupVerifier.run(repository, List.of(good, bad), QUIET);
            assertEquals(Set.of(bad), damages.keySet());
        }
        assertEquals(Map.of("store/1.seg", "one"), restored(good));
    }

    @Test
    void filesRestoredByRootBelongToTheServerUser() throws IOException {
        Path data = Files.createDirectories(directory.resolve("new"));
        try {
            Files.setOwner(
                    data, data.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("nobody"));
        } catch (IOException e) {
            abort("requires root: " + e);
        }
        String id = backUp(new Node("a", "0123abcd").write("1.seg", "one")).id();
        try (Repository repository = repository()) {
            BackupRestorer.run(repository, repository.read(id), data, QUIET);
        }
        assertEquals("nobody", Files.getOwner(data.resolve("store/1.seg")).getName());
        assertEquals("nobody", Files.getOwner(data.resolve("store")).getName());
    }

    /** With the usual umask they would be world-readable. */
    @Test
    void backupsAndRestoredFilesAreOwnerOnly() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        Files.writeString(node.take().data().resolve("tokens"), "token");
        String id = backUp(node).id();
        Path data = directory.resolve("new");
        Path open = Files.createDirectory(directory.resolve("open"));
        Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rwxr-xr-x"));
        try (Repository repository = repository()) {
            BackupRestorer.run(repository, repository.read(id), data, QUIET);
            BackupRestorer.run(repository, repository.read(id), open, QUIET);
        }
        assertEquals("rw-------", permissions(open.resolve("tokens")));
        assertEquals("rwx------", permissions(open.resolve("store")));
        for (Path made : List.of(root(), root().resolve("files"), data, data.resolve("store"))) {
            assertEquals("rwx------", permissions(made), made.toString());
        }
    }

    @Test
    void newDirectoriesAreOwnerOnlyUnlessTheParentExcludesOthers() throws IOException {
        Path everybody = Files.createDirectory(directory.resolve("everybody"));
        Files.setPosixFilePermissions(everybody, PosixFilePermissions.fromString("rwxr-xr-x"));
        assertEquals("rwx------", permissions(PrivateDirectory.create(everybody.resolve("a/b"))));
        assertEquals("rwxr-xr-x", permissions(PrivateDirectory.create(everybody)));
        Path group = Files.createDirectory(directory.resolve("group"));
        Files.setPosixFilePermissions(group, PosixFilePermissions.fromString("rwxr-x---"));
        assertEquals("rwxr-x---", permissions(PrivateDirectory.create(group.resolve("a/b"))));
    }

    private static String permissions(Path path) throws IOException {
        return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
    }

    /** Otherwise, restoring a backup could write anywhere on the machine. */
    @Test
    void backupManifestWithAPathOutsideTheDataDirectoryIsRejected() {
        for (String path : List.of("../x", "/x", "store/../../x", "")) {
            String document = "{\"format\":1,\"files\":[{\"path\":\"" + path + "\"}]}";
            assertThrows(BackupException.class, () -> Backup.read(document.getBytes()), path);
        }
    }

    /** The lost entries may refer to any of the files. */
    @Test
    void corruptManifestIsReportedAndItsFilesAreNotGarbageCollected() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        String bad = backUp(node).id();
        String good = backUp(new Node("b", "ffffffff").write("1.seg", "two")).id();
        Path list = root().resolve("backups/" + bad + ".json");
        String whole = Files.readString(list);
        Files.writeString(list, whole.replace(Checksums.of("one".getBytes()), Checksums.of("two".getBytes())));
        backdate(Duration.ofDays(2));
        collectGarbage();
        try (Repository repository = repository()) {
            Set<String> damaged =
                    BackupVerifier.run(repository, List.of(bad, good), QUIET).keySet();
            assertEquals(Set.of(bad), damaged);
        }
        assertThrows(BackupException.class, () -> restored(bad));
        Files.writeString(list, whole);
        assertEquals(Map.of("store/1.seg", "one"), restored(bad));
    }

    @Test
    void backupWithAMissingFileFailsVerification() throws IOException {
        String id = backUp(new Node("a", "0123abcd").write("1.seg", "one")).id();
        Files.delete(files("one").get(0));
        try (Repository repository = repository()) {
            assertEquals(
                    Set.of(id),
                    BackupVerifier.run(repository, List.of(id), QUIET).keySet());
        }
    }

    @Test
    void fileDeletedDuringABackupIsUploadedAgain() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        backUp(node);
        AtomicBoolean deleted = new AtomicBoolean();
        try (Repository repository = repository()) {
            NewBackup next = BackupCreator.run(repository, node, Duration.ZERO, (done, total) -> {
                if (deleted.compareAndSet(false, true)) {
                    delete("one");
                }
            });
            assertEquals(Map.of("store/1.seg", "one"), restored(next.id()));
        }
    }

    @Test
    void truncatedFileInTheBackupTargetIsUploadedAgain() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        backUp(node);
        Files.write(files("one").get(0), new byte[1]);
        String next = backUp(node).id();
        assertEquals(Map.of("store/1.seg", "one"), restored(next));
    }

    private void delete(String content) {
        try {
            Files.delete(files(content).get(0));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /** Any node's next garbage collection may delete them. */
    @Test
    void filesOfDeletedBackupsAreNotReused() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        String first = backUp(node).id();
        try (Repository repository = repository()) {
            repository.delete(first);
        }
        backdate(Duration.ofHours(9));
        assertEquals(1, backUp(node).files());
    }

    /** These may be garbage-collected at any time too. */
    @Test
    void filesOfExpiredBackupsAreNotReused() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        backUp(node, Duration.ofHours(1));
        backUp(new Node("b", "0123abcd").write("1.seg", "two"), Duration.ofHours(1));
        backdate(Duration.ofHours(9));
        assertEquals(1, backUp(node).files());
    }

    @Test
    void backupWithoutARetentionPeriodIsNeverDeleted() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        String kept = backUp(node).id();
        String next = backUp(node.write("1.seg", "two")).id();
        backdate(Duration.ofDays(900));
        collectGarbage();
        assertEquals(List.of(kept, next), list());
    }

    @Test
    void newestRemainingBackupIsKeptEvenIfExpired() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        String old = backUp(node, Duration.ofHours(1)).id();
        String newest = backUp(node.write("1.seg", "two"), Duration.ofHours(1)).id();
        backdate(Duration.ofDays(3));
        try (Repository repository = repository()) {
            repository.delete(newest);
        }
        collectGarbage();
        assertEquals(List.of(old), list());
    }

    /** A backup in progress may be reusing the files of the previously newest one. */
    @Test
    void fullBackupTargetKeepsTheFilesOfARecentlySupersededBackup() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        backUp(node, Duration.ofHours(1));
        backdate(Duration.ofDays(3));
        backUp(node.write("1.seg", "two"), Duration.ofHours(1));
        backUpToFullTarget();
        assertEquals(1, files("one").size());
    }

    @Test
    void fileModifiedAfterHashingIsNotUploadedUnderItsOldDigest() throws IOException {
        Path file =
                Files.write(Files.createDirectory(directory.resolve("store")).resolve("1.seg"), new byte[2 << 20]);
        CheckpointFiles before = new CheckpointFiles().addStore("store/", file.getParent());
        Files.write(file, new byte[1 << 21 | 1]);
        try (Repository repository = repository()) {
            Backup backup = new Backup(Instant.now(), "0123abcd", "a", "", 1, Duration.ZERO, List.of());
            assertThrows(NoSuchFileException.class, () -> new BackupTransfer(repository).store(backup, before, QUIET));
            assertEquals(Map.of(), repository.files());
        }
    }

    @Test
    void restoreDoesNotOverwriteAClusterNodeOrExistingTokens() throws IOException {
        Node server = new Node("a", "0123abcd").write("1.seg", "one");
        Files.writeString(server.take().data().resolve("tokens"), "old");
        String id = backUp(server).id();
        Path node = directory.resolve("node");
        Files.createDirectories(node.resolve("cluster"));
        Path known = Files.createDirectory(directory.resolve("known"));
        Files.writeString(known.resolve("tokens"), "new");
        try (Repository repository = repository()) {
            Backup backup = repository.read(id);
            assertThrows(BackupException.class, () -> BackupRestorer.run(repository, backup, node, QUIET));
            BackupRestorer.run(repository, backup, known, QUIET);
        }
        assertEquals("new", Files.readString(known.resolve("tokens")));
        assertEquals("one", Files.readString(known.resolve("store/1.seg")));
    }

    /** Holds a lock until its stdin is closed. */
    static final class Holder {
        private Holder() {}

        public static void main(String[] arguments) throws IOException {
            try (FileChannel file = FileChannel.open(Path.of(arguments[0]), CREATE, WRITE);
                    FileLock held = file.lock()) {
                System.out.println(held.isValid());
                int unused = System.in.read();
            }
        }
    }

    /** Each would delete the files that the other has restored. */
    @Test
    void concurrentRestoreIntoTheSameDirectoryIsRejected() throws Exception {
        String id = backUp(new Node("a", "0123abcd").write("1.seg", "one")).id();
        Path data = directory.resolve("new");
        Path lock = Files.createDirectories(data.resolve("restoring")).resolve("lock");
        Path java = Path.of(System.getProperty("java.home"), "bin", "java");
        String classPath = ClassPaths.of(Holder.class);
        Process other =
                new ProcessBuilder(java.toString(), "-cp", classPath, Holder.class.getName(), lock.toString()).start();
        try (Repository repository = repository()) {
            assertEquals("true", other.inputReader().readLine());
            Backup backup = repository.read(id);
            BackupException error =
                    assertThrows(BackupException.class, () -> BackupRestorer.run(repository, backup, data, QUIET));
            assertEquals(Reason.FOREIGN, error.reason());
        } finally {
            int unused = other.destroyForcibly().waitFor();
        }
    }

    /** Otherwise, a power loss could leave a restored server with empty files. */
    @Test
    void restoreFsyncsFilesBeforeRenamingThem() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "one");
        Files.writeString(node.take().data().resolve("tokens"), "token");
        String id = backUp(node).id();
        PowerCut disk = new PowerCut();
        Path data = Files.createDirectory(directory.resolve("new"));
        try (Repository repository = repository()) {
            BackupRestorer.run(repository, repository.read(id), disk.at(data), QUIET);
        }
        assertEquals(Set.of(), disk.unforced());
        assertEquals(Set.of(), disk.lost());
    }

    @Test
    void missingOrMalformedBackupTargetIsRejected() {
        BackupException error = assertThrows(BackupException.class, () -> Repositories.open(address(), false));
        assertEquals(Reason.ABSENT, error.reason());
        for (String address : List.of("", "ftp://x/y", "s3://", "s3://user@bucket/x", "s3://bucket?colour=red")) {
            assertThrows(BackupException.class, () -> Repositories.open(address, false), address);
        }
    }

    @Test
    void keydirImageIsNotUploaded() throws IOException {
        Node node = new Node("a", "0123abcd").write("1.seg", "data").write(TableFile.name(7), "old table");
        backUp(node);
        NewBackup second = backUp(node.write("2.seg", "more").write(TableFile.name(7), "new table"));
        assertEquals("more".length(), second.bytes());
        assertEquals(Map.of("store/1.seg", "data", "store/2.seg", "more"), restored(second.id()));
    }
}
