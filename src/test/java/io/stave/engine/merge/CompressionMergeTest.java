package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests when merges compress and decompress, with which dictionary, and what that does to the files. */
class CompressionMergeTest extends CompressedStores {

    private static final int VERSION_OFFSET = 8;

    private SimulatedDirectory directory = new SimulatedDirectory();

    private Stave open(Options options) {
        directory = directory.afterCrash(CrashState.everything());
        return Engine.open(directory, options, INLINE);
    }

    private void createCompressed() {
        try (Stave store = open(ZSTD)) {
            putDocuments(store, 1, 0, 1000);
            store.merge();
        }
    }

    private static void runBackgroundMerges(Stave store) {
        for (int rounds = 0; StoreInternals.backgroundMerge(store).work() == 0; rounds++) {
            assertTrue(rounds < 100, "merging does not terminate");
        }
    }

    /** The format versions of the MANIFEST and the segments. */
    private Set<Integer> versions() throws IOException {
        Set<Integer> versions = new HashSet<>();
        SimulatedDirectory files = directory.afterCrash(CrashState.everything()); // the store may have closed it
        for (String name : files.list()) {
            if (name.equals("MANIFEST") || name.endsWith(".seg")) {
                versions.add((int) files.content(name)[VERSION_OFFSET]);
            }
        }
        return versions;
    }

    @Test
    void mergeCompressesEarlierWritesOnceAndLeavesNoGarbage() throws IOException {
        try (Stave store = open(DEFAULT)) {
            putDocuments(store, 1, 0, 1000);
            store.merge();
        }
        assertEquals(Set.of(1), versions());
        long live;
        try (Stave store = open(ZSTD)) {
            long before = store.stats().space().diskBytes();
            store.merge();
            ListedSegment output = compressedSegments(directory).get(0);
            assertTrue(output.length() < before / 3, output + " of " + before);
            assertEquals(before, output.compression().uncompressedLength(output.length()));
            assertEquals(0, store.stats().space().deadBytes());
            assertTrue(store.planMerge().isEmpty());
            assertContents(store);
            live = store.stats().space().liveBytes();
        }
        assertEquals(Set.of(2), versions());
        try (Stave store = open(DEFAULT)) {
            assertEquals(live, store.stats().space().liveBytes());
            assertContents(store);
        }
    }

    @Test
    void turningItOffRestoresTheOldFormat() throws IOException {
        createCompressed();
        try (Stave store = open(NONE)) {
            long needed = store.planMerge().liveBytes();
            MergeReport report = store.merge();
            assertTrue(report.bytesReclaimed() < 0, report::toString);
            assertTrue(needed >= report.bytesWritten(), needed + " bytes planned for " + report);
            assertContents(store);
        }
        assertEquals(Set.of(1), versions());
    }

    @Test
    void storeStaysCompressedWithoutTheOption() throws IOException {
        createCompressed();
        try (Stave store = open(DEFAULT)) {
            putDocuments(store, 1, 500, 1500);
            store.merge();
            assertContents(store);
        }
        assertEquals(Set.of(2), versions());
    }

    @Test
    void backgroundMergesConvertSealedSegmentsInBothDirections() throws IOException {
        try (Stave store = open(DEFAULT.segmentLength(32 << 10))) {
            putDocuments(store, 1, 0, 1000);
        }
        for (Compression compression : List.of(Compression.ZSTD, Compression.NONE)) {
            Options options = DEFAULT.segmentLength(32 << 10).mergePolicy(MergePolicy.automatic());
            try (Stave store = open(options.compression(compression))) {
                runBackgroundMerges(store);
                assertContents(store);
            }
            assertEquals(Set.of(compression == Compression.ZSTD ? 2 : 1), versions());
        }
    }

    @Test
    void compressionWaitsUntilItIsReady() throws IOException {
        AtomicBoolean ready = new AtomicBoolean();
        try (Stave store = open(DEFAULT.compression(Compression.ZSTD, ready::get))) {
            putDocuments(store, 1, 0, 100);
            putDocuments(store, 1, 0, 10);
            assertFalse(store.merge().isEmpty());
            assertEquals(Set.of(1), versions());
            ready.set(true);
            store.merge();
            assertEquals(1, compressedSegments(directory).size());
        }
    }

    @Test
    void idleStoreStartsToCompressOnceItIsReady() {
        try (Stave store = open(DEFAULT)) {
            putDocuments(store, 1, 0, 100);
        }
        AtomicBoolean ready = new AtomicBoolean();
        AtomicInteger checks = new AtomicInteger();
        Options options = DEFAULT.mergePolicy(MergePolicy.automatic()).compression(Compression.ZSTD, () -> {
            boolean result = ready.get();
            checks.incrementAndGet();
            return result;
        });
        try (Stave store = Engine.open(directory.afterCrash(CrashState.everything()), options, THREADED)) {
            long before = store.stats().space().liveBytes();
            Background.await(() -> checks.get() > 2); // the merge thread has planned its first pass
            ready.set(true);
            Background.await(() -> store.stats().space().liveBytes() < before * 3 / 4);
            assertContents(store);
        }
    }

    @Test
    void tinyAndIncompressibleValuesAndBlobsAreStoredAsTheyAre() throws IOException {
        try (Stave store = open(ZSTD.blobThreshold(1000))) {
            for (int i = 0; i < 500; i++) {
                put(store, "tiny" + i, new byte[i % 32]);
                put(store, "noise" + i, noise(i * 7919L, 500));
            }
            put(store, "blob", new byte[5000]);
            store.merge();
            ListedSegment output = compressedSegments(directory).get(0);
            assertEquals(0, output.compression().savedBytes());
            assertEquals(0, dictionary(directory, output).length());
            assertTrue(store.planMerge().isEmpty());
            assertContents(store);
        }
    }

    @Test
    void dictionaryIsKeptWhileItFitsAndReplacedWhenItDoesNot() throws IOException {
        try (Stave store = open(ZSTD)) {
            for (int round = 0; round < 3; round++) {
                putDocuments(store, round < 2 ? 1 : 2, 1000 * round, 1000 * round + 1000);
                store.merge();
            }
            List<ListedSegment> outputs = compressedSegments(directory);
            assertEquals(3, outputs.size());
            assertSame(dictionary(directory, outputs.get(0)), dictionary(directory, outputs.get(1)));
            assertNotSame(dictionary(directory, outputs.get(1)), dictionary(directory, outputs.get(2)));
            for (ListedSegment output : outputs) {
                assertTrue(output.compression().savedBytes() > 2 * output.length(), output::toString);
            }

            // Segments of one kind are combined, and different kinds stay apart.
            for (int i = 0; i < 3000; i += 1000) {
                put(store, "key" + i, new byte[0]);
            }
            store.merge();
            assertEquals(2, compressedSegments(directory).size());
            assertEquals(0, store.stats().space().deadBytes());
            assertContents(store);
        }
    }

    @Test
    void decompressingWithoutRoomFailsAndChangesNothing() throws IOException {
        createExpandingTo4MiB();
        try (Stave store = open(NONE)) {
            directory.capacity(2 << 20);
            assertThrows(StoreFullException.class, store::merge);
            assertEquals(Set.of(2), versions());
            assertContents(store);
        }
    }

    @Test
    void backgroundMergeWithoutRoomToDecompressStillReclaimsGarbage() throws IOException {
        createExpandingTo4MiB();
        try (Stave store = open(NONE.segmentLength(64 << 10).mergePolicy(MergePolicy.automatic()))) {
            directory.capacity(2 << 20);
            long before = compressedSegments(directory).get(0).length();
            for (int i = 0; i < 300; i++) {
                store.delete(bytes("key" + i));
                expected.remove("key" + i);
            }
            runBackgroundMerges(store);
            long after = compressedSegments(directory).stream()
                    .mapToLong(ListedSegment::length)
                    .sum();
            assertTrue(after > 0 && after < before / 2, after + " of " + before);
            assertContents(store);
        }
    }

    private void createExpandingTo4MiB() {
        try (Stave store = open(DEFAULT)) {
            for (int i = 0; i < 400; i++) {
                byte[] value = new byte[10 << 10];
                System.arraycopy(noise(i * 7919L, 200), 0, value, 0, 200);
                put(store, "key" + i, value);
            }
        }
        try (Stave store = open(ZSTD)) {
            store.merge();
        }
    }
}
