package io.stave.engine.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.LogFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the loading of records that are not in the page cache, and how often residency is checked. */
class ColdPageLoaderTest {

    private static final int LENGTH = 1 << 20;

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final Pages pages = new Pages();
    private final Segment segment = Segment.sealed(LogFile.STORE, 1, pages, LENGTH, 0, 1, 1, false);
    private final ColdPageLoader cold = new ColdPageLoader();
    private final List<Long> reads = new ArrayList<>();

    /** A mapping whose page residency the test controls. */
    private static final class Pages implements Mapping {
        boolean resident = true;
        int residencyChecks;

        @Override
        public boolean resident(int offset, int length) {
            residencyChecks++;
            return resident;
        }

        @Override
        public ByteBuffer buffer() {
            throw new AssertionError("unexpected access to the mapping");
        }

        @Override
        public int length() {
            return LENGTH;
        }

        @Override
        public ByteBuffer lend(int offset, int length) {
            throw new AssertionError("unexpected access to the mapping");
        }

        @Override
        public void endLoan() {}

        @Override
        public void release() {}
    }

    private ColdPageLoaderTest() {
        disk.damage(segment.name(), new byte[LENGTH]);
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.READ) {
                reads.add(position);
                reads.add((long) length);
            }
        });
    }

    private void read(int times) {
        for (int i = 0; i < times; i++) {
            cold.before(directory, segment, 1000, 500);
        }
    }

    @Test
    void pageCacheIsRarelyCheckedWhenAllRecordsAreCached() {
        read(ColdPageLoader.FIRST_CHECKS);
        assertEquals(ColdPageLoader.FIRST_CHECKS, pages.residencyChecks, "the first reads are all checked");
        read(10 * ColdPageLoader.SAMPLE_PERIOD);
        assertEquals(ColdPageLoader.FIRST_CHECKS + 10, pages.residencyChecks);
        assertEquals(0, directory.count(FileOp.OPEN, name -> true));
    }

    @Test
    void cacheMissLoadsOnlyTheRequestedRecord() {
        pages.resident = false;
        read(1);
        assertEquals(List.of(1000L, 500L), reads);
        assertEquals(List.of(), disk.leaks());
    }

    /** Asserts that the next {@code times} reads are all checked, and that only sampling follows. */
    private void assertResidencyChecks(int times) {
        pages.resident = true;
        pages.residencyChecks = 0;
        read(times);
        assertEquals(times, pages.residencyChecks);
        read(ColdPageLoader.SAMPLE_PERIOD);
        assertTrue(pages.residencyChecks <= times + 1, () -> (pages.residencyChecks - times) + " more");
    }

    private void readUntilOneIsFoundCold() {
        pages.resident = false;
        int found = reads.size();
        for (int i = 0; i < ColdPageLoader.SAMPLE_PERIOD && reads.size() == found; i++) {
            read(1);
        }
        assertEquals(found + 2, reads.size(), "the sampled read detects the cache miss");
    }

    @Test
    void sampledCacheMissEnablesTheMaximumResidencyChecks() {
        read(ColdPageLoader.FIRST_CHECKS);
        readUntilOneIsFoundCold();
        assertResidencyChecks(ColdPageLoader.MAX_CHECKS);
    }

    @Test
    void eachCacheMissAddsAFixedNumberOfResidencyChecks() {
        pages.resident = false;
        read(3);
        assertResidencyChecks(ColdPageLoader.FIRST_CHECKS + 3 * ColdPageLoader.CHECKS_AFTER_COLD);
    }

    @Test
    void residencyChecksAfterCacheMissesAreCapped() {
        pages.resident = false;
        read(1000);
        assertResidencyChecks(ColdPageLoader.MAX_CHECKS);
    }

    /** A thread that went back to sampling between them would miss hundreds for each one it found. */
    @Test
    void infrequentCacheMissesAreAllDetected() {
        for (int i = 0; i < 1000; i++) {
            pages.resident = true;
            read(ColdPageLoader.CHECKS_AFTER_COLD - 1);
            pages.resident = false;
            if (i == 0) {
                readUntilOneIsFoundCold();
            } else {
                read(1);
            }
            assertEquals(2 * (i + 1), reads.size());
        }
    }

    @Test
    void largeUncachedRecordIsPrefetchedInChunks() {
        pages.resident = false;
        cold.before(directory, segment, 100, 150_000);
        assertEquals(List.of(100L, 65_536L, 65_636L, 65_536L, 131_172L, 18_928L), reads);
    }

    @Test
    void prefetchStopsAtEndOfFile() {
        pages.resident = false;
        cold.before(directory, segment, LENGTH - 10, 20);
        assertEquals(4, reads.size(), "one read for the remaining bytes, and one for end of file");
    }

    @Test
    void prefetchIgnoresIoErrors() {
        pages.resident = false;
        directory.fail(FileOp.READ, name -> true, new IOException("Input/output error"));
        read(1);
        assertEquals(1, pages.residencyChecks);
        directory.fail(FileOp.OPEN, name -> true, new IOException("Too many open files"));
        read(1);
        assertEquals(2, pages.residencyChecks, "residency checks continue");
    }

    @Test
    void outOfMemoryDisablesResidencyChecks() {
        pages.resident = false;
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.READ) {
                throw new OutOfMemoryError("Cannot reserve 4096 bytes of direct buffer memory");
            }
        });
        read(2 * ColdPageLoader.SAMPLE_PERIOD);
        assertEquals(1, pages.residencyChecks);
        assertEquals(1, directory.count(FileOp.OPEN, name -> true));
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void everyKindOfPointReadPrefetchesUncachedRecords() {
        GateDirectory cold = new GateDirectory(new SimulatedDirectory());
        cold.resident(false);
        byte[] key = {1};
        Instant later = Instant.now().plusSeconds(1000);
        try (Stave store = Engine.open(cold, Options.defaults(), true)) {
            long version = store.put(key, new byte[100], WriteOptions.defaults().expiry(later));
            List<Runnable> all = List.of(
                    () -> assertNotNull(store.get(key)),
                    () -> assertNotNull(store.getEntry(key)),
                    () -> assertNotNull(store.read(key, (value, itsVersion) -> value.remaining())),
                    () -> assertTrue(store.contains(key)),
                    () -> store.delete(key, version));
            // The thread's history from other tests determines when it first samples.
            int opened = cold.count(FileOp.OPEN, GateDirectory::segment);
            for (int i = 0;
                    i < ColdPageLoader.SAMPLE_PERIOD && cold.count(FileOp.OPEN, GateDirectory::segment) == opened;
                    i++) {
                assertNotNull(store.get(key));
            }
            for (int i = 0; i < all.size(); i++) {
                int before = cold.count(FileOp.OPEN, GateDirectory::segment);
                all.get(i).run();
                assertEquals(before + 1, cold.count(FileOp.OPEN, GateDirectory::segment), "read " + i);
            }
        }
    }

    /** An update reads its record twice, and only the first read can be cold. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void samplingDetectsCacheMissesWhenEachRecordIsReadTwice(int phase) {
        read(ColdPageLoader.FIRST_CHECKS + phase);
        for (int i = 0; i < ColdPageLoader.SAMPLE_PERIOD; i++) {
            pages.resident = false;
            read(1);
            pages.resident = true;
            read(1);
        }
        assertFalse(reads.isEmpty());
    }

    @Test
    void snapshotRangeAndReadOnlyReadsPrefetchUncachedRecords() {
        SimulatedDirectory files = new SimulatedDirectory();
        GateDirectory cold = new GateDirectory(files);
        cold.resident(false);
        byte[] key = {1};
        try (Stave store = Engine.open(cold, Options.defaults(), true)) {
            store.put(key, new byte[10_000]);
            try (Snapshot snapshot = store.snapshot()) {
                assertLoads(cold, "snapshot get", () -> snapshot.get(key));
                assertLoads(cold, "snapshot range", () -> snapshot.prefix(key)
                        .entries()
                        .next());
            }
            assertLoads(cold, "range", () -> store.prefix(key).entries().next());
            assertLoads(cold, "reader", () -> store.openReader(key).close());
        }
        GateDirectory other = new GateDirectory(files.afterCrash(CrashState.everything()));
        other.resident(false);
        try (ReadOnlyStave store = ReadOnlyEngine.open(other, Options.defaults(), true)) {
            assertLoads(other, "read-only get", () -> store.get(key));
            assertLoads(
                    other, "read-only range", () -> store.prefix(key).entries().next());
        }
    }

    /** Expects the record of 10,000 bytes to be read through a channel, once sampling has found it cold. */
    private static void assertLoads(GateDirectory cold, String path, Runnable read) {
        for (int i = 0; i < ColdPageLoader.SAMPLE_PERIOD; i++) {
            read.run();
        }
        AtomicBoolean loaded = new AtomicBoolean();
        cold.rule((act, name, position, length) -> {
            if (act == FileOp.READ && GateDirectory.segment(name) && length > 10_000) {
                loaded.set(true);
            }
        });
        read.run();
        assertTrue(loaded.get(), path);
    }

    /** Needs a file system that evicts pages on request. */
    @Test
    void onlyTheRecordsPagesEnterThePageCache(@TempDir Path path) throws Exception {
        byte[] bytes = new byte[32 << 20];
        new Random(1).nextBytes(bytes);
        Files.write(path.resolve(segment.name()), bytes);
        assumeTrue(evict(path.resolve(segment.name())), "requires a dd that can evict a file from the page cache");
        try (StoreDirectory real = RealDirectory.open(path);
                ReadableFile file = real.open(segment.name())) {
            Mapping mapping = file.map(bytes.length);
            try {
                int at = 16 << 20;
                assumeFalse(
                        mapping.resident(at, 1000), "this platform does not report residency or does not evict pages");
                Segment there = Segment.sealed(LogFile.STORE, 1, mapping, bytes.length, 0, 1, 1, false);
                cold.before(real, there, at, 1000);
                assertTrue(mapping.resident(at, 1000));
                assertFalse(mapping.resident(at - (64 << 10), 1000), "no earlier page is loaded");
                assertFalse(mapping.resident(at + (64 << 10), 1000), "no later page is loaded");
            } finally {
                mapping.release();
            }
        }
    }

    private static boolean evict(Path file) throws InterruptedException {
        try {
            Process dd = new ProcessBuilder(
                            "dd", "of=" + file, "oflag=nocache", "conv=notrunc,fdatasync", "count=0", "status=none")
                    .inheritIO()
                    .start();
            return dd.waitFor(600, TimeUnit.SECONDS) && dd.exitValue() == 0;
        } catch (IOException e) {
            return false;
        }
    }
}
