package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests stores whose processes exit before their background work is done. */
@ExtendWith(QuietLog.class)
class ShortLivedProcessesTest {

    /** So slow that no background round ever ends. */
    private static final MergePolicy STALLED = MergePolicy.automatic().bytesPerSecond(1);

    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).mergePolicy(STALLED);
    private static final Options BLOBS = OPTIONS.blobThreshold(1000).segmentLength(64 << 10);
    private static final int RUNS = 3 * CatchUp.MAX_SEGMENTS;
    private static final int VALUE_LENGTH = 25_000;
    private static final byte[] KEY = {1};

    @TempDir
    Path path;

    private void run(Options options, int times, int valueLength) {
        for (int i = 0; i < times; i++) {
            try (Stave store = Stave.open(path, options)) {
                // Several records, because a close cancels a round only between two.
                for (int put = 0; put < 4; put++) {
                    store.put(KEY, new byte[valueLength]);
                }
            }
        }
    }

    private int segments() {
        return path.toFile().list((parent, name) -> name.endsWith(".seg")).length;
    }

    private boolean hasBacklog() {
        return Files.exists(path.resolve(CatchUp.NAME));
    }

    @Test
    void shortRunsLeaveABoundedNumberOfSegments() {
        for (int i = 0; i < RUNS; i++) {
            run(OPTIONS, 1, VALUE_LENGTH);
            assertTrue(segments() <= 2 * CatchUp.MAX_SEGMENTS, segments() + " segments");
        }
    }

    @Test
    void largeWritesAreMergedAfterFewRuns() {
        run(OPTIONS.segmentLength(256 << 10), CatchUp.MAX_SEGMENTS, VALUE_LENGTH);

        assertTrue(segments() <= 2 * CatchUp.MIN_PROCESSES, segments() + " segments");
    }

    /** Inline stores load their keydir only when a call waits for it. */
    private Stave openWithoutLoading(Options options) throws IOException {
        return Engine.open(RealDirectory.open(path), options, INLINE);
    }

    private void createWithBlobAndImage() throws IOException {
        try (Stave store = openWithoutLoading(BLOBS)) {
            store.put(KEY, new byte[VALUE_LENGTH]);
            StoreInternals.saveImage(store);
        }
    }

    private int blobs() {
        return path.toFile().list((parent, name) -> name.endsWith(".blob")).length;
    }

    @Test
    void blobReplacedDuringTheKeydirLoadIsDeletedOnceNothingNeedsIt() throws IOException {
        createWithBlobAndImage();
        for (int run = 1; run <= 2; run++) { // the first finds the old blob in the image, the second in a hint
            try (Stave store = openWithoutLoading(BLOBS)) {
                assertEquals(Stave.NO_VERSION, store.putIfAbsent(KEY, new byte[VALUE_LENGTH]));
                try (Snapshot before = store.snapshot()) {
                    store.put(KEY, new byte[VALUE_LENGTH + run]);
                    assertEquals(VALUE_LENGTH + run - 1, before.get(KEY).length);
                }
                assertFalse(StoreInternals.keydirLoad(store).isComplete());
                try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
                    assertEquals(VALUE_LENGTH + run, reader.get(KEY).length);
                }
            }
            assertEquals(1, blobs());
        }
    }

    @Test
    void deletedAndExpiredBlobsCountTowardsACatchUp() throws IOException {
        createWithBlobAndImage();
        for (byte run = 0; run <= CatchUp.MIN_PROCESSES; run++) {
            Files.deleteIfExists(path.resolve(CatchUp.NAME)); // so that none of these catches up
            try (Stave store = openWithoutLoading(BLOBS)) {
                store.delete(new byte[] {run});
                store.put(
                        new byte[] {run, 0},
                        new byte[VALUE_LENGTH],
                        WriteOptions.defaults().expiry(Instant.EPOCH));
            }
        }
        assertTrue(blobs() > CatchUp.MIN_PROCESSES);
        Files.write(
                path.resolve(CatchUp.NAME),
                ByteBuffer.allocate(9).order(ByteOrder.LITTLE_ENDIAN).putLong(1).array());

        Stave.open(path, BLOBS).close();

        assertEquals(0, blobs());
    }

    @Test
    void restartOfOneBusyProcessDoesNotCatchUp() {
        run(OPTIONS, 4, VALUE_LENGTH);
        run(OPTIONS, 1, 1_500_000);
        assertTrue(hasBacklog());

        try (Stave store = Stave.open(path, OPTIONS)) {
            assertEquals(0, store.stats().merges().count());
        }
    }

    @Test
    void manualPolicyGetsAnImageButNoMergeIfEveryProcessIsKilled() throws IOException {
        SimulatedDirectory disk = new SimulatedDirectory();
        Options manual = OPTIONS.segmentLength(4096).mergePolicy(MergePolicy.manual());
        for (int i = 0; i < CatchUp.MAX_SEGMENTS; i++) {
            SimulatedProcess process = new SimulatedProcess(disk);
            Stave store = Engine.open(process, manual, EngineSettings.DEFAULT.withImageKeys(1));
            store.put(KEY, new byte[300]);
            assertEquals(0, store.stats().merges().count());
            process.kill();
            assertThrows(StaveException.class, store::close);
        }

        assertEquals(CompactKeydir.stripes(), KeydirImage.files(disk).size());
    }

    @Test
    void catchUpWaitsForTheMergeWindow() {
        Options nightly = OPTIONS.mergePolicy(STALLED.within(LocalTime.of(2, 0), LocalTime.of(4, 0)));
        run(nightly.clock(at(1)), 2 * CatchUp.MAX_SEGMENTS, VALUE_LENGTH);
        assertEquals(2 * CatchUp.MAX_SEGMENTS, segments());

        run(nightly.clock(at(3)), 1, VALUE_LENGTH);

        assertEquals(2, segments());
    }

    private static InstantSource at(int hour) {
        return InstantSource.fixed(LocalDateTime.of(2030, 1, 1, hour, 0)
                .atZone(ZoneId.systemDefault())
                .toInstant());
    }

    @Test
    void processThatFinishesItsMergesLeavesNothingToCatchUp() throws IOException {
        // Even stalled merges may remove segments that have nothing to copy.
        run(OPTIONS.mergePolicy(MergePolicy.manual()), 6, VALUE_LENGTH);
        Files.write(path.resolve(CatchUp.NAME), new byte[0]);

        try (Stave store = Stave.open(path)) {
            Background.await(() -> !hasBacklog());
            assertTrue(store.stats().merges().count() > 0);
        }
    }

    @Test
    void anyBacklogIsMergedWhenSpaceIsLow() throws IOException {
        run(OPTIONS, 6, VALUE_LENGTH);
        Files.write(path.resolve(CatchUp.NAME), new byte[0]);
        GateDirectory files = new GateDirectory(RealDirectory.open(path));
        files.usable(1 << 20);

        try (Stave store = Engine.open(files, OPTIONS, THREADED)) {
            assertEquals(1, store.stats().segments().size());
        }
    }

    @Test
    void failedCatchUpDoesNotFailTheOpen() throws IOException {
        run(OPTIONS.mergePolicy(MergePolicy.manual()), 2 * CatchUp.MAX_SEGMENTS, 10);
        Files.write(path.resolve(CatchUp.NAME), new byte[9]);
        GateDirectory files = new GateDirectory(RealDirectory.open(path));
        files.fail(FileOp.CREATE, GateDirectory::segment, new IOException("injected"));

        try (Stave store = Engine.open(files, OPTIONS, THREADED)) {
            assertEquals(10, store.get(KEY).length);
            assertTrue(store.health().describe().contains("injected"), store.health()::describe);
        }
    }
}
