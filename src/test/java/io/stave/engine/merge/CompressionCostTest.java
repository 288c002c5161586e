package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.Worker;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that compression costs no space, causes no idle writes, blocks no deletes, and retains no deleted values. */
class CompressionCostTest extends CompressedStores {

    private static final Options AUTOMATIC = ZSTD.mergePolicy(MergePolicy.automatic());
    private static final int SECRET = 999;

    private SimulatedDirectory directory = new SimulatedDirectory();
    private long capacity = 1L << 30;

    private Stave open(Options options) {
        directory = directory.afterCrash(CrashState.everything());
        directory.capacity(capacity);
        return Engine.open(directory, options, INLINE);
    }

    private static long size(Stave store) {
        return store.stats().segments().stream().mapToLong(SegmentStats::length).sum();
    }

    /** Runs background merges until they are idle. A round may add only the two empty dictionary records. */
    private static void settle(Stave store) {
        for (int rounds = 0; ; rounds++) {
            long before = size(store);
            boolean idle = StoreInternals.backgroundMerge(store).work() != 0;
            assertTrue(size(store) <= before + 256, "a round grew the store from " + before + " to " + size(store));
            assertTrue(rounds < 200, "merging does not terminate");
            if (idle) {
                assertFalse(store.health().problems().toString().contains("merging"), store.health()::describe);
                return;
            }
        }
    }

    private void delete(Stave store, String key) {
        store.delete(bytes(key));
        expected.remove(key);
    }

    /** A value that shrinks to a tenth with a dictionary of its own kind, and not at all with another. */
    private static byte[] row(int kind, int number) {
        byte[] value = noise(7919L * kind, 2000);
        System.arraycopy(noise(~number, 20), 0, value, 1000, 20);
        return value;
    }

    private void createKinds(int kinds) {
        try (Stave store = open(ZSTD)) {
            for (int i = 0; i < 60 * kinds; i++) {
                put(store, "key" + i, row(i / 60, i));
                if (i % 60 == 59) {
                    store.merge();
                }
            }
        }
    }

    @Test
    void smallSegmentsOfDifferentKindsAreLeftAloneUntilTheyHaveGarbage() {
        createKinds(12);
        try (Stave store = open(AUTOMATIC.segmentLength(256 << 10))) {
            List<SegmentStats> segments = store.stats().segments();
            long before = size(store);
            settle(store);
            assertEquals(segments, store.stats().segments());
            assertEquals(0, store.stats().merges().bytesWritten());
            List.copyOf(expected.keySet()).forEach(key -> delete(store, key));
            settle(store);
            assertTrue(size(store) < before / 2, size(store) + " of " + before);
        }
    }

    @Tag("long")
    @Test
    void manualMergeKeepsKindsApart() {
        createKinds(40);
        try (Stave store = open(ZSTD)) {
            long before = size(store);
            for (int i = 0; i < 2400; i += 10) {
                delete(store, "key" + i);
            }
            store.merge();
            assertTrue(size(store) < 1.1 * before, size(store) + " of " + before);
            assertContents(store);
        }
    }

    @Tag("long")
    @Test
    void shortLivedProcessesDoNotAccumulateSegments() {
        for (int run = 0; run < 70; run++) {
            try (Stave store = open(AUTOMATIC)) {
                settle(store);
                putDocuments(store, run % 3, 60 * run, 60 * run + 60);
                assertTrue(store.stats().segments().size()
                        <= MergePolicy.automatic().smallSegments() + 8);
            }
        }
    }

    /** The long values need the dictionary, but are never sampled, so it appears useless once the rows are gone. */
    @Test
    void roundThatOutgrowsItsEstimateCopiesVerbatim() {
        try (Stave store = open(ZSTD)) {
            for (int i = 0; i < 650; i++) {
                put(store, "key" + i, Arrays.copyOf(row(1, i), i < 450 ? 2000 : 40_000));
            }
            store.merge();
        }
        try (Stave store = open(ZSTD.segmentLength(256 << 10)
                .mergePolicy(MergePolicy.automatic().deadRatio(0.05)))) {
            for (int i = 0; i < 450; i++) {
                delete(store, "key" + i);
            }
            settle(store);
            assertEquals(1, store.stats().merges().count());
            assertContents(store);
        }
    }

    @Test
    void dictionaryIsTrainedAfterIncompressibleValues() {
        try (Stave store = open(ZSTD)) {
            for (int i = 0; i < 1000; i++) {
                put(store, "noise" + i, noise(i * 7919L, 320));
            }
            store.merge();
            long before = size(store);
            putDocuments(store, 1, 0, 1000);
            store.merge();
            assertTrue(size(store) - before < 320 * 1000 / 2);
        }
    }

    private boolean filesContain(byte[] value) throws IOException {
        SimulatedDirectory files = directory.afterCrash(CrashState.everything());
        for (String name : files.list()) {
            if (new String(files.content(name), ISO_8859_1).contains(new String(value, 50, 32, ISO_8859_1))) {
                return true;
            }
        }
        return false;
    }

    private void putSecretsAmongDocuments(Stave store) {
        for (int i = 0; i < 500; i++) {
            put(store, "key" + i, document(1, i));
            put(store, "secret" + i, document(SECRET, i));
        }
    }

    private void deleteSecrets(Stave store) {
        for (int i = 0; i < 500; i++) {
            delete(store, "secret" + i);
        }
    }

    private void assertMergeErasesSecrets() throws IOException {
        assertTrue(filesContain(document(SECRET, 0)));
        try (Stave store = open(ZSTD)) {
            store.merge();
        }
        assertFalse(filesContain(document(SECRET, 0)));
        try (Stave store = open(ZSTD)) {
            assertTrue(store.planMerge().isEmpty(), "new dictionaries are not replaced again");
            assertContents(store);
        }
    }

    @Test
    void deletedValuesAreNotTrainedOn() throws IOException {
        try (Stave store = open(ZSTD)) {
            putSecretsAmongDocuments(store);
            deleteSecrets(store);
        }
        assertMergeErasesSecrets();
    }

    @Test
    void valuesDeletedBetweenTrainingAndCopyingAreErasedByTheNextMerge() throws IOException {
        try (Stave store = open(ZSTD)) {
            putSecretsAmongDocuments(store);
        }
        directory = directory.afterCrash(CrashState.everything());
        GateDirectory gate = new GateDirectory(directory);
        try (Stave store = Engine.open(gate, ZSTD, INLINE)) {
            AtomicBoolean deleted = new AtomicBoolean();
            gate.rule((operation, name, position, length) -> {
                if (operation == GateDirectory.FileOp.CREATE
                        && GateDirectory.segment(name)
                        && !deleted.getAndSet(true)) {
                    deleteSecrets(store);
                }
            });
            store.merge();
            assertContents(store);
        }
        assertMergeErasesSecrets();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void sharedDictionaryIsReplacedEvenInSegmentsWithoutGarbage(boolean backgroundFirst) throws IOException {
        try (Stave store = open(ZSTD)) {
            putSecretsAmongDocuments(store);
            store.merge();
            putDocuments(store, 1, 500, 1500);
            store.merge();
            List<ListedSegment> both = compressedSegments(directory);
            assertEquals(dictionary(directory, both.get(0)), dictionary(directory, both.get(1)));
            deleteSecrets(store);
        }
        if (backgroundFirst) {
            try (Stave store = open(AUTOMATIC
                    .segmentLength(64 << 10)
                    .mergePolicy(MergePolicy.automatic().deadRatio(0.05)))) {
                settle(store);
                assertTrue(store.stats().space().deadBytes() < 100);
            }
        }
        assertMergeErasesSecrets();
    }

    @Tag("long")
    @Test
    void manualMergesEmptyAFullStore() {
        capacity = 2 << 20;
        Random random = new Random(1);
        try (Stave store = open(ZSTD)) {
            for (int kind = 1, full = 0; full < 6; kind++) {
                full += putUntilFull(store, random, kind) ? 1 : 0;
                store.merge();
            }
            for (double share : new double[] {0.001, 0.01, 0.5, 1}) {
                deleteSome(store, random, share, store::merge);
                store.merge();
                assertContents(store);
            }
        }
    }

    @Test
    void reserveCoversDeletesAfterTheNativeLibraryHasTakenItsPart() throws IOException {
        capacity = 64 << 20;
        createKinds(1);
        directory = directory.afterCrash(CrashState.everything());
        directory.truncate("RESERVE", directory.content("RESERVE").length - (1 << 20));
        GateDirectory full = new GateDirectory(directory);
        full.total(capacity);
        directory.fillDisk();
        try (Stave store = Engine.open(full, ZSTD, INLINE)) {
            delete(store, "key1");
            assertContents(store);
        }
    }

    @Test
    void decompressingLeavesRoomForDeletes() {
        createKinds(20);
        capacity = 2440 << 10; // just enough for the uncompressed values
        try (Stave store = open(NONE)) {
            String message =
                    assertThrows(StoreFullException.class, store::merge).getMessage();
            assertContents(store);
            List.copyOf(expected.keySet()).subList(0, 600).forEach(key -> delete(store, key));
            assertFalse(message.contains("write was undone"), message);
        }
    }

    @Test
    void stalledDecompressionIsReportedAndRetried() {
        createKinds(10);
        capacity = 1 << 20;
        try (Stave store = open(AUTOMATIC.compression(Compression.NONE))) {
            assertTrue(workUntilIdle(store) != Worker.UNTIL_WOKEN);
            assertTrue(store.health().describe().contains("stalled"), store.health()::describe);
            directory.capacity(1L << 30);
            workUntilIdle(store);
            assertFalse(store.health().describe().contains("stalled"), store.health()::describe);
            assertTrue(size(store) > capacity);
        }
    }

    /** Returns the delay until the next pass. */
    private static long workUntilIdle(Stave store) {
        return LongStream.generate(StoreInternals.backgroundMerge(store)::work)
                .limit(200)
                .filter(delay -> delay != 0)
                .findFirst()
                .orElseThrow();
    }

    @Tag("long")
    @Test
    void changingValuesOnASmallDisk() {
        runModel(1, 20);
    }

    @Tag("long")
    @Tag("proof")
    @ParameterizedTest
    @ValueSource(longs = {2, 3, 4, 5})
    void manyChangingValuesOnASmallDisk(long seed) {
        runModel(seed, 50);
    }

    /** Each open writes a new kind of value, some incompressible, and deletes older ones. */
    private void runModel(long seed, int kinds) {
        Random random = new Random(seed);
        capacity = 2 << 20;
        int rejected = 0;
        for (int kind = 1; kind <= kinds; kind++) {
            try (Stave store = open(AUTOMATIC)) {
                rejected += putUntilFull(store, random, kind) ? 1 : 0;
                deleteSome(store, random, random.nextInt(15) == 0 ? 0.6 : 0.02, () -> settle(store));
                if (random.nextInt(8) == 0) {
                    mergeManually(store);
                }
            }
            try (Stave store = open(AUTOMATIC)) {
                assertIdleStoreComesToRest(store);
                assertContents(store);
                // Rows that share a segment with many other kinds may not shrink.
                long uncompressed = 2100L * expected.size();
                assertTrue(size(store) <= 1.3 * uncompressed + (128 << 10), size(store) + " for " + uncompressed);
            }
        }
        assertTrue(rejected > 0, "the disk never filled up");
        try (Stave store = open(AUTOMATIC)) {
            deleteSome(store, random, 1, () -> settle(store));
            store.merge();
            assertTrue(size(store) < capacity / 32, size(store) + " bytes are left");
        }
    }

    /** Returns whether a put was rejected. */
    private boolean putUntilFull(Stave store, Random random, int kind) {
        boolean compressible = random.nextInt(3) > 0;
        try {
            for (int i = random.nextInt(600); i >= 0; i--) {
                put(
                        store,
                        "key" + random.nextInt(20_000),
                        compressible ? row(kind, i) : noise(random.nextLong(), 2000));
                if (i % 100 == 0) {
                    settle(store);
                }
            }
            return false;
        } catch (StoreFullException e) {
            return true;
        }
    }

    private void deleteSome(Stave store, Random random, double share, Runnable merge) {
        for (String key : List.copyOf(expected.keySet())) {
            if (random.nextDouble() < share) {
                try {
                    delete(store, key);
                } catch (StoreFullException e) {
                    merge.run(); // an inline store has no merge thread that the delete could wait for
                    delete(store, key);
                }
            }
        }
    }

    private static void mergeManually(Stave store) {
        long before = size(store);
        store.merge();
        assertTrue(size(store) <= 1.1 * before, size(store) + " after " + before);
    }

    private void assertIdleStoreComesToRest(Stave store) {
        long size = size(store);
        settle(store);
        long written = directory.log().stream()
                .filter(operation -> operation.kind() == Operation.Kind.WRITE
                        && operation.name().endsWith(".seg"))
                .mapToLong(Operation::length)
                .sum();
        assertTrue(written <= 2 * size, "an idle store of " + size + " bytes wrote " + written);
        int operations = directory.operations();
        settle(store);
        assertEquals(operations, directory.operations());
    }
}
