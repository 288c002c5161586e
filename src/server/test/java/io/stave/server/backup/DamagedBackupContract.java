package io.stave.server.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.Batch;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupTarget;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.Checksums;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoredFile;
import io.stave.backup.repository.StoredShard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Adds the tests with real stores, whose records are damaged before they are uploaded. */
abstract class DamagedBackupContract extends BackupContract {

    static final String VALUE = "precious";

    private static final String SERVER = "0123abcd";
    private static final Duration HOUR = Duration.ofHours(1);
    static final Options OPTIONS = Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());

    /** The file that holds the value. Those over 1 MiB are not uploaded from memory. */
    enum Kind {
        SMALL_SEGMENT(100, OPTIONS),
        LARGE_SEGMENT(1_100_000, OPTIONS),
        SMALL_BLOB(100_000, OPTIONS.blobThreshold(65_536)),
        LARGE_BLOB(1_100_000, OPTIONS.blobThreshold(65_536));

        final int length;
        final Options options;

        Kind(int length, Options options) {
            this.length = length;
            this.options = options;
        }
    }

    final Path checkpoint() {
        return directory.resolve("a/checkpoint");
    }

    final Node write(Options options, Consumer<Stave> writes) throws IOException {
        Node node = new Node("a", SERVER);
        try (Stave store = Stave.open(directory.resolve("a/store"), options)) {
            writes.accept(store);
            store.checkpoint(checkpoint());
        }
        return node;
    }

    private Node nodeWith(Kind kind) throws IOException {
        return write(kind.options, store -> {
            store.put(new byte[] {1}, new byte[kind.length]); // a dead record, whose blob is not in the checkpoint
            store.put(new byte[] {1}, Arrays.copyOf(VALUE.getBytes(), kind.length));
        });
    }

    /** Backs up the checkpoint without any check, as releases up to 0.9 did. */
    private String backUpUnchecked() throws IOException {
        try (Repository repository = repository()) {
            List<StoredFile> files = new ArrayList<>();
            for (StoredFile file :
                    new CheckpointFiles().addStore("store/", checkpoint()).files()) {
                byte[] content = Files.readAllBytes(checkpoint().resolve(file.name()));
                String sum = Checksums.of(content);
                repository.store(sum, "old", content);
                files.add(new StoredFile(file.path(), content.length, sum, file.stamp()));
            }
            Instant time = Instant.EPOCH.plusSeconds(repository.backups().size());
            return repository.add(new Backup(time, SERVER, "a", "0.9.0", 1, HOUR, files));
        }
    }

    private Map<String, String> verify() {
        try (Repository repository = repository()) {
            return BackupVerifier.run(repository, repository.list(), QUIET);
        }
    }

    /** Returns the damage that the restore reports. */
    private String restore(String id) throws IOException {
        try (Repository repository = repository()) {
            return BackupRestorer.run(repository, repository.read(id), directory.resolve(id), QUIET);
        }
    }

    private void assertRefused(Node node, Path damaged) {
        List<String> before = list();
        BackupException error = assertThrows(BackupException.class, () -> backUp(node));
        assertEquals(Reason.DAMAGED, error.reason());
        assertNames(damaged, error.getMessage());
        assertTrue(error.getMessage().contains("stave verify"), error.getMessage());
        assertEquals(before, list());
    }

    private static void assertNames(Path file, String message) {
        assertTrue(message != null && message.contains("store/" + file.getFileName()), message);
    }

    @ParameterizedTest
    @EnumSource
    void damagedFileIsNeitherUploadedNorReusedFromAnUncheckedBackup(Kind kind) throws IOException {
        Node node = nodeWith(kind);
        Path damaged = BitRot.flip(checkpoint(), VALUE);
        assertRefused(node, damaged);
        String unchecked = backUpUnchecked();
        assertRefused(node, damaged);
        assertNames(damaged, verify().get(unchecked));
        assertNames(damaged, restore(unchecked));
        assertTrue(Files.exists(directory.resolve(unchecked).resolve("store").resolve(damaged.getFileName())));
    }

    @ParameterizedTest
    @EnumSource
    void intactCopyInAnOlderBackupReplacesADamagedFile(Kind kind) throws IOException {
        Node node = nodeWith(kind);
        backUpUnchecked();
        BitRot.flip(checkpoint(), VALUE);
        String damaged = backUpUnchecked();
        String next = backUp(node).id();
        assertEquals(Set.of(damaged), verify().keySet());
        for (int i = 0; i < 2; i++) {
            backdate(Duration.ofDays(2));
            collectGarbage();
        }
        assertEquals(List.of(next), list());
        assertEquals("", restore(next));
        try (Stave store = Stave.open(directory.resolve(next).resolve("store"), OPTIONS)) {
            assertEquals(VALUE, new String(store.get(new byte[] {1}), 0, VALUE.length()));
        }
    }

    @Test
    void checkedFileIsReadAgainOnlyIfTheTargetHasLostIt() throws IOException {
        Node node = nodeWith(Kind.LARGE_SEGMENT);
        Backup first = backUp(node).backup();
        Path damaged = BitRot.flip(checkpoint(), VALUE);
        assertEquals(first.files(), backUp(node).backup().files());
        try (BackupTarget target = Repositories.target(address())) {
            target.list(Repository.FILES).forEach(file -> target.delete(file.name()));
        }
        assertRefused(node, damaged);
    }

    @ParameterizedTest
    @EnumSource(names = {"SMALL_SEGMENT", "SMALL_BLOB"})
    void missingFileIsDetected(Kind kind) throws IOException {
        Node node = nodeWith(kind);
        backUp(node);
        Path missing = BitRot.flip(checkpoint(), VALUE);
        Files.delete(missing);
        assertRefused(node, missing);
        String unchecked = backUpUnchecked();
        assertNames(missing, verify().get(unchecked));
    }

    @Test
    void damagedOrMissingStoreManifestIsDetected() throws IOException {
        Node node = nodeWith(Kind.SMALL_SEGMENT);
        Path manifest = BitRot.flip(checkpoint(), "STAVEMAN");
        assertRefused(node, manifest);
        String unchecked = backUpUnchecked();
        assertNames(manifest, verify().get(unchecked));
        Files.delete(manifest);
        assertRefused(node, manifest);
    }

    @Test
    void damagedShardIsReportedAndLeftToAnotherReplica() throws IOException {
        nodeWith(Kind.SMALL_SEGMENT);
        Path damaged = BitRot.flip(checkpoint(), VALUE);
        StoredShard shard = new StoredShard(2, 0, 1, "a", 1);
        Map<StoredShard, String> reported = new HashMap<>();
        try (Repository repository = repository()) {
            BackupException error = assertThrows(
                    BackupException.class,
                    () -> ShardUpload.store(
                            repository, SERVER, "a", Map.of(shard, checkpoint()), reported::put, QUIET));
            assertEquals(Reason.NO_CHECKPOINT, error.reason());
            assertTrue(error.getMessage().contains("shards/2/" + damaged.getFileName()), error.getMessage());
        }
        assertEquals(Map.of(shard, damaged.getFileName().toString()), reported);
    }

    /** Creates two intact backups and then a damaged one, all unchecked and long expired. */
    private List<String> uncheckedBackups() throws IOException {
        nodeWith(Kind.SMALL_SEGMENT);
        backUpUnchecked();
        backUpUnchecked();
        BitRot.flip(checkpoint(), VALUE);
        backUpUnchecked();
        backdate(Duration.ofDays(3));
        return list();
    }

    @Test
    void uncheckedBackupReplacesOlderOnesOnlyOnceItIsVerified() throws IOException {
        List<String> ids = uncheckedBackups();
        collectGarbage();
        assertEquals(ids, list());
        verify();
        collectGarbage();
        assertEquals(ids.subList(1, 3), list());
    }

    @Test
    void fullTargetVerifiesUncheckedBackupsToMakeRoom() throws IOException {
        List<String> ids = uncheckedBackups();
        fill();
        backUpToFullTarget();
        assertEquals(ids.subList(1, 3), list());
    }

    /** The scan returns to the start of such a batch. */
    @Test
    void batchLongerThanTheReadCacheIsChecked() throws IOException {
        Batch batch = new Batch();
        for (byte key = 0; key < 9; key++) {
            batch.put(new byte[] {key}, new byte[1 << 20]);
        }
        backUp(write(OPTIONS, store -> store.apply(batch)));
        assertEquals(Map.of(), verify());
    }

    @Test
    void subdirectoriesOfTheCheckpointAreIgnored() throws IOException {
        Node node = new Node("a", SERVER).write("1.seg", "one");
        Files.createFile(
                Files.createDirectory(checkpoint().resolve("before-repair-1")).resolve("2.seg"));
        assertEquals(1, backUp(node).backup().files().size());
    }
}
