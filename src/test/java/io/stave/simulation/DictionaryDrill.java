package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.WriteOptions;
import io.stave.engine.format.segment.SegmentNames;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;

/** Merges train a dictionary only for new kinds of values, use it only where it saves space, and erase its samples. */
final class DictionaryDrill {

    private static final int KEYS = 600;

    /** This many values nearly fill a segment. */
    private static final int FULL = 118;

    private static final Duration SETTLE = Duration.ofSeconds(10);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Random random;
    private final TemplateValues values;

    /** Each takes one block of memory outside the heap. */
    private int trainings;

    private DictionaryDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.random = new Random(dice.seed());
        this.values = new TemplateValues(run, side, random);
        side.options = side.options.segmentLength(32 << 10).compression(Compression.ZSTD);
        side.atOpen = process -> process.refusesMemory = () -> {
            trainings += runsOn("stave-merge") ? 1 : 0;
            return false;
        };
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            DictionaryDrill drill = new DictionaryDrill(run, dice, side);
            run.ledger.make(
                    Check.ENCODING,
                    run.inTurn(
                            dice,
                            drill::trainOnChange,
                            drill::keepAfterReopen,
                            drill::adoptIfWorthwhile,
                            drill::separateKinds,
                            drill::deleteSamplesDuringRound,
                            drill::neverGrowInBackground,
                            drill::keepSegmentLength));
            side.check();
        }
    }

    private void putSegment(int first, int count, IntUnaryOperator template) {
        values.put(first, first + count, template);
        side.seal();
    }

    private void assertNothingToMerge() {
        assertTrue(side.store().merge().isEmpty(), "a second merge has work");
    }

    /** Values with nothing in common are not worth a training. Nor are those that a dictionary already fits. */
    private void trainOnChange() {
        side.reopen(PolicyDrill.LAX);
        putSegment(0, FULL, key -> {
            random.nextBytes(values.templates[3]);
            return 3;
        });
        assertEquals(0, trainings, "for random values");
        for (int i = 1; i <= 3; i++) {
            putSegment(i * FULL, FULL, key -> 0);
            run.idle(SETTLE);
            assertEquals(1, trainings, "for values of one kind");
        }
        putSegment(4 * FULL, FULL, key -> key % 3 == 0 ? 1 : 0);
        run.idle(SETTLE);
        assertEquals(2, trainings, "after a third of the values has changed");
    }

    /** A background merge of a compressed segment keeps its dictionary, and counts its records exactly. */
    private void keepAfterReopen() {
        side.open();
        values.put(0, FULL, key -> 0);
        side.put(FULL, 1);
        side.store().merge();
        IntStream.range(0, FULL / 4).forEach(side::delete);
        side.options = side.options.segmentLength(16 << 10); // so that this little garbage is worth a round
        side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.1));
        run.idle(SETTLE);
        assertTrue(side.stats().merges().bytesWritten() > 0);
        assertEquals(0, trainings);
        values.assertCompressedTo(0.8);
        side.reopen(MergePolicy.manual());
        side.delete(FULL);
        assertEquals(1, side.store().merge().recordsDropped());
    }

    /** A few values share the dictionary of a larger input for free, but do not pay for a copy in their own output. */
    private void adoptIfWorthwhile() {
        side.open();
        putSegment(0, 4, key -> 0);
        putSegment(4, FULL, key -> 0);
        assertEquals(1, side.store().merge().outputs().size());
        assertNothingToMerge();
        putSegment(200, 1, key -> 0);
        MergeReport report = side.store().merge();
        assertTrue(report.bytesWritten() < report.bytesRead() + 100, report::toString);
    }

    /** One round keeps values of different kinds in separate outputs, each with a small dictionary. */
    private void separateKinds() {
        side.open();
        putSegment(0, FULL, key -> 0);
        putSegment(FULL, FULL, key -> 1);
        MergeReport report = side.store().merge();
        assertEquals(2 * FULL, report.recordsCopied());
        assertEquals(2, report.outputs().size());
        run.idle(SETTLE);
        assertEquals(2, values.dictionaries());
        values.assertCompressedTo(0.8);
        assertTrue(
                report.bytesWritten() - side.stats().space().liveBytes() < report.bytesRead() / 12, report::toString);
        assertNothingToMerge();
    }

    /** Values that are deleted after they were sampled are in the new dictionary, so the next merge replaces that. */
    private void deleteSamplesDuringRound() {
        side.open();
        for (int first = 0; first < 108; first += 36) {
            putSegment(first, 36, key -> key % 2);
        }
        side.delete(36); // this one is no sample, and is not copied
        side.seal();
        AtomicBoolean sampled = new AtomicBoolean();
        AtomicBoolean deleted = new AtomicBoolean();
        side.process().refusesMemory = () -> {
            if (!sampled.getAndSet(true)) {
                run.scheduler.await(deleted::get);
            }
            return false;
        };
        CompletableFuture<?> merge =
                run.scheduler.start(() -> assertEquals(107, side.store().merge().recordsCopied()));
        run.scheduler.await(() -> sampled.get() || merge.isDone());
        IntStream.range(0, 54).forEach(i -> side.delete(2 * i));
        deleted.set(true);
        Simulation.join(merge);
        side.store().merge();
        values.assertErased(0);
    }

    /** Long values are not sampled, so nothing shows that they need their dictionary. They keep it all the same. */
    private void neverGrowInBackground() {
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.open();
        values.put(0, FULL, key -> 0);
        for (int key = FULL; key < FULL + 48; key++) {
            side.put(key, Arrays.copyOf(values.templates[0], 33_000), WriteOptions.defaults());
        }
        side.store().merge();
        IntStream.range(0, FULL).forEach(side::delete);
        Stats.Space before = side.stats().space();
        side.reopen(PolicyDrill.LAX.smallSegments(2));
        run.idle(SETTLE);
        Stats.Space after = side.stats().space();
        assertEquals(0, after.deadBytes());
        assertTrue(after.diskBytes() < before.diskBytes() - before.deadBytes() + 200, () -> before + ", " + after);
    }

    /** An output ends before the record that would not fit in its new encoding, unless an input is as long. */
    private void keepSegmentLength() {
        side.options = side.options.segmentLength(SideStore.SEGMENT_LENGTH);
        side.open();
        for (int key = 0; key < KEYS; key++) {
            side.put(key, Arrays.copyOf(side.value(dice.upTo(12)), 64), WriteOptions.defaults());
        }
        for (Compression encoding : new Compression[] {Compression.ZSTD, Compression.NONE}) {
            side.options = side.options.compression(encoding);
            side.reopen();
            long limit = side.stats().segments().stream()
                    .mapToLong(SegmentStats::length)
                    .reduce(SideStore.SEGMENT_LENGTH, Math::max);
            for (long output : side.store().merge().outputs()) {
                DamagedFiles.parse(side, side.files, SegmentNames.segment(output)).stream()
                        .filter(record -> record.kind().isPut())
                        .forEach(put -> assertTrue(put.end() <= limit, put::toString));
            }
        }
    }
}
