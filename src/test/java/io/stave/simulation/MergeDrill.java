package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Compares the plan, the report and the outputs of manual merges with the records of their inputs. */
final class MergeDrill implements StoreListener {

    private static final int KEYS = 64;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<MergeReport> heard = new ArrayList<>();
    private boolean hintsAreIntact = true;

    /** If not, the store may remember that some tombstones have to stay. */
    private boolean reopened;

    private MergeDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            MergeDrill drill = new MergeDrill(run, dice, side);
            side.options = side.options.listener(drill);
            if (run.inTurn(5, dice) == 0) {
                drill.mergeManyKeys();
                return;
            }
            side.blobs = dice.oneIn(3);
            side.open();
            for (int i = 0; i < 4; i++) {
                side.work(dice.upTo(120));
                drill.merge(i == 3 || dice.oneIn(3));
            }
        }
    }

    @Override
    public void merged(MergeReport report) {
        heard.add(report);
    }

    private void merge(boolean all) {
        reopened = dice.oneIn(2);
        if (reopened) {
            side.reopen();
        }
        side.seal();
        Stave store = side.store();
        List<Stored> records = side.records(side.files);
        List<SegmentStats> segments = store.stats().segments();
        List<Long> chosen = segments.stream()
                .map(SegmentStats::id)
                .filter(id -> all || dice.oneIn(2))
                .toList();
        MergePlan plan = all ? store.planMerge() : store.planMerge(chosen);
        run.ledger.make(Check.SEGMENT_STATS, () -> segments.forEach(segment -> checkStats(segment, records)));
        run.ledger.make(Check.MERGE_FORECAST, () -> checkPlan(plan, segments, chosen, all));
        List<Long> unreadable = plan.segmentIds().stream()
                .filter(id -> dice.oneIn(12) && bytes(records, id, side::isLive) > 0)
                .toList();
        unreadable.forEach(id -> side.process().unreadable.add(SegmentNames.segment(id)));
        List<String> hints = Disks.list(side.files, ".hint");
        if (!hints.isEmpty() && dice.oneIn(5)) {
            hintsAreIntact = false;
            run.repairs.flip(side.files, dice.among(hints), dice);
        } else if (dice.oneIn(3)) {
            hints.stream().filter(hint -> dice.oneIn(2)).forEach(hint -> Disks.delete(side.files, hint));
        }
        heard.clear();
        run.log("merge " + (all ? "all" : chosen) + ", but cannot read " + unreadable);
        MergeReport report = all ? store.merge() : store.merge(chosen);
        side.process().unreadable.clear();
        run.idle(Duration.ofSeconds(2));
        run.ledger.make(Check.MERGE_REPORT, () -> {
            assertEquals(Set.copyOf(unreadable), Set.copyOf(report.unreadableSegments()));
            unreadable.forEach(id -> run.assertWarned(SegmentNames.segment(id) + " cannot be read"));
            assertEquals(
                    report.isEmpty() ? List.of() : List.of(report),
                    heard.stream()
                            .map(one -> report.inputs().equals(one.inputs()) ? report : one)
                            .toList());
            checkReport(report, plan, records, segments);
            checkTombstones(report, records);
        });
        if (unreadable.isEmpty() && hintsAreIntact) {
            run.ledger.make(
                    Check.MERGE_FORECAST,
                    () -> assertTrue(
                            report.bytesReclaimed()
                                    >= plan.reclaimableBytes()
                                            - 80L * plan.inputs().size(),
                            () -> plan + ", but " + report));
        }
        if (all && unreadable.isEmpty()) {
            run.ledger.make(Check.MERGE_GARBAGE, () -> {
                assertTrue(side.records(side.files).stream().allMatch(one -> side.isLive(one) || one.sequence() == 0));
                assertEquals(plan.reclaimableBytes(), report.bytesReclaimed(), 200.0 * segments.size());
                assertTrue(store.planMerge().isEmpty() && store.merge().isEmpty(), "a second merge has work");
            });
        }
        side.check();
        run.ledger.make(Check.SURVIVORS, () -> side.assertHolds(side.copy(), side.versions));
    }

    private static long bytes(List<Stored> records, long segment, Predicate<Stored> counted) {
        return records.stream()
                .filter(record -> record.file().equals(SegmentNames.segment(segment)) && counted.test(record))
                .mapToLong(record -> record.record().length())
                .sum();
    }

    private void checkStats(SegmentStats segment, List<Stored> records) {
        long id = segment.id();
        assertEquals(bytes(records, id, side::isLive), segment.liveBytes(), segment::toString);
        long garbage = bytes(records, id, record -> record.sequence() > 0 && !side.isLive(record));
        long markers = bytes(records, id, record -> record.sequence() == 0);
        long reported = segment.deadBytes() + segment.tombstoneBytes();
        assertTrue(garbage <= reported && reported <= garbage + markers, segment::toString);
    }

    private void checkPlan(MergePlan plan, List<SegmentStats> segments, List<Long> chosen, boolean all) {
        for (SegmentStats segment : segments) {
            boolean isInput = plan.segmentIds().contains(segment.id());
            boolean needed = segment.deadBytes() > 0 || (all && segment.tombstoneBytes() > 0);
            boolean useful = segment.deadBytes() + segment.tombstoneBytes() > 0;
            assertTrue(
                    isInput ? chosen.contains(segment.id()) && useful : !(chosen.contains(segment.id()) && needed),
                    segment::toString);
            assertEquals(!isInput, plan.excluded().stream().anyMatch(one -> one.segmentId() == segment.id()));
        }
        // Tombstones count unless an older segment that is not merged has garbage, which they may shadow.
        long gain = 0;
        for (SegmentStats input : plan.inputs()) {
            boolean mayShadow = segments.stream()
                    .anyMatch(other -> !chosen.contains(other.id())
                            && other.deadBytes() > 0
                            && other.minVersion() < input.maxVersion());
            gain += input.deadBytes() + (mayShadow ? 0 : input.tombstoneBytes());
        }
        long forecast = plan.reclaimableBytes();
        assertTrue(forecast == gain || (forecast < gain && !reopened), plan::toString);
        plan.excluded().forEach(exclusion -> assertFalse(exclusion.reason().isBlank(), exclusion::toString));
        assertEquals(
                plan.inputs().stream().mapToLong(SegmentStats::length).sum(),
                plan.liveBytes() + plan.reclaimableBytes());
    }

    private void checkReport(MergeReport report, MergePlan plan, List<Stored> before, List<SegmentStats> segments) {
        Set<String> inputs = report.inputs().stream().map(SegmentNames::segment).collect(Collectors.toSet());
        List<Stored> read = before.stream()
                .filter(record -> inputs.contains(record.file()) && record.sequence() > 0)
                .toList();
        List<Stored> written = report.outputs().stream()
                .flatMap(id -> DamagedFiles.parse(side, side.files, SegmentNames.segment(id)).stream())
                .toList();
        assertTrue(plan.segmentIds().containsAll(report.inputs()));
        assertTrue(inputs.stream().noneMatch(side.files::has), "an input stays");
        assertEquals(read.stream().filter(side::isLive).count(), report.recordsCopied());
        assertEquals(written.size(), report.recordsCopied() + report.tombstonesKept());
        assertEquals(report.bytesRead() - report.bytesWritten(), report.bytesReclaimed());
        long tombstones = read.stream().filter(record -> !record.kind().isPut()).count();
        assertTrue(
                report.tombstonesDropped() >= 0 && report.tombstonesKept() + report.tombstonesDropped() <= tombstones);
        // The records of a merge's output are estimated from its range of sequences, if none of them is read.
        boolean onlyLog = segments.stream()
                .filter(segment -> inputs.contains(segment.fileName()))
                .allMatch(segment -> segment.maxVersion() - segment.minVersion() + 1
                        == read.stream()
                                .filter(one -> one.file().equals(segment.fileName()))
                                .count());
        long counted = written.size() + report.recordsDropped() + report.tombstonesDropped();
        assertTrue(onlyLog ? counted == read.size() : counted >= read.size(), () -> read.size() + " in " + report);
        checkOutputs(read, written, report.outputs().size());
    }

    /** A tombstone stays only if its key is absent, and another segment has an older record of it (I6). */
    private void checkTombstones(MergeReport report, List<Stored> before) {
        Set<String> inputs = report.inputs().stream().map(SegmentNames::segment).collect(Collectors.toSet());
        for (long output :
                hintsAreIntact && report.unreadableSegments().isEmpty() ? report.outputs() : List.<Long>of()) {
            for (Stored kept : DamagedFiles.parse(side, side.files, SegmentNames.segment(output))) {
                int key = kept.record().first();
                boolean shadows = side.versions[key] == 0
                        && before.stream()
                                .anyMatch(older -> !inputs.contains(older.file())
                                        && older.appliesTo(key)
                                        && older.sequence() < kept.sequence());
                assertTrue(kept.kind() != RecordKind.TOMBSTONE || shadows, () -> kept + " shadows nothing");
            }
        }
    }

    /** The keys are so numerous that a round takes several batches, and the hint of an output several runs. */
    private void mergeManyKeys() {
        try (SideStore many = new SideStore(run, dice, 900)) {
            many.open();
            IntStream.range(0, 18).forEach(i -> many.putBatch(50 * i, 50 * i + 50, dice.below(5)));
            many.seal();
            List<Long> older = many.store().stats().segments().stream()
                    .map(SegmentStats::id)
                    .toList();
            for (int i = 0; i < 16; i++) {
                many.apply(Stream.generate(many::anyKey).limit(40).toList(), Map.of(many.anyKey(), 1));
            }
            many.seal();
            boolean all = dice.oneIn(2);
            List<String> reads = new ArrayList<>();
            many.process().onRead = name -> reads.add(name.substring(name.indexOf('.') + 1));
            MergeReport report = many.store()
                    .merge(many.store().stats().segments().stream()
                            .map(SegmentStats::id)
                            .filter(id -> all || !older.contains(id) || id % 2 == 0)
                            .toList());
            boolean inBatches = reads.indexOf("seg") < reads.lastIndexOf("hint");
            many.check();
            Stats stats = many.store().stats();
            many.reopen();
            many.check();
            run.ledger.make(Check.MERGE_REPORT, () -> {
                RecoveryReport recovery = many.store().recoveryReport();
                assertEquals(0, recovery.segmentsScanned(), recovery::toString);
                assertEquals(
                        stats.space().liveBytes(), many.store().stats().space().liveBytes());
                assertEquals(all, report.tombstonesKept() == 0, report::toString);
                assertTrue(inBatches || !all, "the heap holds the entries of all inputs at once");
            });
            many.apply(IntStream.range(0, 100).map(i -> 9 * i).boxed().toList(), Map.of());
            many.seal();
            List<SegmentStats> segments = many.store().stats().segments();
            many.store()
                    .merge(segments.stream()
                            .filter(segment -> segment.minVersion() > stats.lastVersion())
                            .map(SegmentStats::id)
                            .toList());
            many.reopen();
            many.check(); // the filters of the first outputs have kept these tombstones
        }
    }

    /** They keep the order of each input, on which the change feed relies, and all but the last are full. */
    private static void checkOutputs(List<Stored> read, List<Stored> written, int outputs) {
        List<Long> order = written.stream().map(Stored::sequence).toList();
        for (String input : read.stream().map(Stored::file).distinct().toList()) {
            List<Integer> ranks = read.stream()
                    .filter(record -> record.file().equals(input))
                    .map(record -> order.indexOf(record.sequence()))
                    .filter(rank -> rank >= 0)
                    .toList();
            assertEquals(ranks.stream().sorted().toList(), ranks, "the order of " + input);
        }
        assertTrue(written.stream().allMatch(record -> record.end() <= SideStore.SEGMENT_LENGTH), "too long");
        assertTrue(written.stream().noneMatch(record -> record.record().continues()), "a part of a batch");
        long bytes =
                written.stream().mapToLong(record -> record.record().length()).sum();
        assertTrue(outputs <= 1 + bytes / (SideStore.SEGMENT_LENGTH - 500), "too many outputs");
    }
}
