package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.StoreFullException;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Merges that take more space than they free, because of hard links or decompression, must not fill the disk. */
final class GrowthDrill implements StoreListener {

    private static final Duration SETTLE = Duration.ofSeconds(70);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final SmallVolume volume;
    private final List<MergeReport> heard = new ArrayList<>();

    private GrowthDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.volume = new SmallVolume(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, SmallVolume.KEYS)) {
            GrowthDrill drill = new GrowthDrill(run, dice, side);
            side.options = side.options.listener(drill);
            run.ledger.make(
                    Check.GROWTH,
                    run.inTurn(
                            dice,
                            drill::mergeLinked,
                            drill::mergeLinkedInBackground,
                            drill::decompress,
                            drill::decompressAfterGarbage));
            side.check();
        }
    }

    @Override
    public void merged(MergeReport report) {
        heard.add(report);
    }

    private long deadBytes() {
        return side.stats().space().deadBytes();
    }

    /** Returns the spare bytes. A third of each linked segment is garbage, and all of the first. */
    private long linkAndDelete(long spare) {
        side.open();
        volume.fillUntil(spare);
        volume.linkAll();
        volume.fillers()
                .filter(key -> key % 3 == 0 || key < SmallVolume.FIRST_FILLER + 10)
                .forEach(side::delete);
        return volume.spare();
    }

    /** A manual merge copies all linked segments or none, and merges the others either way. */
    private void mergeLinked() {
        boolean fits = run.either(dice);
        linkAndDelete(fits ? dice.of(250_000, 350_000) : dice.of(100_000, 180_000));
        List<SegmentStats> linked = side.stats().segments().stream()
                .filter(segment -> volume.isLinked(segment.fileName()))
                .toList();
        IntStream.range(0, 10).forEach(i -> side.put(0, 2_000));
        run.idle(Duration.ofSeconds(2));
        assertEquals(
                linked.stream().mapToLong(SegmentStats::length).sum(),
                side.stats().space().linkedBytes());

        StoreFullException refusal = SmallVolume.refusal(side.store()::merge);
        assertEquals(fits, refusal == null, () -> "a merge of linked segments: " + refusal);
        run.idle(Duration.ofSeconds(5));
        if (refusal != null) {
            assertTrue(refusal.getMessage().contains("Hard links"), refusal::getMessage);
            assertTrue(refusal.needed().orElseThrow() > refusal.usable().orElseThrow(), refusal::getMessage);
            linked.forEach(segment ->
                    assertEquals(segment.liveBytes() > 0, side.files.has(segment.fileName()), segment::toString));
            assertTrue(
                    deadBytes()
                            <= linked.stream()
                                    .mapToLong(SegmentStats::deadBytes)
                                    .sum(),
                    "other garbage stays");
            volume.unlinkAll();
            side.store().merge();
        }
        assertTrue(deadBytes() < 1_000);
    }

    /** They use half of the free space, and go on once the links are removed. */
    private void mergeLinkedInBackground() {
        long spare = linkAndDelete(dice.of(70_000, 130_000, 170_000));
        side.options = side.options.mergePolicy(MergePolicy.automatic().deadRatio(0.05));
        side.reopen();
        run.idle(SETTLE);
        long left = volume.spare();
        long half = Math.max(spare / 2, 3 * SmallVolume.SEGMENT_LENGTH);
        assertTrue(
                left > half - 5_000 && left < half + 3 * SmallVolume.SEGMENT_LENGTH,
                () -> left + " of " + spare + " spare bytes are left");
        assertTrue(deadBytes() > 20_000);
        volume.unlinkAll();
        run.idle(SETTLE);
        assertTrue(deadBytes() < 0.1 * volume.liveBytes(), "merges do not resume");
    }

    /** The store has more data than its disk. It still reclaims garbage, and decompresses once there is room. */
    private void decompress() {
        side.options = side.options.compression(Compression.ZSTD);
        side.open();
        for (int key = 0; key < 100; key++) {
            side.put(key, Arrays.copyOf(side.value(300), 7_000), WriteOptions.defaults());
            if (key % 10 == 9) {
                side.store().merge();
            }
        }
        boolean automatic = run.either(dice);
        side.options = side.options
                .compression(Compression.NONE)
                .mergePolicy(automatic ? MergePolicy.automatic() : MergePolicy.manual());
        side.reopen();
        IntStream.range(0, 100).filter(key -> key % 10 == 0).forEach(side::delete);
        if (automatic) {
            run.idle(SETTLE);
            String health = side.store().health().describe();
            assertTrue(health.contains("no room to decompress"), health);
        } else {
            assertTrue(side.store().planMerge().liveBytes() > 90 * 7_000, "the plan leaves out the growth");
            int before = heard.size();
            StoreFullException refusal = assertThrows(StoreFullException.class, side.store()::merge);
            assertTrue(refusal.getMessage().matches("(?s).*merging .*decompressing it.*"), refusal::getMessage);
            run.idle(Duration.ofSeconds(1));
            assertTrue(heard.size() > before, "the listener misses the completed rounds of a failed merge");
            assertTrue(deadBytes() < 1_000, "garbage stays");
        }
        side.apply(IntStream.range(0, 100).filter(key -> key % 10 < 8).boxed().toList(), Map.of());
        if (!automatic) {
            side.store().merge();
        }
        run.idle(SETTLE);
        assertEquals(List.of(), Disks.segments(side.files, true));
        assertEquals(List.of(), side.store().health().problems());
    }

    /** One merge first frees the space, and then decompresses what did not fit before. */
    private void decompressAfterGarbage() {
        side.options = side.options.compression(Compression.ZSTD);
        side.open();
        int keys = dice.of(1, 2, 20);
        IntStream.range(0, keys)
                .forEach(key -> side.put(key, Arrays.copyOf(side.value(300), 4_000), WriteOptions.defaults()));
        side.store().merge();
        side.options = side.options.compression(Compression.NONE);
        side.reopen();
        volume.fill();
        volume.fillers().filter(key -> key % 3 == 0).forEach(side::delete);
        side.store().merge();
        assertEquals(List.of(), Disks.segments(side.files, true));
    }
}
