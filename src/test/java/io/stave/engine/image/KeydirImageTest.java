package io.stave.engine.image;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.spi.SelectiveCheckpoints;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Whatever has happened to a store since its keydir image was saved, the image changes no contents (I17). */
@ExtendWith(QuietLog.class)
class KeydirImageTest {

    private static final int KEYS = 60;
    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private SimulatedDirectory disk = new SimulatedDirectory();

    @Test
    void openReadsOnlyTheHintsAfterTheImage() {
        run(store -> fill(store, 1));
        run(store -> {
            StoreInternals.saveImage(store);
            store.delete(key(0));
        });
        assertEquals(1, assertSameAsHints().segmentsFromHints());
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "without file keys, a mapped file is never reopened")
    void lookupInAColdImageReadsTheFile(@TempDir Path path) {
        try (Stave store = Engine.open(openDirectory(path), OPTIONS, INLINE)) {
            fillAndSave(store);
        }
        GateDirectory gate = new GateDirectory(openDirectory(path));
        gate.resident(false);
        try (Stave store = Engine.open(gate, OPTIONS, INLINE)) {
            assertFalse(contents(store).contains("absent"));
            assertEquals(0, gate.count(FileOp.TOUCH, TableFile::isName), "a page fault would read ahead");
        }
    }

    @Test
    void keyStaysDeletedAfterAMergeDropsItsTombstone() {
        run(store -> {
            fill(store, 1);
            StoreInternals.saveImage(store);
            store.delete(key(0));
            assertEquals(1, store.merge().tombstonesDropped());
        });
        assertTrue(assertSameAsHints().keydirRestored());
        run(store -> assertNull(store.get(key(0))));
    }

    /**
     * The outputs then hold stale copies, which are below the watermark and in segments that the image does not know.
     */
    @ParameterizedTest
    @ValueSource(strings = {"before the commit", "before repointing"})
    void imageSavedDuringAMergeResurrectsNothing(String moment) {
        GateDirectory gate = new GateDirectory(disk);
        AtomicBoolean saved = new AtomicBoolean();
        try (Stave store = Engine.open(gate, OPTIONS, INLINE)) {
            fill(store, 1);
            store.put(key(0), new byte[1]);
            for (int i = 0; i < 8; i++) { // too many bytes of keys to repoint from memory
                store.put(ByteBuffer.allocate(3000).putInt(i).array(), new byte[1]);
                store.put(key(0), new byte[1]);
            }
            AtomicBoolean copied = new AtomicBoolean();
            gate.rule((operation, name, position, length) -> {
                boolean mapsOutput = operation == FileOp.MAP && GateDirectory.segment(name);
                boolean readsHint = copied.get() && operation == FileOp.OPEN && name.endsWith(".hint");
                copied.compareAndSet(false, mapsOutput);
                if ((moment.endsWith("commit") ? mapsOutput : readsHint) && !saved.getAndSet(true)) {
                    store.delete(key(1));
                    store.put(key(2), new byte[2]);
                    StoreInternals.saveImage(store);
                }
            });
            store.merge();
        }
        assertTrue(saved.get());
        assertTrue(assertSameAsHints().keydirRestored());
    }

    @Test
    void powerLossKeepsTheUnsyncedWritesThatAnImageReflects() throws IOException {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            store.put(key(0), new byte[1]);
            StoreInternals.saveImage(store);
            disk.forceNames();
            disk = disk.afterCrash(CrashState.syncedOnly());
        }
        assertTrue(assertSameAsHints().keydirRestored());
    }

    @Test
    void readerUsesTheImageOfARunningWriter() {
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            fill(store, 1);
            StoreInternals.saveImage(store);
            try (ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
                assertEquals(contents(store), contents(reader));
                assertTrue(reader.recoveryReport().keydirRestored());
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void imageIsRejectedAfterARollback(boolean diverged) throws IOException {
        AtomicReference<SimulatedDirectory> backup = new AtomicReference<>();
        run(store -> {
            fill(store, 1);
            backup.set(copy());
            store.delete(key(0));
            StoreInternals.saveImage(store);
        });
        SimulatedDirectory newer = copy();
        disk = backup.get();
        if (diverged) {
            run(store -> store.put(key(1), new byte[7]));
        }
        takeImageOf(newer);
        assertRejected(diverged ? "history" : "newer than the log");
        run(store -> {});
        assertEquals(List.of(), KeydirImage.files(copy()));
    }

    @Test
    void imageOfAnotherStoreIsRejected() throws IOException {
        run(KeydirImageTest::fillAndSave);
        SimulatedDirectory other = copy();
        disk = new SimulatedDirectory();
        run(store -> fill(store, 2));
        takeImageOf(other);
        assertRejected("secret");
    }

    @Test
    void imageIsRejectedAfterARepairByAnEarlierRelease() throws IOException {
        run(KeydirImageTest::fillAndSave);
        disk = copy();
        ManifestFile.install(disk, ManifestFile.read(disk).next().withRetention(null));
        assertRejected("repaired");
    }

    @ParameterizedTest
    @ValueSource(strings = {"nothing", "checkpoint", "restore"})
    void imageIsRejectedAfterAnEarlierReleaseHasRepairedAndOpenedTheStore(String copiedBy, @TempDir Path root)
            throws IOException {
        Path path = root.resolve("store");
        try (Stave store = Engine.open(openDirectory(path), OPTIONS, INLINE)) {
            fill(store, 1);
            store.put(key(0), new byte[4096]); // in a segment of its own
            StoreInternals.saveTables(store, table -> table == StoreInternals.tableOf(store, key(0)));
            if (copiedBy.equals("checkpoint")) {
                path = root.resolve("checkpoint");
                store.checkpoint(path, CheckpointOptions.defaults().link(false));
            }
        }
        try (StoreDirectory directory = openDirectory(path)) {
            Manifest before = ManifestFile.read(directory);
            List<ListedSegment> intact =
                    before.segments().subList(0, before.segments().size() - 1);
            directory.delete(
                    SegmentNames.segment(before.segments().get(intact.size()).id()));
            ManifestFile.install(directory, openedByAnEarlierRelease(before.withSegments(intact)));
        }
        if (copiedBy.equals("restore")) {
            Stave.restore(path, root.resolve("restored"));
            path = root.resolve("restored");
        }
        for (int open = 0; open < 2; open++) {
            try (Stave store = Engine.open(openDirectory(path), OPTIONS, INLINE)) {
                assertArrayEquals(new byte[201], store.get(key(0)));
                assertFalse(store.recoveryReport().keydirRestored());
            }
        }
    }

    /** Returns the MANIFEST after an open by release 0.4 that found no retention state. */
    private static Manifest openedByAnEarlierRelease(Manifest manifest) {
        List<History.Epoch> epochs = new ArrayList<>(manifest.history().epochs());
        epochs.add(new History.Epoch(4, manifest.sequenceCeiling()));
        return manifest.withHistory(new History(epochs))
                .withRetention(new RetentionState(manifest.sequenceCeiling(), RetentionState.NEVER, List.of()));
    }

    @Test
    void imageSurvivesLaterOpensThatDropTombstones() {
        run(KeydirImageTest::fillAndSave);
        run(store -> {
            store.delete(key(0));
            assertEquals(1, store.merge().tombstonesDropped());
        });
        assertNull(assertSameAsHints().keydirRejected());
    }

    @Test
    void checkpointRejectsALaterImageOfItsSource() throws IOException {
        SimulatedDirectory checkpoint = new SimulatedDirectory();
        run(store -> {
            fillAndSave(store);
            StoreInternals.checkpoint(store, checkpoint);
            store.delete(key(0));
            StoreInternals.saveImage(store);
        });
        SimulatedDirectory source = copy();
        disk = checkpoint;
        assertTrue(assertSameAsHints().keydirRestored());
        takeImageOf(source);
        assertRejected("history");
    }

    @Test
    void checkpointsAndRestoresCarryTheImage(@TempDir Path root) {
        List<String> expected;
        try (Stave store = Engine.open(openDirectory(root.resolve("store")), OPTIONS, INLINE)) {
            fill(store, 1);
            StoreInternals.saveTables(store, table -> table < 8);
            store.checkpoint(root.resolve("checkpoint"));
            store.delete(key(0));
            store.merge();
            StoreInternals.saveTables(store, table -> table < 4);
            store.checkpoint(root.resolve("checkpoint"));
            expected = contents(store);
        }
        Stave.restore(root.resolve("checkpoint"), root.resolve("restored"));
        Stave.restore(root.resolve("store"), root.resolve("copied"));
        for (String name : List.of("checkpoint", "restored", "copied", "checkpoint", "restored", "copied")) {
            try (Stave copy = Engine.open(openDirectory(root.resolve(name)), OPTIONS, INLINE)) {
                assertEquals(expected, contents(copy), name);
                assertTrue(copy.recoveryReport().keydirRestored(), name);
                assertNull(copy.recoveryReport().keydirRejected(), name);
                copy.put(key(KEYS), new byte[1]);
            }
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "a mapped file cannot be truncated")
    void tableTruncatedWhileMappedIsRebuilt(@TempDir Path root) throws IOException {
        List<String> expected;
        int table;
        try (Stave store = Engine.open(openDirectory(root), OPTIONS, INLINE)) {
            fill(store, 1);
            table = StoreInternals.tableOf(store, key(0));
            StoreInternals.saveTables(store, each -> each == table);
            expected = contents(store);
        }
        try (Stave store = Engine.open(openDirectory(root), OPTIONS, INLINE)) {
            // Compiled code reports a failed page later than the interpreter does.
            assertTrue(IntStream.range(0, 100_000).allMatch(i -> store.contains(key(0))));
            Files.write(root.resolve(TableFile.name(table)), new byte[0]);
            assertEquals(expected, contents(store));
            assertTrue(store.recoveryReport().keydirRejected().contains("truncated"));
        }
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "a mapped file cannot be truncated")
    void tableWhoseHeaderCannotBeReadIsRejected(@TempDir Path root) throws IOException {
        try (Stave store = Engine.open(openDirectory(root), OPTIONS, INLINE)) {
            fill(store, 1);
            StoreInternals.saveTables(store, table -> table == 0);
        }
        try (StoreDirectory directory = openDirectory(root)) {
            Manifest manifest = ManifestFile.read(directory);
            KeydirImage image = KeydirImage.map(directory);
            try {
                directory.truncate(TableFile.name(0), 0);
                image.validate(manifest, manifest.secret().hash(), manifest.segments(), ColdReader.NEVER);
                assertTrue(image.rejected().get(TableFile.name(0)).contains("the disk failed"));
            } finally {
                image.release();
            }
        }
    }

    @Test
    void tableThatIsReplacedBeforeItIsMappedIsOpenedAgain() {
        run(KeydirImageTest::fillAndSave);
        GateDirectory gate = new GateDirectory(copy());
        Set<String> seen = new HashSet<>();
        gate.rule((operation, name, position, length) -> {
            if (operation == FileOp.MAP && TableFile.isName(name) && seen.add(name)) {
                throw new NoSuchFileException(name);
            }
        });
        try (ReadOnlyStave reader = ReadOnlyEngine.open(gate, OPTIONS, INLINE)) {
            assertTrue(reader.recoveryReport().keydirRestored());
        }
    }

    @Test
    void idleStoreCatchesUpOnceAndSmallStoreHasNoImage() throws IOException {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE.withImageKeys(KEYS))) {
            ImageSaver saver = StoreInternals.imageSaver(store);
            store.put(key(0), new byte[1]);
            saver.tick();
            assertEquals(List.of(), KeydirImage.files(disk));
            fill(store, 1);
            saver.tick();
            assertEquals(CompactKeydir.stripes(), KeydirImage.files(disk).size());

            byte[] before = disk.content(TableFile.name(255));
            fill(store, 2);
            saver.tick();
            saver.tick();
            assertFalse(Arrays.equals(before, disk.content(TableFile.name(255))));
            int operations = disk.operations();
            saver.tick();
            assertEquals(operations, disk.operations());

            IntStream.range(1, KEYS).forEach(i -> store.delete(key(i)));
            saver.tick();
            assertEquals(List.of(), KeydirImage.files(disk));
        }
    }

    @Test
    void imageGivesUpItsDiskSpaceBeforeAPutIsRejected() throws IOException {
        disk.capacity(4 << 20);
        try (Stave store = Engine.open(disk, OPTIONS.segmentLength(64 << 10), INLINE.withImageKeys(KEYS))) {
            fillAndSave(store);
            assertThrows(
                    StoreFullException.class,
                    () -> IntStream.range(0, 1000).forEach(i -> store.put(key(i), new byte[10_000])));
            assertEquals(List.of(), KeydirImage.files(disk));
            StoreInternals.imageSaver(store).catchUp();
            assertEquals(List.of(), KeydirImage.files(disk));
        }
    }

    @Test
    void mergeThatRunsOutOfSpaceTakesThatOfTheImage() throws IOException {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, OPTIONS, INLINE)) {
            fillAndSave(store);
            store.delete(key(0));
            StoreInternals.checkpoint(store, new SimulatedDirectory()); // seals the log
            gate.rule((operation, name, position, length) -> {
                if (operation == FileOp.WRITE && GateDirectory.segment(name) && disk.has(TableFile.name(0))) {
                    throw new NoSpaceException(name, "No space left on device");
                }
            });
            assertTrue(store.merge().bytesReclaimed() > 0);
            assertEquals(List.of(), KeydirImage.files(disk));
        }
    }

    @Test
    void imageIsNotBegunIfItsListsOfSegmentsDoNotFit() {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, OPTIONS, INLINE.withImageKeys(KEYS))) {
            IntStream.range(0, 200).forEach(i -> store.put(key(i), new byte[3000]));
            disk.capacity(disk.used() + (1 << 20));
            StoreInternals.imageSaver(store).catchUp();
            assertEquals(0, gate.count(FileOp.WRITE, name -> name.startsWith("keydir")));
        }
    }

    @Test
    void heldBatchIsPublishedOnRelease() throws Exception {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, OPTIONS, INLINE.withImageKeys(KEYS))) {
            fill(store, 1);
            ImageSaver saver = StoreInternals.imageSaver(store);
            AtomicReference<ImageSaver.Hold> hold = new AtomicReference<>();
            gate.rule((operation, name, position, length) -> {
                if (name.startsWith(TableFile.name(0)) && hold.get() == null) {
                    hold.set(saver.hold());
                }
            });
            saver.catchUp();
            assertEquals(List.of(), KeydirImage.files(disk));
            hold.get().release();
            assertEquals(SavePolicy.BATCH, KeydirImage.files(disk).size());
            saver.catchUp();
            assertEquals(CompactKeydir.stripes(), KeydirImage.files(disk).size());
        }
    }

    @Test
    void preparingACheckpointDoesNotWaitForARunningBatch() {
        GateDirectory gate = new GateDirectory(disk);
        try (Stave store = Engine.open(gate, OPTIONS, EngineSettings.DEFAULT.withImageKeys(KEYS))) {
            AtomicReference<Boolean> prepared = new AtomicReference<>();
            gate.rule((operation, name, position, length) -> {
                if (name.startsWith(TableFile.name(0)) && prepared.compareAndSet(null, true)) {
                    prepared.set(CompletableFuture.supplyAsync(((SelectiveCheckpoints) store)::prepareCheckpoint)
                            .orTimeout(30, TimeUnit.SECONDS)
                            .join());
                }
            });
            fill(store, 1);
            StoreInternals.imageSaver(store).catchUp();
            assertFalse(prepared.get());
        }
    }

    @Test
    void preparingACheckpointCatchesUpOnMergedTombstones() {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE.withImageKeys(KEYS / 4))) {
            fill(store, 1);
            IntStream.range(0, KEYS / 2).forEach(i -> store.delete(key(i)));
            store.put(key(0), new byte[1]); // garbage, so that the segment is worth merging
            store.delete(key(0));
            long tombstones = store.stats().segments().stream()
                    .mapToLong(SegmentStats::id)
                    .max()
                    .orElseThrow();
            store.put(key(0), new byte[4096]);
            StoreInternals.saveImage(store);
            assertTrue(((SelectiveCheckpoints) store).prepareCheckpoint());
            assertTrue(store.merge(List.of(tombstones)).tombstonesKept() > KEYS / 4);
            assertFalse(((SelectiveCheckpoints) store).prepareCheckpoint());
            assertTrue(((SelectiveCheckpoints) store).prepareCheckpoint(), "the first call has saved every table");
        }
    }

    @Test
    void openOnAFullDiskTakesTheSpaceOfTheImage() throws IOException {
        run(KeydirImageTest::fillAndSave);
        disk = copy();
        disk.delete("RESERVE");
        disk.fillDisk();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            assertEquals(KEYS, store.stats().keys());
            assertEquals(List.of(), KeydirImage.files(disk));
        }
        assertEquals(List.of(), disk.leaks());
    }

    private static StoreDirectory openDirectory(Path path) {
        try {
            return RealDirectory.create(path);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private SimulatedDirectory copy() {
        return disk.afterCrash(CrashState.everything());
    }

    private void run(Consumer<Stave> steps) {
        disk = copy();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            steps.accept(store);
        }
        assertEquals(List.of(), disk.leaks());
    }

    private void takeImageOf(SimulatedDirectory other) throws IOException {
        disk = copy();
        for (String name : KeydirImage.files(other)) {
            disk.damage(name, other.content(name));
        }
    }

    private void assertRejected(String reason) {
        RecoveryReport report = assertSameAsHints();
        assertFalse(report.keydirRestored());
        assertTrue(report.keydirRejected().contains(reason), report::keydirRejected);
    }

    /** Compares an open with the image, before and after it is copied into memory, with one from hints alone. */
    private RecoveryReport assertSameAsHints() {
        SimulatedDirectory plain = copy();
        assertTrue(assertDoesNotThrow(() -> KeydirImage.delete(plain)));
        try (Stave expected = Engine.open(plain, OPTIONS, INLINE);
                Stave actual = Engine.open(copy(), OPTIONS, INLINE)) {
            assertEquals(contents(expected), contents(actual));
            assertEquals(expected.stats().segments(), actual.stats().segments());
            assertEquals(contents(expected), contents(actual));
            return actual.recoveryReport();
        }
    }

    private static List<String> contents(StaveReader store) {
        return IntStream.range(0, KEYS)
                .mapToObj(i -> store.getEntry(key(i)))
                .map(entry -> entry == null ? "absent" : entry.version() + "/" + entry.value().length)
                .toList();
    }

    private static void fillAndSave(Stave store) {
        fill(store, 1);
        StoreInternals.saveImage(store);
    }

    private static void fill(Stave store, int generation) {
        IntStream.range(0, KEYS).forEach(i -> store.put(key(i), new byte[200 + generation]));
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }
}
