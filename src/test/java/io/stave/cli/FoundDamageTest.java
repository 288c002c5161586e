package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static io.stave.cli.SampleStore.bytes;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import io.stave.engine.spi.SelectiveCheckpoints;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Damage is reported until it is gone, and blocks nothing once its records are dead (I23). */
@ExtendWith(QuietLog.class)
class FoundDamageTest implements StoreListener {
    private static final CheckpointOptions COPY = CheckpointOptions.defaults().link(false);

    private final List<String> notified = new CopyOnWriteArrayList<>();
    private SampleStore sample;
    private Path backup;

    @Override
    public void corrupted(CorruptionException damage) {
        notified.add(damage.file());
    }

    @BeforeEach
    void fill(@TempDir Path directory) {
        sample = new SampleStore(directory.resolve("store"));
        backup = directory.resolve("backup");
        sample.fill("a");
    }

    private Stave open() {
        return Stave.open(sample.path, SampleStore.OPTIONS.listener(this));
    }

    private void assertReported(Stave store, Path damaged) {
        String name = damaged.getFileName().toString();
        assertContains(name, store.health().describe());
        Stats.Damage damage = store.stats().damage();
        assertEquals(name.endsWith(".seg") ? List.of(1, 0) : List.of(0, 1), List.of(damage.segments(), damage.blobs()));
        Background.await(() -> notified.contains(name));
        assertTrue(store.stats().damage().found() > 0);
    }

    private static boolean isClean(Stave store) {
        Stats.Damage damage = store.stats().damage();
        return damage.segments() + damage.blobs() == 0
                && store.health().problems().isEmpty();
    }

    private void assertBackupIsWhole() {
        SampleStore restored = new SampleStore(backup.resolveSibling("restored"));
        Stave.restore(backup, restored.path);
        restored.expected.putAll(sample.expected);
        restored.assertIntact();
    }

    private static void getFails(Stave store, String key) {
        assertThrows(CorruptionException.class, () -> store.get(bytes(key)));
    }

    @ParameterizedTest
    @CsvSource({
        "get, a5", "get, ablob",
        "scan, a5", "scan, ablob",
        "snapshot, a5", "snapshot, ablob",
        "checkpoint, a5", "checkpoint, ablob",
        "checkpointAsync, a5", "checkpointAsync, ablob"
    })
    void everyFinderReportsDamageUntilTheFileIsPutBack(String finder, String key) throws IOException {
        SampleStore intact = sample.copy("intact");
        Path file = key.equals("a5") ? sample.damage(".seg", "value of a5;") : sample.damage(".blob", "large a");
        try (Stave store = open()) {
            assertTrue(isClean(store));
            assertThrows(CorruptionException.class, () -> find(store, finder, key));
            assertReported(store, file);
        }
        notified.clear();
        try (Stave store = open()) {
            assertReported(store, file);
        }
        sample.copyIn(intact.path.resolve(file.getFileName()));
        try (Stave store = open()) {
            Background.await(() -> isClean(store));
        }
        try (Stave store = open()) {
            assertTrue(isClean(store));
        }
    }

    private void find(Stave store, String finder, String key) throws Throwable {
        switch (finder) {
            case "get" -> store.get(bytes(key));
            case "scan" -> store.prefix(bytes(key)).entries().stream().toList();
            case "snapshot" -> {
                try (Snapshot snapshot = store.snapshot()) {
                    snapshot.get(bytes(key));
                }
            }
            case "checkpoint" -> store.checkpoint(backup, COPY);
            default ->
                throw assertThrows(CompletionException.class, store.checkpointAsync(backup, COPY)::join)
                        .getCause();
        }
    }

    @Test
    void openReportsAMissingBlobUntilItsKeyIsDeleted() throws IOException {
        Path blob = sample.files(".blob").get(0);
        Files.delete(blob);
        try (Stave store = open()) {
            Background.await(() -> !notified.isEmpty());
            assertReported(store, blob);
            sample.delete(store, "ablob");
            Background.await(() -> isClean(store));
        }
    }

    @Test
    void openReportsAReferenceThatItCannotRead() throws IOException {
        Path segment = sample.damage(".seg", "ablob");
        try (Stave store = open()) {
            Background.await(() -> !notified.isEmpty());
            assertReported(store, segment);
        }
    }

    @Test
    void readOnlyStoreCountsWhatItFinds() throws IOException {
        sample.damage(".seg", "value of a5;");
        try (ReadOnlyStave reader = Stave.openReadOnly(sample.path)) {
            assertThrows(CorruptionException.class, () -> reader.get(bytes("a5")));
            assertEquals(new Stats.Damage(1, 0, 1, 0), reader.stats().damage());
        }
    }

    @ParameterizedTest
    @CsvSource({".seg, value of a5;, a5", ".blob, large a, ablob"})
    void updateFailsWhileTheCheckpointSharesKnownDamage(String suffix, String text, String key) throws IOException {
        try (Stave store = open()) {
            store.checkpoint(backup, COPY);
        }
        sample.damage(suffix, text);
        try (Stave store = open()) {
            getFails(store, key);
            store.checkpoint(backup, COPY);
            new SampleStore(backup).damage(suffix, text);
            assertThrows(CorruptionException.class, () -> store.checkpoint(backup, COPY));
            ((SelectiveCheckpoints) store).checkpointForUpload(backup);
            sample.put(store, key, "again");
            store.checkpoint(backup, COPY);
        }
        assertBackupIsWhole();
    }

    @Test
    void damageInTheDestinationIsNotBlamedOnTheStore() throws IOException {
        try (Stave store = open()) {
            store.checkpoint(backup, COPY);
        }
        new SampleStore(backup).damage(".seg", "value of a5;");
        sample.damage(".seg", "ablob"); // so that the update reads the destination's records
        try (Stave store = open()) {
            CorruptionException e = assertThrows(CorruptionException.class, () -> store.checkpoint(backup, COPY));
            assertContains("the damage is in the destination", e.getMessage());
            assertFalse(store.health().describe().contains(e.file()));
        }
    }

    @ParameterizedTest
    @CsvSource({"put, true", "put, false", "delete, true", "delete, false"})
    void checkpointSucceedsOnceTheKeyIsDead(String remedy, boolean verify) throws IOException {
        sample.damage(".seg", "value of a5;");
        try (Stave store = open()) {
            assertContains(
                    "put them again or delete them",
                    assertThrows(CorruptionException.class, () -> store.checkpoint(backup))
                            .getMessage());
            if (remedy.equals("put")) {
                sample.put(store, "a5", "again");
            } else {
                sample.delete(store, "a5");
            }
            store.checkpointAsync(backup, COPY.verify(verify)).join();
            assertTrue(isClean(store));
        }
        assertBackupIsWhole();
        sample.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({"a5, true", "a5, false", "a39, true"})
    void checkpointSucceedsOnceTheKeyIsDroppedAndNoSnapshotSeesIt(String key, boolean verify) throws IOException {
        try (Stave store = open()) {
            sample.put(store, key, "the victim");
            sample.damage(".seg", "the victim");
            getFails(store, key);
            try (Snapshot snapshot = store.snapshot()) {
                store.dropPrefix(bytes(key));
                sample.expected.remove(key);
                assertThrows(CorruptionException.class, () -> snapshot.get(bytes(key)));
                assertContains(
                        "snapshots",
                        assertThrows(CorruptionException.class, () -> store.checkpoint(backup))
                                .getMessage());
            }
            store.checkpointAsync(backup, COPY.verify(verify)).join();
            Background.await(() -> isClean(store));
        }
        assertBackupIsWhole();
    }

    @ParameterizedTest
    @ValueSource(ints = {100, 3000})
    void checkpointSucceedsOnceTheKeyHasExpired(int valueLength) throws IOException {
        TestClock clock = new TestClock(System.currentTimeMillis());
        try (Stave store = Stave.open(sample.path, SampleStore.OPTIONS.clock(clock))) {
            WriteOptions expiring = WriteOptions.defaults().timeToLive(Duration.ofHours(1));
            for (String key : List.of("first victim", "bystander", "second victim")) {
                store.put(bytes(key), new byte[valueLength], expiring);
            }
            for (String key : List.of("first victim", "second victim")) {
                sample.damage(".seg", key);
                getFails(store, key);
            }
            clock.advance(Duration.ofHours(2).toMillis());
            store.checkpoint(backup, COPY);
            assertTrue(isClean(store));
        }
        assertBackupIsWhole();
    }

    @Test
    void checkpointRemovesDeadDamageThatNothingHasNoticed() throws IOException {
        try (Stave store = open()) {
            sample.put(store, "a5", "newer");
            sample.put(store, "a30", "newer");
        }
        Path first = sample.damage(".seg", "value of a5;");
        Path second = sample.damage(".seg", "value of a30;");
        try (Stave store = open()) {
            store.checkpoint(backup, COPY);
            assertTrue(isClean(store));
            assertEquals(2, store.stats().damage().found());
        }
        assertEquals(
                List.of(first.getFileName().toString(), second.getFileName().toString()), notified);
        assertBackupIsWhole();
    }

    @Test
    void asynchronousCheckpointThatFindsDeadDamageFailsOnlyOnce() throws IOException {
        sample.damage(".seg", "value of a3;");
        try (Stave store = open()) {
            assertContains(
                    "Repeat the checkpoint",
                    assertThrows(CompletionException.class, store.checkpointAsync(backup, COPY)::join)
                            .getMessage());
            store.checkpointAsync(backup, COPY).join();
        }
        assertBackupIsWhole();
    }

    @Test
    void damagedHeaderOfASegmentWithoutGarbageBlocksNoCheckpoint() throws IOException {
        try (Stave store = open()) {
            store.merge();
        }
        try (Stave store = open()) {
            sample.damage(".seg", "STAVESEG");
            store.checkpoint(backup, COPY);
        }
        assertBackupIsWhole();
    }

    @Test
    void segmentStaysWhileAnyOfItsCorruptRecordsIsLive() throws IOException {
        Path segment = sample.damage(".seg", "value of a5;");
        assertEquals(segment, sample.damage(".seg", "value of a6;"));
        try (Stave store = open()) {
            getFails(store, "a5");
            sample.put(store, "a5", "again");
            assertEquals(1, store.merge().damagedSegments().size());
            assertThrows(CorruptionException.class, () -> store.checkpoint(backup, COPY));
            assertReported(store, segment);

            sample.put(store, "a6", "again");
            assertEquals(List.of(), store.merge().damagedSegments());
            assertTrue(isClean(store));
        }
        sample.assertIntact();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void backgroundMergeRemovesDeadDamage(boolean inActiveSegment) throws IOException {
        Options automatic = SampleStore.OPTIONS.mergePolicy(MergePolicy.automatic());
        String key = inActiveSegment ? "b" : "a5";
        try (Stave store = Stave.open(sample.path, automatic)) {
            sample.put(store, "b", "value of b;");
            sample.damage(".seg", "value of " + key + ";");
            getFails(store, key);
            sample.put(store, key, "again");
            Background.await(() -> isClean(store));
        }
        sample.assertIntact();
    }
}
