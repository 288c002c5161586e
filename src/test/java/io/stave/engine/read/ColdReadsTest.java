package io.stave.engine.read;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the loading of records that are not in the page cache, and how often residency is checked. */
class ColdReadsTest {

    private static final int LENGTH = 1 << 20;

    private final Pages pages = new Pages();
    private final ColdReads cold = new ColdReads();
    private final List<Long> reads = new ArrayList<>();

    /** A mapping whose page residency the test controls. */
    private final class Pages implements Mapping {
        boolean resident = true;
        boolean estimated;
        int residencyChecks;
        BooleanSupplier readResult = () -> true;

        @Override
        public boolean estimatesResidency() {
            return estimated;
        }

        @Override
        public boolean readFile(ByteBuffer target, int offset) {
            reads.add((long) offset);
            reads.add((long) target.remaining());
            return readResult.getAsBoolean();
        }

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
        public void release() {}
    }

    private void read(int times) {
        for (int i = 0; i < times; i++) {
            if (cold.isCold(pages, 1000, 500)) {
                cold.fetch(pages, 1000, 500);
            }
        }
    }

    @Test
    void pageCacheIsRarelyCheckedWhenAllRecordsAreCached() {
        read(ColdReads.FIRST_CHECKS);
        assertEquals(ColdReads.FIRST_CHECKS, pages.residencyChecks, "the first reads are all checked");
        read(10 * ColdReads.SAMPLE_PERIOD);
        assertEquals(ColdReads.FIRST_CHECKS + 10, pages.residencyChecks);
        assertEquals(List.of(), reads);
    }

    @Test
    void cacheMissLoadsOnlyTheRequestedRecord() {
        pages.resident = false;
        read(1);
        assertEquals(List.of(1000L, 500L), reads);
    }

    /** Asserts that the next {@code times} reads are all checked, and that only sampling follows. */
    private void assertResidencyChecks(int times) {
        pages.resident = true;
        pages.residencyChecks = 0;
        read(times);
        assertEquals(times, pages.residencyChecks);
        read(times == 0 || pages.estimated ? ColdReads.SAMPLE_PERIOD : ColdReads.ALERT_SAMPLE_PERIOD);
        assertTrue(pages.residencyChecks <= times + 1, () -> (pages.residencyChecks - times) + " more");
    }

    private void readUntilOneIsFoundCold() {
        pages.resident = false;
        int found = reads.size();
        for (int i = 0; i < ColdReads.SAMPLE_PERIOD && reads.size() == found; i++) {
            read(1);
        }
        assertEquals(found + 2, reads.size(), "the sampled read detects the cache miss");
    }

    @Test
    void sampledCacheMissEnablesTheMaximumResidencyChecks() {
        read(ColdReads.FIRST_CHECKS);
        readUntilOneIsFoundCold();
        assertResidencyChecks(ColdReads.MAX_CHECKS);
    }

    @Test
    void readerWithEarlierMissesSamplesMoreOftenForALimitedTime() {
        read(ColdReads.FIRST_CHECKS);
        readUntilOneIsFoundCold();
        pages.resident = true;
        read(ColdReads.MAX_CHECKS);

        pages.residencyChecks = 0;
        read(ColdReads.ALERT_SAMPLES * ColdReads.ALERT_SAMPLE_PERIOD);
        assertEquals(ColdReads.ALERT_SAMPLES, pages.residencyChecks);
        read(10 * ColdReads.SAMPLE_PERIOD);
        assertEquals(ColdReads.ALERT_SAMPLES + 10, pages.residencyChecks);
    }

    @Test
    void eachCacheMissAddsAFixedNumberOfResidencyChecks() {
        pages.resident = false;
        read(3);
        assertResidencyChecks(ColdReads.FIRST_CHECKS + 3 * ColdReads.CHECKS_AFTER_COLD);
    }

    @Test
    void residencyChecksAfterCacheMissesAreCapped() {
        for (int i = 0; i < 1000; i++) {
            pages.resident = true;
            read(10);
            readUntilOneIsFoundCold();
        }
        assertResidencyChecks(ColdReads.MAX_CHECKS);
    }

    /** A thread that went back to sampling between them would miss hundreds for each one it found. */
    @Test
    void infrequentCacheMissesAreAllDetected() {
        for (int i = 0; i < 1000; i++) {
            pages.resident = true;
            read(ColdReads.CHECKS_AFTER_COLD - 1);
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
        assertNull(cold.fetch(pages, 100, 150_000));
        assertEquals(List.of(100L, 65_536L, 65_636L, 65_536L, 131_172L, 18_928L), reads);
    }

    @Test
    void coldWorkloadSkipsMostChecksUntilItIsCached() {
        pages.resident = false;
        int count = ColdReads.COLD_THRESHOLD + 100 * ColdReads.COLD_SAMPLE_PERIOD;
        read(count);
        assertEquals(ColdReads.COLD_THRESHOLD + 100, pages.residencyChecks);
        assertEquals(2 * count, reads.size());

        pages.resident = true;
        assertFalse(cold.isCold(pages, 0, ColdReads.MAX_COPY + 1), "a long record is always worth a check");
        read(Integer.SIZE * ColdReads.COLD_SAMPLE_PERIOD);
        reads.clear();
        read(1000);
        assertEquals(List.of(), reads);
    }

    @Test
    void oneSlowSampleCausesFewChecksWhereResidencyIsEstimated() {
        pages.estimated = true;
        read(ColdReads.FIRST_CHECKS);
        readUntilOneIsFoundCold();
        assertResidencyChecks(ColdReads.CHECKS_AFTER_COLD);
    }

    @Test
    void newThreadInheritsTheStatisticsOfItsStripe() throws Exception {
        read(ColdReads.FIRST_CHECKS);
        readInNewThread(true, 10);
        assertEquals(ColdReads.FIRST_CHECKS, pages.residencyChecks);
    }

    @Test
    void coldReaderDoesNotSlowDownTheReaderOfAHotSet() throws Exception {
        read(ColdReads.FIRST_CHECKS);
        pages.resident = false;
        readInNewThread(false, 2 * ColdReads.SAMPLE_PERIOD);
        reads.clear();
        assertResidencyChecks(0);
        assertEquals(List.of(), reads);
    }

    private void readInNewThread(boolean sameStripe, int times) throws InterruptedException {
        Thread thread;
        do {
            thread = new Thread(() -> read(times));
        } while (((thread.getId() - Thread.currentThread().getId()) % ColdReads.STRIPES == 0) != sameStripe);
        thread.start();
        thread.join();
    }

    @Test
    void failedReadFallsBackToTheMapping() {
        pages.readResult = () -> false;
        assertNull(cold.fetch(pages, 100, 500));
        assertNull(cold.fetch(pages, 100, 150_000));
        assertEquals(List.of(100L, 500L, 100L, 65_536L), reads);
    }

    @Test
    void outOfMemorySuspendsResidencyChecks() {
        pages.resident = false;
        pages.readResult = () -> {
            throw new OutOfMemoryError("Cannot reserve 4096 bytes of direct buffer memory");
        };
        read(2 * ColdReads.SAMPLE_PERIOD);
        assertEquals(1, pages.residencyChecks);
        assertEquals(List.of(1000L, 500L), reads);
    }

    /** An update reads its record twice, and only the first read can be cold. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void samplingDetectsCacheMissesWhenEachRecordIsReadTwice(int phase) {
        read(ColdReads.FIRST_CHECKS + phase);
        for (int i = 0; i < ColdReads.SAMPLE_PERIOD; i++) {
            pages.resident = false;
            read(1);
            pages.resident = true;
            read(1);
        }
        assertFalse(reads.isEmpty());
    }

    /** Needs a file system that evicts pages on request. */
    @Test
    void onlyTheRecordsPagesEnterThePageCache(@TempDir Path path) throws Exception {
        byte[] bytes = new byte[32 << 20];
        new Random(1).nextBytes(bytes);
        Files.write(path.resolve("file"), bytes);
        assumeTrue(evict(path.resolve("file")), "requires a dd that can evict a file from the page cache");
        try (StoreDirectory real = RealDirectory.open(path);
                ReadableFile file = real.open("file")) {
            Mapping mapping = file.map(bytes.length);
            try {
                int at = 16 << 20;
                assumeFalse(
                        mapping.resident(at, 1000), "this platform does not report residency or does not evict pages");
                assertArrayEquals(Arrays.copyOfRange(bytes, at, at + 1000), cold.fetch(mapping, at, 1000));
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
