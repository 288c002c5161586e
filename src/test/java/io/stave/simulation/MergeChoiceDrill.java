package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import java.time.Duration;
import java.time.LocalTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Background merges choose exactly the segments that their policy and the free space call for, in the best order. */
final class MergeChoiceDrill implements StoreListener {

    private static final int KEYS = SmallVolume.KEYS;
    private static final Duration SETTLE = Duration.ofSeconds(20);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<MergeReport> rounds = new ArrayList<>();

    private MergeChoiceDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            MergeChoiceDrill drill = new MergeChoiceDrill(run, dice, side);
            side.options = side.options.listener(drill);
            run.ledger.make(
                    Check.MERGE_POLICY,
                    run.inTurn(
                            dice,
                            drill::order,
                            drill::order,
                            drill::order,
                            drill::lowSpace,
                            drill::smallLimit,
                            drill::tombstoneShare,
                            drill::keptTombstones));
            side.check();
        }
    }

    @Override
    public void merged(MergeReport report) {
        rounds.add(report);
    }

    /** Once the store has enough garbage, the first round takes those with the most, weighted by their age. */
    private void order() {
        side.open();
        for (int first = 0; first < 192; first += 16) {
            side.putBatch(first, first + 16, 200);
            side.checkpoint();
        }
        int most = dice.of(8, 16, 24);
        for (int first = 0; first < 192; first += 16) {
            IntStream.range(first, first + Math.min(16, dice.below(most))).forEach(key -> side.put(key, 1));
        }
        side.reopen();
        List<SegmentStats> segments = side.stats().segments();
        double share =
                (double) side.stats().space().deadBytes() / side.stats().space().diskBytes();
        boolean isDue = !dice.oneIn(4);
        double limit = share * (isDue ? dice.of(0.97, 0.5) : 1.03);
        side.reopen(PolicyDrill.LAX.deadRatio(limit, 0.99));
        run.idle(SETTLE);
        assertEquals(
                isDue ? firstRound(segments, limit / 4) : Set.of(),
                rounds.isEmpty() ? Set.of() : Set.copyOf(rounds.get(0).inputs()),
                segments::toString);
    }

    /** It fills one output, and ends once it has reclaimed two segments. */
    private static Set<Long> firstRound(List<SegmentStats> oldestFirst, double minShare) {
        List<SegmentStats> best = oldestFirst.stream()
                .filter(segment -> segment.deadBytes() >= minShare * segment.length())
                .sorted(Comparator.comparingDouble(segment -> -(double) segment.deadBytes()
                        * (oldestFirst.size() - oldestFirst.indexOf(segment))
                        / Math.max(1, segment.liveBytes())))
                .toList();
        Set<Long> round = new HashSet<>();
        long copied = 0;
        long reclaimed = 0;
        for (SegmentStats segment : best) {
            copied += segment.liveBytes();
            if (copied > SideStore.SEGMENT_LENGTH || (reclaimed >= 2 * SideStore.SEGMENT_LENGTH && copied > 0)) {
                break;
            }
            round.add(segment.id());
            reclaimed += segment.deadBytes();
        }
        return round;
    }

    /** Age and the window no longer count, but a segment with little garbage is still not worth its copy. */
    private void lowSpace() {
        SmallVolume volume = new SmallVolume(run, side);
        side.open();
        volume.fill();
        side.seal();
        List<SegmentStats> full = side.stats().segments().stream()
                .filter(one -> one.liveBytes() > 14_000)
                .toList();
        List<SegmentStats> chosen = List.of(full.get(0), full.get(1), full.get(full.size() - 2));
        int[] deletes = {1, 2, 3}; // the copies of two would not fit into one round
        for (int i = 0; i < deletes.length; i++) {
            SegmentStats segment = chosen.get(i);
            volume.fillers()
                    .filter(key -> side.versions[key] >= segment.minVersion())
                    .limit(deletes[i])
                    .forEach(side::delete);
        }
        LocalTime later = run.timeOfDay().plusHours(5);
        side.reopen(PolicyDrill.LAX.deadRatio(0.8, 0.9).within(later, later.plusHours(1)));
        run.idle(SETTLE);
        List<Long> first = rounds.get(0).inputs();
        assertTrue(
                first.contains(chosen.get(2).id())
                        && !first.contains(chosen.get(1).id()),
                rounds::toString);
        assertTrue(side.files.has(chosen.get(0).fileName()), rounds::toString);
    }

    /** However long segments may be, they count as small below 256 KiB. */
    private void smallLimit() {
        side.options = side.options.segmentLength(64 << 20).blobThreshold(1 << 20);
        for (int key = 0; key < 4; key++) {
            side.reopen();
            side.put(key, new byte[key < 2 ? 240_000 : 270_000], WriteOptions.defaults());
        }
        List<Long> small =
                side.stats().segments().stream().limit(2).map(SegmentStats::id).toList();
        side.reopen(PolicyDrill.LAX.smallSegments(2));
        run.idle(SETTLE);
        assertEquals(List.of(small), rounds.stream().map(MergeReport::inputs).toList());
    }

    /** Tombstones count as garbage once their share of the store is a quarter of the policy's ratio. */
    private void tombstoneShare() {
        side.open();
        side.apply(IntStream.range(0, 100).boxed().toList(), Map.of());
        side.seal();
        long tombstones = side.stats().space().tombstoneBytes();
        boolean counts = run.either(dice);
        for (int key = 100; side.stats().space().diskBytes() * (counts ? 0.26 : 0.21) < tombstones; key++) {
            side.put(key, 200);
        }
        side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.9));
        run.idle(SETTLE);
        assertEquals(counts ? 0 : tombstones, side.stats().space().tombstoneBytes());
    }

    /** Tombstones that had to stay are looked at again once the garbage that they may shadow is reclaimed. */
    private void keptTombstones() {
        side.open();
        for (int first = 0; first < KEYS; first += 100) {
            side.putBatch(first, first + 100, 10);
            side.seal();
        }
        List<Long> older =
                side.stats().segments().stream().limit(4).map(SegmentStats::id).toList();
        side.apply(IntStream.range(0, KEYS / 2).map(i -> 2 * i).boxed().toList(), Map.of());
        long tombstones = side.stats().space().tombstoneBytes();
        AtomicInteger outputs = new AtomicInteger();
        side.atOpen = process -> process.refusesToCreate = name -> {
            outputs.addAndGet(name.endsWith(".seg") && runsOn("stave-merge") ? 1 : 0);
            return false;
        };
        for (int opens = run.either(dice) ? 1 : 2; opens > 0; opens--) { // the second finds nothing to reclaim
            outputs.set(0);
            side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.9));
            run.idle(Duration.ofMinutes(3));
        }
        assertEquals(1, rounds.size());
        assertEquals(
                side.stats().segments().size(), Disks.list(side.files, ".seg").size());
        for (long segment : older) {
            assertEquals(1, outputs.get(), "the tombstones are copied again");
            assertEquals(tombstones, side.stats().space().tombstoneBytes());
            side.store().merge(List.of(segment));
            side.put(1, 10);
            side.seal();
        }
        assertEquals(0, side.stats().space().tombstoneBytes());
    }
}
