package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.StoreListener;
import io.stave.engine.format.segment.SegmentHeader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Background merges go round by round and within their rate, and copy nothing again and again. */
final class PaceDrill implements StoreListener {

    private static final int KEYS = 200;
    private static final Duration SETTLE = Duration.ofSeconds(20);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<MergeReport> rounds = new ArrayList<>();

    private PaceDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            PaceDrill drill = new PaceDrill(run, dice, side);
            side.options = side.options.listener(drill);
            run.ledger.make(
                    Check.MERGE_POLICY,
                    run.inTurn(
                            dice,
                            drill::rounds,
                            drill::rate,
                            drill::rateOfLongRecords,
                            drill::smallSegments,
                            drill::tombstones,
                            drill::failing,
                            drill::wakeForGarbage,
                            drill::yieldToCalls));
            side.check();
        }
    }

    @Override
    public void merged(MergeReport report) {
        rounds.add(report);
    }

    /** Each round fills about one output, and the first takes the old segment that has the most garbage. */
    private void rounds() {
        side.open();
        side.putAll(200);
        side.seal();
        SegmentStats best = side.stats().segments().get(1);
        IntStream.range(0, KEYS)
                .filter(key -> key % 3 == 0
                        || (side.versions[key] > best.minVersion() + 2 && side.versions[key] <= best.maxVersion()))
                .forEach(key -> side.put(key, 1));
        List<SegmentStats> before = side.stats().segments();
        side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.2));
        run.idle(SETTLE);
        assertEquals(
                best.id(),
                rounds.get(0).inputs().stream()
                        .filter(id -> id == best.id())
                        .findAny()
                        .orElse(0L),
                rounds::toString);
        assertTrue(rounds.get(0).inputs().size() > 1, rounds::toString);
        for (MergeReport round : rounds) {
            assertTrue(round.bytesWritten() <= SideStore.SEGMENT_LENGTH + 2 * SegmentHeader.LENGTH, round::toString);
            assertFalse(round.duration().isNegative() || round.duration().compareTo(SETTLE) > 0, round::toString);
        }
        assertEquals(rounds.size(), side.stats().merges().count());
        assertEquals(
                rounds.stream().mapToLong(MergeReport::bytesRead).sum(),
                side.stats().merges().bytesRead());
        assertEquals(
                rounds.stream().mapToLong(MergeReport::bytesWritten).sum(),
                side.stats().merges().bytesWritten());
        assertEquals(0, side.stats().space().pinnedBytes());
        assertTrue(rounds.size() < before.size());
    }

    /** The rate holds up neither a manual merge nor a close. Writers that outrun it are throttled. */
    private void rate() {
        int rate = 64 << 10;
        side.options = side.options.segmentLength(64 << 10).blobThreshold(8 << 10);
        side.open();
        side.putAll(2_000);
        IntStream.range(0, KEYS / 2).forEach(i -> side.put(2 * i, 1));
        side.reopen(MergePolicy.automatic().deadBytes(10_000).bytesPerSecond(rate));
        long from = run.millis();
        run.idle(Duration.ofSeconds(2));
        Stats.Merges merges = side.stats().merges();
        assertTrue(merges.running() && 2 * merges.bytesWritten() <= 2.2 * rate, merges::toString);
        switch (run.inTurn(4, dice)) {
            case 0 -> side.store().merge();
            case 1 -> side.reopen();
            case 2 -> {
                IntStream.range(0, 60).forEach(i -> side.put(0, 4_000));
                assertTrue(side.stats().backPressure().totalNanos() > 0, "writers outrun the merges");
                return;
            }
            default -> {
                run.idle(SETTLE);
                long moved = 2 * side.stats().merges().bytesWritten();
                long millis = rounds.stream()
                        .mapToLong(round -> round.duration().toMillis())
                        .sum();
                assertEquals(
                        1000.0 * moved / rate, millis, 0.6 * 1000 * moved / rate, "the time for " + moved + " bytes");
                assertTrue(millis > 900.0 * moved / rate, "the rate is exceeded");
                return;
            }
        }
        assertTrue(run.millis() - from < 2_600, "a call waits for the rate");
    }

    /** The rate holds throughout a round, and not only at its end. */
    private void rateOfLongRecords() {
        int rate = 128 << 10;
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.open();
        IntStream.range(0, 40).forEach(key -> side.put(key, 20_000));
        IntStream.range(0, 20).forEach(i -> side.put(2 * i, 1));
        side.reopen(MergePolicy.automatic().deadBytes(10_000).bytesPerSecond(rate));
        List<Long> outputs = new ArrayList<>();
        side.process().beforeSegmentSync = () -> outputs.add(run.millis());
        long from = run.millis();
        run.idle(SETTLE);
        long millis = 1000L * 2 * 20 * 20_000 / rate;
        assertTrue(outputs.get(outputs.size() - 1) - from > 0.9 * millis, "the output is whole too early");
    }

    /** They are combined once there are as many as the policy says. */
    private void smallSegments() {
        int count = 2 + dice.below(4);
        side.options = side.options.mergePolicy(PolicyDrill.LAX.smallSegments(count));
        side.open();
        side.putBatch(100, 110, 200);
        side.seal();
        for (int key = 0; key < count; key++) {
            assertEquals(List.of(), rounds);
            side.put(key, dice.of(10, 500));
            side.seal();
        }
        run.idle(SETTLE);
        assertEquals(
                List.of(count),
                rounds.stream().map(round -> round.inputs().size()).toList());
    }

    /** Tombstones that have to stay are not copied again and again, and go once what they shadow has gone. */
    private void tombstones() {
        side.options =
                side.options.mergePolicy(PolicyDrill.LAX.deadRatio(0.6, 0.95).segmentDeadRatio(0.7));
        side.open();
        side.putAll(20);
        side.seal();
        IntStream.range(0, KEYS).filter(key -> key % 5 < 2).forEach(side::delete);
        side.seal();
        run.idle(Duration.ofMinutes(dice.of(1, 10)));
        assertTrue(rounds.size() <= 1 && side.stats().space().tombstoneBytes() > 2_000, rounds::toString);
        long before = side.stats().merges().bytesWritten();
        for (int i = 0; i < 4; i++) { // other merges give them no reason to be looked at again
            IntStream.range(0, 10).forEach(j -> side.put(2, 350));
            side.seal();
        }
        assertTrue(side.stats().merges().bytesWritten() - before < 2_000, rounds::toString);
        IntStream.range(0, KEYS).filter(key -> key % 5 >= 2).forEach(key -> side.put(key, 20));
        side.seal();
        run.idle(SETTLE);
        // No round runs for less than a sixteenth of a segment.
        assertTrue(
                side.stats().space().tombstoneBytes() < SideStore.SEGMENT_LENGTH / 16,
                side.stats().segments()::toString);
    }

    /** While they fail, they are retried less and less often, leave no file, and show in the health. */
    private void failing() {
        side.open();
        side.putAll(100);
        IntStream.range(0, KEYS / 2).forEach(i -> side.put(2 * i, 1));
        side.close();
        List<String> segments = Disks.list(side.files, ".seg");
        String refused = dice.of("MANIFEST.tmp", ".seg", ".hint.tmp");
        List<Long> attempts = new ArrayList<>();
        side.atOpen = process -> process.refusesToCreate =
                name -> name.endsWith(refused) && runsOn("stave-merge") && attempts.add(run.millis());
        side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.3));
        run.idle(Duration.ofMinutes(2));
        IntStream.range(0, 20).forEach(i -> side.put(2 * i + 1, 1)); // wakes the worker during its backoff
        run.idle(Duration.ofMinutes(1));
        String health = side.store().health().describe();
        if (refused.startsWith(".hint")) { // which is optional
            assertTrue(!rounds.isEmpty() && !attempts.isEmpty(), health);
        } else {
            assertTrue(
                    health.contains("merging") && attempts.size() >= 5 && attempts.size() <= 20,
                    () -> attempts.size() + " attempts: " + health);
            assertTrue(Disks.list(side.files, ".seg").size() <= segments.size() + 2, "outputs stay");
        }
        side.process().refusesToCreate = name -> false;
        if (dice.oneIn(2)) {
            side.store().merge();
            assertFalse(side.store().health().describe().contains("merging"), "a manual merge leaves the problem");
        }
        run.idle(Duration.ofMinutes(2));
        assertEquals(List.of(), side.store().health().problems());
        assertFalse(side.files.has(segments.get(0)), "merges do not resume");
        assertEquals(List.of(), Disks.list(side.files, ".tmp"));
        side.stats().segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED)
                .forEach(segment ->
                        assertTrue(side.files.has(DamagedFiles.hint(segment.fileName())), segment::toString));
    }

    /**
     * Garbage starts a merge although no segment is sealed. Slow deletions get pauses, and count as pinned meanwhile.
     */
    private void wakeForGarbage() {
        side.options = side.options.mergePolicy(MergePolicy.automatic());
        side.open();
        IntStream.range(0, 40).forEach(key -> side.put(key, 450));
        side.seal();
        side.put(KEYS - 1, 1);
        run.idle(SETTLE);
        List<Long> deletions = new ArrayList<>();
        side.process().refusesToDelete = name -> {
            if (name.endsWith(".seg") && deletions.add(run.millis())) {
                run.scheduler.sleep(Duration.ofMillis(100).toNanos());
            }
            return false;
        };
        side.apply(IntStream.range(0, 40).boxed().toList(), Map.of());
        run.idle(Duration.ofMillis(700));
        assertTrue(
                side.stats().space().pinnedBytes() > SideStore.SEGMENT_LENGTH,
                side.stats().space()::toString);
        run.idle(SETTLE);
        assertEquals(5, deletions.size());
        IntStream.range(1, 5)
                .forEach(i -> assertEquals(500, deletions.get(i) - deletions.get(i - 1), 50, deletions::toString));
    }

    /** With little garbage, a round works an eighth of the time while the store is in use, and all of it otherwise. */
    private void yieldToCalls() {
        boolean inUse = run.either(dice);
        side.options = side.options.segmentLength(4 << 20).blobThreshold(1 << 20);
        side.open();
        side.putAll(10_000);
        IntStream.range(0, 40).forEach(side::delete);
        AtomicInteger reads = new AtomicInteger();
        side.atOpen = process -> process.onRead = name -> {
            if (name.endsWith(".seg") && runsOn("stave-merge")) {
                reads.incrementAndGet();
                run.scheduler.sleep(Duration.ofMillis(200).toNanos());
            }
        };
        side.reopen(PolicyDrill.LAX.segmentDeadRatio(0.05));
        while (rounds.isEmpty()) {
            if (inUse) {
                side.store().contains(new byte[1]);
            }
            run.idle(Duration.ofMillis(50));
        }
        double slowdown = rounds.get(0).duration().toMillis() / (200.0 * reads.get());
        assertEquals(inUse ? 7 : 1, slowdown, inUse ? 2 : 0.5);
    }
}
