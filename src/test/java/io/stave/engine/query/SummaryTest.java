package io.stave.engine.query;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.TypedStave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The file SUMMARY only ever saves time (I19). The queue starts with the jobs 2000 to 2099 of 2,100. */
@ExtendWith(QuietLog.class)
class SummaryTest {

    private final TestClock clock = new TestClock(100_000);
    private final Options options = Options.defaults()
            .segmentLength(32 << 10)
            .mergePolicy(MergePolicy.manual())
            .clock(clock);
    private final SimulatedDirectory disk = new SimulatedDirectory();

    private static String job(int number) {
        return "job" + (10_000 + number);
    }

    private static TypedStave<String, String> jobs(Stave store) {
        return store.space("jobs").typed(Codec.STRING, Codec.STRING);
    }

    private void with(SimulatedDirectory directory, Consumer<Stave> action) {
        try (Stave store = Engine.open(new SimulatedProcess(directory), options, INLINE)) {
            action.accept(store);
        }
    }

    private static void assertQueue(Stave store, int head, long size) {
        assertEquals(job(head), jobs(store).range(null, null).first().key());
        assertEquals(size, jobs(store).size());
    }

    private static void write(Stave store, int from, int to, boolean put) {
        Batch batch = new Batch();
        for (int i = from; i < to; i++) {
            if (put) {
                batch.put(jobs(store), job(i), "");
            } else {
                batch.delete(jobs(store), job(i));
            }
        }
        store.apply(batch);
    }

    private static Summary summary(SimulatedDirectory directory) throws IOException {
        return Summary.read(directory, ManifestFile.read(directory));
    }

    private static void plant(SimulatedDirectory directory, byte[] summary) throws IOException {
        directory.delete(Summary.NAME);
        directory.create(Summary.NAME).close();
        directory.damage(Summary.NAME, summary);
    }

    @BeforeEach
    void fill() throws IOException {
        with(disk, store -> {
            write(store, 0, 2100, true);
            write(store, 0, 2000, false);
        });
        assertFalse(disk.exists(Summary.NAME), "a store that never asks has none");
        with(disk, store -> assertQueue(store, 2000, 100));
    }

    @Test
    void countsAndDeadRangesOutliveOpensThatDoNotAsk() throws IOException {
        with(disk, store -> {
            assertEquals(1, store.stats().sizes().spaces());
            write(store, 2000, 2010, false);
            write(store, 5, 6, true);
        });

        assertEquals(91, summary(disk).counts().get(0).keys());
        assertEquals(1, summary(disk).deadRanges().size());
        with(disk, store -> assertQueue(store, 5, 91));
    }

    @Test
    void damagedOrTornFileIsIgnored() throws IOException {
        byte[] intact = disk.content(Summary.NAME);
        for (int at = 0; at < intact.length; at++) {
            byte[] flipped = intact.clone();
            flipped[at] ^= 4;
            for (byte[] damaged : new byte[][] {flipped, Arrays.copyOf(intact, at)}) {
                disk.damage(Summary.NAME, damaged);
                assertTrue(summary(disk).isEmpty(), "offset " + at);
            }
        }
        with(disk, store -> assertQueue(store, 2000, 100));
    }

    /** An earlier release leaves the file alone, and a crash may undo its deletion. */
    @Test
    void fileFromBeforeLaterWritesIsIgnored() throws IOException {
        byte[] stale = disk.content(Summary.NAME);
        with(disk, store -> write(store, 2100, 2101, true));
        plant(disk, stale);
        with(disk, store -> assertQueue(store, 2000, 101));
    }

    /** Both copies have the same id, generation and versions. */
    @Test
    void fileOfADivergedCopyIsIgnored() throws IOException {
        SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
        with(disk, store -> write(store, 2000, 2001, false));
        with(copy, store -> write(store, 2100, 2101, true));
        assertEquals(ManifestFile.generation(disk), ManifestFile.generation(copy));

        plant(copy, disk.content(Summary.NAME));
        with(copy, store -> assertQueue(store, 2000, 101));
    }

    @Test
    void fileFromBeforeARepairIsIgnored() throws IOException {
        String first =
                SegmentNames.segment(ManifestFile.read(disk).segments().get(0).id());
        byte[] segment = disk.content(first);
        segment[new String(segment, ISO_8859_1).indexOf(job(2000))] ^= 1;
        disk.damage(first, segment);

        SimulatedRepair.run(disk, new SimulatedDirectory());
        with(disk, store -> assertQueue(store, 2001, 99));
    }

    @Test
    void crashWhileItIsWrittenLosesOnlyTheSummary() {
        SimulatedDirectory recorded = disk.afterCrash(CrashState.everything()).keepHistory();
        with(recorded, store -> write(store, 2000, 2001, false));
        var replay = recorded.replay();
        for (int point = recorded.operations() - 4; point <= recorded.operations(); point++) {
            replay.to(point);
            with(replay.afterCrash(CrashState.everything()), store -> assertQueue(store, 2001, 99));
            with(replay.afterCrash(CrashState.syncedOnly()), store -> assertQueue(store, 2001, 99));
        }
    }

    @Test
    void noErasedKeyStaysInIt() throws IOException {
        with(disk, store -> {
            write(store, 2000, 2050, false);
            assertQueue(store, 2050, 50);
            write(store, 2050, 2060, false);
            store.merge();
        });
        for (String name : disk.list()) {
            String content = new String(disk.content(name), ISO_8859_1);
            assertFalse(content.contains("job10") || content.contains("job11") || content.contains("job1205"), name);
        }
    }

    @Test
    void keyThatReturnsWhenTheClockIsSetBackIsCounted() {
        with(
                disk,
                store -> jobs(store).put(job(3000), "", WriteOptions.defaults().timeToLive(Duration.ofMillis(10))));
        with(disk, store -> {
            clock.advance(10);
            store.planMerge();
            clock.advance(-10);
            assertEquals(100, jobs(store).size());
        });
        with(disk, store -> assertEquals(101, jobs(store).size()));
    }

    /** Returns the number of times that the close opens, maps or reads a file with this suffix. */
    private int accessesOfClose(String suffix, Consumer<Stave> action) {
        GateDirectory files = new GateDirectory(new SimulatedProcess(disk));
        files.resident(false);
        IntSupplier accesses = () -> Stream.of(FileOp.OPEN, FileOp.MAP, FileOp.READ)
                .mapToInt(operation -> files.count(operation, name -> name.endsWith(suffix)))
                .sum();
        int before;
        try (Stave store = Engine.open(files, options, INLINE)) {
            action.accept(store);
            before = accesses.getAsInt();
        }
        return accesses.getAsInt() - before;
    }

    @Test
    void closeDoesNotSearchForTheBoundsOfARangeThatHasNotChanged() throws IOException {
        assertEquals(0, accessesOfClose(".hint", store -> jobs(store).get(job(2000))));
        assertEquals(0, accessesOfClose(".hint", store -> assertQueue(store, 2000, 100)));

        assertEquals(1, summary(disk).deadRanges().size());
    }

    @Test
    void rangeThatHasGrownIsSavedAnew() throws IOException {
        with(disk, store -> {
            write(store, 2100, 4000, true);
            write(store, 2000, 3990, false);
        });
        with(disk, store -> assertQueue(store, 3990, 10));

        String end = new String(summary(disk).deadRanges().get(0).to(), ISO_8859_1);
        assertTrue(end.contains(job(3989)), end);
    }

    @Test
    void closeSortsNoSegmentWhoseHintIsDamaged() throws IOException {
        String first = HintFile.name(ManifestFile.read(disk).segments().get(0).id());
        with(disk, store -> {
            write(store, 0, 1, true);
            write(store, 0, 1, false);
        });

        assertEquals(0, accessesOfClose(".seg", store -> {
            List<SegmentStats> segments = store.stats().segments();
            store.merge(List.of(segments.get(1).id()));
            disk.damage(first, new byte[100]);
        }));
    }

    enum Loss {
        NONE,
        DELETED,
        STALE,
        DAMAGED
    }

    /** The image lacks a swept key, which the hints have, and which is unexpired again. */
    @ParameterizedTest
    @EnumSource(Loss.class)
    void countIsUsedOnlyWithTheKeydirThatItCounted(Loss loss) throws IOException {
        byte[] key = ("jobs\0" + job(3000)).getBytes(ISO_8859_1);
        int[] table = {0};
        with(disk, store -> {
            store.put(key, new byte[0], WriteOptions.defaults().timeToLive(Duration.ofMillis(10)));
            store.put(new byte[] {1}, new byte[0]);
            table[0] = StoreInternals.tableOf(store, key);
            StoreInternals.saveTables(store, index -> index == table[0]);
        });
        String name = TableFile.name(table[0]);
        byte[] stale = disk.content(name);
        with(disk, store -> {
            clock.advance(10);
            store.planMerge();
            // Other keys keep the table from being empty.
            Batch batch = new Batch();
            for (int i = 0; i < 3000; i++) {
                batch.put(job(i).getBytes(ISO_8859_1), new byte[0]);
            }
            store.apply(batch);
            StoreInternals.saveTables(store, index -> index == table[0]);
        });
        clock.advance(-10);
        with(disk, store -> assertEquals(100, jobs(store).size()));

        byte[] damaged = disk.content(name);
        damaged[damaged.length - 100] ^= 1;
        switch (loss) {
            case NONE -> {}
            case DELETED -> disk.delete(name);
            case STALE -> disk.damage(name, stale);
            case DAMAGED -> disk.damage(name, damaged);
        }

        with(disk, store -> {
            assertTrue(loss != Loss.NONE || store.peekStats().sizes().spaces() == 1);
            store.recoveryReport();
            long scanned = jobs(store).range(job(0), null).count();
            assertEquals(loss == Loss.NONE ? 100 : 101, scanned);
            assertEquals(scanned, jobs(store).size());
        });
    }
}
