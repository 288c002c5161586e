package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.segment.SegmentNames;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** The hints drive a round: it reads only what it must, writes correct hints, and paces and fsyncs what it writes. */
final class MergeIoDrill implements StoreListener {

    private static final int KEYS = 1_200;

    private final Simulation run;
    private final SideStore side;
    private final List<MergeReport> rounds = new ArrayList<>();

    private MergeIoDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            MergeIoDrill drill = new MergeIoDrill(run, side);
            side.options = side.options.listener(drill);
            side.open();
            run.ledger.make(
                    Check.MERGE_REPORT,
                    run.inTurn(
                            dice,
                            drill::skipDeadInputs,
                            drill::hintsFromBatches,
                            drill::repeatedTombstone,
                            drill::hintDamagedHalfway,
                            drill::syncInPieces,
                            drill::rateOfShortRecords,
                            drill::waitForAnotherMerge));
            side.check();
        }
    }

    @Override
    public void merged(MergeReport report) {
        rounds.add(report);
    }

    private void deleteBatch(int first, int end) {
        side.apply(IntStream.range(first, end).boxed().toList(), Map.of());
    }

    private List<Long> segmentIds() {
        return side.stats().segments().stream().map(SegmentStats::id).toList();
    }

    private MergeReport mergeAllButTheOldest() {
        side.seal();
        return side.store().merge(segmentIds().stream().skip(1).toList());
    }

    private void assertNoSegmentIsScanned() {
        side.reopen();
        assertEquals(0, side.store().recoveryReport().segmentsScanned());
    }

    /** An input whose records were all replaced, or have expired and shadow nothing, is deleted without being read. */
    private void skipDeadInputs() {
        WriteOptions expiring = WriteOptions.defaults().timeToLive(Duration.ofSeconds(5));
        IntStream.range(20, 27).forEach(key -> side.store().put(side.keys.key(key), new byte[10], expiring));
        side.seal();
        side.putBatch(0, 10, 10);
        side.seal();
        List<SegmentStats> dead = side.stats().segments();
        side.putBatch(0, 10, 10);
        run.idle(Duration.ofSeconds(10));
        dead.forEach(segment ->
                side.process().unreadable.addAll(List.of(segment.fileName(), DamagedFiles.hint(segment.fileName()))));
        MergeReport report =
                side.store().merge(dead.stream().map(SegmentStats::id).toList());
        assertEquals(List.of(), report.unreadableSegments());
        assertEquals(17, report.recordsDropped());
    }

    /** The hints of the outputs come from those of the inputs, also in a round of several batches. */
    private void hintsFromBatches() {
        for (int first = 0; first < KEYS; first += 100) {
            side.putBatch(first, first + 100, 1);
        }
        side.apply(IntStream.range(0, KEYS / 10).map(i -> 10 * i).boxed().toList(), Map.of());
        side.reopen();
        Set<String> read = new HashSet<>();
        side.process().onRead = read::add;
        List<Long> outputs = side.store().merge().outputs();
        outputs.forEach(id -> assertFalse(read.contains(SegmentNames.segment(id)), "an output is read again"));
        assertNoSegmentIsScanned();

        // The versions in an output have gaps, which are no records.
        side.delete(1);
        assertEquals(1, side.store().merge().recordsDropped());
    }

    /** A hint lists a key only once, even if different batches have copied its tombstones. */
    private void repeatedTombstone() {
        side.putBatch(0, 2, 10);
        side.seal();
        deleteBatch(0, 1);
        for (int first = 100; first < KEYS; first += 100) {
            deleteBatch(first, first + 100);
        }
        deleteBatch(0, 1);
        MergeReport report = mergeAllButTheOldest();
        String name = DamagedFiles.hint(SegmentNames.segment(report.outputs().get(0)));
        try (HintReader hint = HintReader.openStandalone(side.files, name)) {
            assertEquals(1, hint.entries());
        } catch (BadHintException e) {
            throw new AssertionError(e);
        }
        assertEquals(List.of(), Disks.list(side.files, ".tmp"));
        assertNoSegmentIsScanned();
    }

    /** A scan takes over where the hint fails, and neither loses nor repeats a tombstone. */
    private void hintDamagedHalfway() {
        side.putBatch(0, KEYS, 1);
        side.reopen();
        deleteBatch(1, KEYS);
        side.seal();
        String hint = DamagedFiles.hint(SegmentNames.segment(segmentIds().get(1)));
        side.files.flip(hint, Disks.read(side.files, hint).length * 2 / 3);
        MergeReport report = side.store().merge(segmentIds());
        assertEquals(List.of(0L, KEYS - 1L), List.of(report.tombstonesKept(), report.tombstonesDropped()));
    }

    /** An output is fsynced every 4 MiB, and every MiB while there are durable writers. */
    private void syncInPieces() {
        side.options = side.options.segmentLength(64 << 20).blobThreshold(1 << 20);
        side.reopen();
        Batch batch = new Batch();
        byte[] value = new byte[110_000];
        IntStream.range(0, 42).forEach(key -> batch.put(new byte[] {(byte) key}, value));
        side.store().apply(batch);
        side.seal();
        assertEquals(2, fsyncsOfCopy(0, false));
        assertEquals(5, fsyncsOfCopy(1, true), 1);
    }

    /** Deletes this key of the longest segment, and merges that. */
    private int fsyncsOfCopy(int garbage, boolean durableWriter) {
        side.store().delete(new byte[] {(byte) garbage});
        side.seal();
        List<Long> input = side.stats().segments().stream()
                .filter(segment -> segment.length() > 1 << 20)
                .map(SegmentStats::id)
                .toList();
        AtomicBoolean copied = new AtomicBoolean();
        AtomicInteger fsyncs = new AtomicInteger();
        Thread merger = Thread.currentThread();
        side.process().beforeSegmentSync =
                () -> fsyncs.addAndGet(Thread.currentThread() == merger && !copied.get() ? 1 : 0);
        side.process().refusesToCreate = name -> {
            copied.compareAndSet(false, Thread.currentThread() == merger && name.contains(".hint"));
            return false;
        };
        if (durableWriter) { // they count for 100 ms, which is longer than the copy takes
            side.put(0, side.value(1), SideStore.SYNC);
            fsyncs.set(0);
        }
        side.store().merge(input);
        return fsyncs.get();
    }

    /** The rate counts all that a round reads and writes, of which the hints are much if the records are short. */
    private void rateOfShortRecords() {
        int rate = 16 << 10;
        side.options = side.options.segmentLength(64 << 10);
        side.reopen();
        side.putBatch(0, KEYS, 1);
        side.reopen();
        side.apply(IntStream.range(0, KEYS / 6).map(i -> 6 * i + 1).boxed().toList(), Map.of());
        side.close();
        long moved = lengthWithHint(Disks.list(side.files, ".seg").get(0));
        side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.1).bytesPerSecond(rate));
        run.idle(Duration.ofSeconds(20));
        MergeReport round = rounds.get(0);
        moved += lengthWithHint(SegmentNames.segment(round.outputs().get(0)));
        double expected = 1000.0 * moved / rate;
        assertEquals(expected, round.duration().toMillis(), 0.1 * expected, round::toString);
    }

    private long lengthWithHint(String segment) {
        return Disks.read(side.files, segment).length + Disks.read(side.files, DamagedFiles.hint(segment)).length;
    }

    /** The duration of a merge leaves out its wait for the one before. */
    private void waitForAnotherMerge() {
        side.putBatch(0, 10, 10);
        side.delete(0);
        side.seal();
        side.slowDownFsyncs(Duration.ofSeconds(10));
        CompletableFuture<?> first = run.scheduler.start(() -> side.store().merge());
        run.idle(Duration.ofSeconds(1));
        MergeReport second = side.store().merge();
        Simulation.join(first);
        assertTrue(second.isEmpty() && second.duration().toSeconds() == 0, second::toString);
    }
}
