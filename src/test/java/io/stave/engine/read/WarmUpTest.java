package io.stave.engine.read;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.InlineScheduler;
import io.stave.engine.common.Scheduler;
import io.stave.engine.common.WarmUpQueue;
import io.stave.engine.common.WarmUpSettings;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.TestNanoClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A store of four segments, all of whose pages are reported as cold. Rounds run on the thread that starts them. */
@DisabledOnOs(OS.WINDOWS)
class WarmUpTest {

    private static final int MISSES = 10;
    private static final int PIECE = 4096;
    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).segmentLength(64 << 10).mergePolicy(MergePolicy.manual());

    @TempDir
    Path path;

    private final TestNanoClock clock = new TestNanoClock();
    private final WarmUpQueue queue = new WarmUpQueue();

    /** The file of each whole piece that was read. */
    private final List<String> pieces = new CopyOnWriteArrayList<>();

    private volatile long spare = 1 << 30;
    private volatile long inactive;
    private volatile Runnable duringPiece = () -> {};
    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void fill() throws IOException {
        try (Stave writer = Stave.open(path, OPTIONS)) {
            IntStream.range(0, 240).forEach(i -> writer.put(new byte[] {(byte) i}, new byte[1000]));
        }
        open(OPTIONS, InlineScheduler.INSTANCE);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private GateDirectory coldDirectory() throws IOException {
        directory = new GateDirectory(RealDirectory.open(path));
        directory.resident(false);
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.READ && length == PIECE && queue.isRunning()) {
                pieces.add(name);
                duringPiece.run();
            }
        });
        return directory;
    }

    private EngineSettings settings(Scheduler scheduler) {
        return new EngineSettings(scheduler, Long.MAX_VALUE, clock, IndexSettings.DEFAULT)
                .withWarmUp(new WarmUpSettings(MISSES, PIECE, kept -> spare + Math.max(0, inactive - kept), queue));
    }

    private void open(Options options, Scheduler scheduler) throws IOException {
        if (store != null) {
            store.close();
        }
        store = Engine.open(coldDirectory(), options, settings(scheduler));
        store.stats(); // waits for the keydir
    }

    private static byte[] keyIn(int segment) {
        return new byte[] {(byte) (60 * segment - 30)};
    }

    @Test
    void recordCacheIsNotSearchedBetweenARoundAndTheNextMiss() throws IOException {
        open(OPTIONS.cacheBytes(1 << 20), InlineScheduler.INSTANCE);
        IntStream.range(0, MISSES).forEach(i -> store.get(new byte[] {(byte) i}));
        assertFalse(pieces.isEmpty());
        directory.resident(true);
        store.get(new byte[] {0});
        assertEquals(0, store.stats().cache().hits());
        directory.resident(false);
        miss(2, 1);
        store.get(new byte[] {0});
        assertEquals(1, store.stats().cache().hits());
    }

    private void miss(int segment, int times) {
        for (int i = 0; i < times; i++) {
            assertEquals(1000, store.get(keyIn(segment)).length);
        }
    }

    private long warmedBytes() {
        return store.stats().operations().warmUpBytes();
    }

    private long length(int segment) {
        return store.stats().segments().get(segment - 1).length();
    }

    @Test
    void missedSegmentsAreReadOnceWithTheMostMissedFirst() {
        miss(1, 3);
        miss(3, MISSES - 4);
        assertEquals(List.of(), pieces);
        miss(3, 1);
        assertEquals(
                List.of(SegmentNames.segment(3), SegmentNames.segment(1)),
                pieces.stream().distinct().toList());
        miss(2, 1);
        miss(1, 3 * MISSES);
        assertEquals(length(1) + length(2) + length(3), warmedBytes());
    }

    @Test
    void wholeStoreMustFitIntoHalfOfTheSpareMemory() {
        spare = 2 * store.stats().space().diskBytes() - 2;
        miss(1, MISSES);
        spare += 2;
        miss(1, MISSES);
        assertEquals(List.of(), pieces);
        clock.now += WarmUpTrigger.RETRY_NANOS;
        miss(1, MISSES);
        assertEquals(length(1), warmedBytes());
    }

    @Test
    void roundEndsWhenAnotherProcessTakesTheMemory() {
        duringPiece = () -> spare = length(1);
        miss(1, MISSES);
        assertEquals(WarmUpRound.PIECES_PER_MEMORY_CHECK - 1, pieces.size());
    }

    @Test
    void pagesThatTheRoundHasReadAreNotSpare() {
        long read = (WarmUpRound.PIECES_PER_MEMORY_CHECK - 1) * PIECE;
        inactive = 2 * (store.stats().space().diskBytes() - read);
        duringPiece = () -> spare = 0;
        miss(1, MISSES);
        assertEquals(read, warmedBytes());
    }

    @Test
    void cachedPiecesAreSkipped() {
        duringPiece = () -> directory.resident(true);
        miss(1, MISSES);
        assertEquals(PIECE, warmedBytes());
    }

    @Test
    void roundWaitsForThatOfAnotherStore() {
        queue.add(
                () -> {
                    miss(1, MISSES);
                    assertEquals(0, warmedBytes());
                    return true;
                },
                InlineScheduler.INSTANCE);
        assertEquals(length(1), warmedBytes());
    }

    @Test
    void storeThatIsNotReadyLetsOthersGoFirst() {
        queue.add(
                () -> {
                    miss(1, MISSES);
                    return warmedBytes() > 0;
                },
                InlineScheduler.INSTANCE);
        assertEquals(length(1), warmedBytes());
    }

    @Test
    void roundPausesOnlyWhileGetsMiss() {
        duringPiece = () -> {
            clock.now += 1000;
            if (pieces.size() <= 3) {
                CompletableFuture.runAsync(() -> miss(2, 1)).join();
            }
        };
        miss(1, MISSES);
        assertEquals(3 * 250, clock.slept);
    }

    @Test
    void optionTurnsItOff() throws IOException {
        open(OPTIONS.warmUp(false), InlineScheduler.INSTANCE);
        miss(1, 3 * MISSES);
        assertEquals(0, warmedBytes());
    }

    @Test
    void batchedReadsOfAReadOnlyStoreStartItToo() throws IOException {
        try (var reader = ReadOnlyEngine.open(coldDirectory(), OPTIONS, settings(InlineScheduler.INSTANCE))) {
            for (int i = 0; i < MISSES; i++) {
                assertEquals(2, reader.getAll(List.of(keyIn(1), keyIn(1))).size());
            }
            assertEquals(length(1), reader.stats().operations().warmUpBytes());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void stalledRoundDelaysNeitherAMergeNorACloseAndEndsAfterIt(boolean merge) throws Exception {
        open(OPTIONS, Scheduler.SHARED);
        Gate disk = new Gate();
        duringPiece = disk::pass;
        try {
            miss(1, MISSES);
            disk.awaitArrivals(1);
            if (merge) {
                store.merge(List.of(1L));
                Background.await(() -> Files.notExists(path.resolve(SegmentNames.segment(1))));
            } else {
                store.close();
                assertEquals(0, directory.mappings());
            }
        } finally {
            disk.open();
        }
        Background.await(() -> !queue.isRunning());
        assertEquals(1, pieces.size());
    }

    private void scan(ReadOnlyStave reader, int times) {
        for (int i = 0; i < times; i++) {
            assertEquals(240, reader.range(null, null).keys().stream().count());
        }
    }

    @Test
    void scansWarmTheHintsAloneAndOnlyIfAllOfThemFit() throws IOException {
        long hintBytes = 0;
        for (SegmentStats segment : store.stats().segments()) {
            hintBytes += Files.size(path.resolve(HintFile.name(segment.id())));
        }
        try (var reader = ReadOnlyEngine.open(coldDirectory(), OPTIONS, settings(InlineScheduler.INSTANCE))) {
            spare = hintBytes / 2;
            scan(reader, MISSES);
            assertEquals(0, reader.stats().operations().warmUpBytes());

            spare = hintBytes;
            clock.now += WarmUpTrigger.RETRY_NANOS;
            scan(reader, MISSES);
            long read = reader.stats().operations().warmUpBytes();
            assertTrue(read > hintBytes * 3 / 4 && read <= hintBytes, read + " of " + hintBytes + " bytes");
        }
    }

    @Test
    void roundOfHintsPausesWhileGetsMiss() throws IOException {
        try (var reader = ReadOnlyEngine.open(coldDirectory(), OPTIONS, settings(InlineScheduler.INSTANCE))) {
            List<String> hints = new ArrayList<>();
            directory.rule((operation, name, position, length) -> {
                if (operation == FileOp.READ && name.endsWith(".hint") && queue.isRunning()) {
                    hints.add(name);
                    clock.now += 1000;
                    CompletableFuture.runAsync(() -> reader.get(keyIn(2))).join();
                }
            });
            scan(reader, MISSES);
            assertTrue(hints.size() > 1, hints::toString);
            assertEquals(250L * hints.size(), clock.slept);
        }
    }
}
