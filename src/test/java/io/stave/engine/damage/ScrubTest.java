package io.stave.engine.damage;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.cli.CommandResult;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.ScrubSettings;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.scrub.ScrubState;
import io.stave.engine.format.scrub.ScrubState.Cursor;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestNanoClock;
import io.stave.engine.support.TestSettings;
import io.stave.engine.support.TestThreads;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** The store has several sealed segments and a blob, each of which takes several steps. Key 0 has a dead record. */
@ExtendWith(QuietLog.class)
class ScrubTest {

    private static final Duration PERIOD = Options.defaults().scrubPeriod();
    private static final int STEP_BYTES = 8 << 10;
    private static final int KEYS = 200;
    private static final byte[] BLOB_KEY = {1, 1};

    private final TestNanoClock clock = new TestNanoClock();
    private final List<String> reported = new CopyOnWriteArrayList<>();
    private final EngineSettings settings =
            TestSettings.inline(clock).withScrub(new ScrubSettings(ScrubSettings.DEFAULT.delayNanos(), STEP_BYTES));

    private Options options = Options.defaults()
            .segmentLength(64 << 10)
            .blobThreshold(2000)
            .blobChunkLength(4096)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual())
            .listener(new StoreListener() {
                @Override
                public void corrupted(CorruptionException damage) {
                    reported.add(damage.file());
                }
            });

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void fill() throws IOException {
        open();
        for (int i = 0; i < KEYS; i++) {
            store.put(new byte[] {(byte) i}, new byte[1000]);
        }
        store.put(new byte[1], new byte[1]);
        store.put(BLOB_KEY, new byte[50_000]);
        reopen();
    }

    @AfterEach
    void close() {
        store.close();
    }

    @Test
    void intactStoreIsVerifiedOncePerPeriod() {
        run(PERIOD.dividedBy(2));
        assertNull(store.health().scrubAge(), "the pass is spread over the period");
        run(PERIOD.dividedBy(2));
        assertNotNull(store.health().scrubAge());
        int opens = blobOpens();
        assertTrue(opens > 1);
        run(PERIOD);
        assertEquals(2 * opens, blobOpens());
        assertEquals(List.of(), reported);
    }

    @Test
    void flippedBitInASegmentIsReportedEverywhere() throws IOException {
        String file = file(".seg", 1);
        flip(file, 60_000);
        assertFinds(file);
        assertEquals(1, store.stats().damage().segments());
        assertTrue(store.health().describe().contains(file));
    }

    @Test
    void damagedDeadRecordIsFoundAndMergedAway() throws IOException {
        String file = file(".seg", 0);
        flip(file, 500);
        assertFinds(file);
        store.merge();
        assertEquals(0, store.stats().damage().segments());
        assertArrayEquals(new byte[1], store.get(new byte[1]));
    }

    @Test
    void passGoesOnAfterDamageAndFindsMoreInABlob() throws IOException {
        flip(file(".seg", 0), 20);
        flip(file(".blob", 0), 49_999);
        assertFinds(file(".seg", 0), file(".blob", 0));
        assertEquals(1, store.stats().damage().blobs());
    }

    @Test
    void truncatedBlobIsReported() throws IOException {
        String file = file(".blob", 0);
        Files.write(path.resolve(file), Arrays.copyOf(Files.readAllBytes(path.resolve(file)), 30_000));
        assertFinds(file);
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "a mapped file cannot be truncated")
    void truncatedSegmentIsReported() throws IOException {
        String file = file(".seg", 1);
        directory.truncate(file, 30_000);
        assertFinds(file);
    }

    @Test
    void missingBlobIsReported() throws IOException {
        String file = file(".blob", 0);
        Files.delete(path.resolve(file));
        assertFinds(file);
    }

    @Test
    void filesThatAreDeletedDuringAPassAreNoDamage() throws IOException {
        run(Duration.ofHours(1));
        String segment = file(".seg", 0);
        store.delete(BLOB_KEY);
        store.merge();
        store.sync();
        assertFalse(Files.exists(path.resolve(segment)));
        assertFinds();
    }

    @Test
    void segmentThatIsMergedJustBeforeItsReadIsNoDamage() throws IOException {
        String segment = file(".seg", 0);
        AtomicBoolean armed = new AtomicBoolean(true);
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.OPEN && name.equals(segment) && armed.getAndSet(false)) {
                store.merge();
            }
        });
        assertFinds();
        assertFalse(Files.exists(path.resolve(segment)));
    }

    @Test
    void passContinuesInsideASegmentAfterAReopen() throws IOException {
        run(Duration.ofHours(1));
        Cursor before = state().cursor();
        assertTrue(before.offset() > STEP_BYTES);
        reopen();
        flip(file(".seg", 0), 500);
        assertFinds();
        run(PERIOD);
        assertEquals(List.of(file(".seg", 0)), reported, "the next pass begins at the start");
    }

    @Test
    void digestCoversTheStepsOfEarlierProcesses() throws IOException {
        run(Duration.ofHours(1));
        reopenWithCursor(at -> new Cursor(at.fileId(), at.fingerprint(), at.offset(), at.digest() + 1));
        assertFinds(file(".seg", 0));
    }

    @Test
    void cursorInAnotherFileOfTheSameIdIsIgnored() throws IOException {
        run(Duration.ofHours(1));
        reopenWithCursor(at -> new Cursor(at.fileId(), at.fingerprint() + 1, at.offset() + 1, 0));
        assertFinds();
    }

    @Test
    void progressIsSavedWithoutAClose() throws IOException {
        run(PERIOD.dividedBy(2));
        assertEquals(
                state(), ScrubState.read(directory, ManifestFile.read(directory).storeId()));
    }

    @Test
    void damagedStateStartsANewPass() throws IOException {
        run(Duration.ofHours(1));
        store.close();
        for (int offset = 0; offset < ScrubState.LENGTH; offset++) {
            flip(ScrubState.NAME, offset);
            try (StoreDirectory files = RealDirectory.open(path)) {
                assertEquals(
                        ScrubState.NONE,
                        ScrubState.read(files, ManifestFile.read(files).storeId()));
            }
            flip(ScrubState.NAME, offset);
        }
        Files.write(path.resolve(ScrubState.NAME), new byte[0]);
        open();
        flip(file(".seg", 0), 500);
        assertFinds(file(".seg", 0));
    }

    @Test
    void clockThatWasSetBackDelaysThePassByOnePeriodAtMost() throws IOException {
        long future = Instant.now().plus(Duration.ofDays(1000)).toEpochMilli();
        reopenWith(new ScrubState(future, future, 0, Cursor.END));
        assertEquals(Duration.ZERO, store.health().scrubAge());
        flip(file(".seg", 0), 500);
        run(PERIOD);
        assertFinds(file(".seg", 0));
    }

    @Test
    void overduePassCatchesUpAtALimitedRate() throws IOException {
        reopenWith(new ScrubState(0, ScrubState.NEVER, Long.MAX_VALUE, Cursor.START));
        tickAfter(Duration.ofMinutes(1));
        long first = state().cursor().offset();
        assertTrue(first > 0);
        tickAfter(Duration.ofMillis(1));
        assertEquals(first, state().cursor().offset());
        for (int i = 0; i < 100 && state().inProgress(); i++) {
            tickAfter(Duration.ofSeconds(1));
        }
        assertNotNull(store.health().scrubAge());
    }

    @Test
    void ageOfTheLastPassIsInHealthStatsAndInfo() throws IOException {
        assertFalse(CommandResult.of("info", path).out().contains("last complete pass"));
        long then = Instant.now().minus(Duration.ofHours(73).plusMinutes(1)).toEpochMilli();
        reopenWith(new ScrubState(then, then, 0, Cursor.END));
        assertEquals(3, Objects.requireNonNull(store.health().scrubAge()).toDays());
        assertEquals(Duration.ofHours(73).toNanos(), store.stats().damage().scrubAgeNanos());
        assertTrue(CommandResult.of("info", path).out().contains("last complete pass 3 days ago"));
        assertTrue(CommandResult.of("info", "--json", path).out().contains("\"ageSeconds\""));
    }

    @Test
    void thirdReadErrorInARowIsDamage() throws IOException {
        String file = file(".seg", 0);
        directory.fail(FileOp.READ, file::equals, new IOException("Input/output error"));
        tickAfter(Duration.ofMinutes(1));
        tickAfter(Duration.ofMinutes(1));
        assertEquals(List.of(), reported);
        tickAfter(Duration.ofMinutes(1));
        assertEquals(List.of(file), reported);
    }

    @Test
    void outageIsNoDamage() {
        GateDirectory.Rule outage = directory.fail(FileOp.OPEN, name -> true, new IOException("Too many open files"));
        run(Duration.ofHours(10));
        directory.remove(outage);
        assertFinds();
    }

    @Test
    void fullDiskKeepsOnlyTheStateFromBeingSaved() {
        directory.usable(0);
        assertFinds();
        assertFalse(Files.exists(path.resolve(ScrubState.NAME)));
    }

    @Test
    void shortLivedProcessReadsNoDataAndWritesNoState() {
        int reads = directory.count(FileOp.READ, name -> true);
        tickAfter(Duration.ofSeconds(59));
        assertEquals(reads, directory.count(FileOp.READ, name -> true));
        store.close();
        assertFalse(Files.exists(path.resolve(ScrubState.NAME)));
    }

    @Test
    void zeroPeriodTurnsTheScrubOff() throws IOException {
        options = options.scrubPeriod(Duration.ZERO);
        reopen();
        run(PERIOD);
        store.close();
        assertEquals(ScrubState.NONE, state());
        assertFalse(Files.exists(path.resolve(ScrubState.NAME)));
    }

    @Test
    void periodMayBeInfiniteButNotNegative() throws IOException {
        assertThrows(IllegalArgumentException.class, () -> options.scrubPeriod(Duration.ofNanos(-1)));
        options = options.scrubPeriod(ChronoUnit.FOREVER.getDuration());
        reopen();
        run(PERIOD);
        assertTrue(state().inProgress());
    }

    @Test
    void threadIsGivenBackAfterAPass() throws IOException {
        store.close();
        TestThreads threads = new TestThreads();
        store = Engine.open(
                RealDirectory.open(path), options, threads.settings.withScrub(new ScrubSettings(0, 1 << 20)));
        Background.await(() -> Files.exists(path.resolve(ScrubState.NAME)));
        Background.await(() ->
                threads.alive().stream().noneMatch(thread -> thread.getName().equals("stave-scrub")));
        assertNotNull(store.health().scrubAge());
    }

    /** Runs until the pass is complete, which must take no more than the period. */
    private void assertFinds(String... files) {
        long before = state().completed();
        for (int hour = 0; hour < PERIOD.toHours() && state().completed() == before; hour++) {
            tickAfter(Duration.ofHours(1));
        }
        assertNotEquals(before, state().completed(), "the pass is not complete");
        assertEquals(List.of(files), reported);
    }

    private void run(Duration time) {
        for (int hour = 0; hour < time.toHours(); hour++) {
            tickAfter(Duration.ofHours(1));
        }
    }

    private void tickAfter(Duration time) {
        clock.now += time.toNanos();
        StoreInternals.scrubber(store).tick();
    }

    private ScrubState state() {
        return StoreInternals.scrubber(store).state();
    }

    private int blobOpens() {
        return directory.count(FileOp.OPEN, name -> name.endsWith(".blob"));
    }

    private void open() throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, options, settings);
    }

    private void reopen() throws IOException {
        store.close();
        open();
    }

    private void reopenWithCursor(UnaryOperator<Cursor> change) throws IOException {
        ScrubState now = state();
        reopenWith(new ScrubState(now.started(), now.completed(), now.lastId(), change.apply(now.cursor())));
    }

    private void reopenWith(ScrubState state) throws IOException {
        store.close();
        try (StoreDirectory files = RealDirectory.open(path)) {
            state.write(files, ManifestFile.read(files).storeId());
        }
        open();
    }

    private String file(String suffix, int index) throws IOException {
        try (Stream<Path> files = Files.list(path)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> name.endsWith(suffix))
                    .sorted()
                    .toList()
                    .get(index);
        }
    }

    private void flip(String name, int offset) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.resolve(name).toFile(), "rw")) {
            file.seek(offset);
            int flipped = file.read() ^ 1;
            file.seek(offset);
            file.write(flipped);
        }
    }
}
