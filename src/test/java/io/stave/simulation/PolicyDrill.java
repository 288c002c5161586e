package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.Stats;
import java.time.Duration;
import java.time.LocalTime;
import java.util.List;
import java.util.stream.IntStream;

/** Background merges must do what their policy asks for, when it allows them to, and nothing else. */
final class PolicyDrill {

    private static final int KEYS = 100;
    private static final Duration SETTLE = Duration.ofSeconds(20);

    /** Asks for no merge. */
    static final MergePolicy LAX =
            MergePolicy.automatic().deadRatio(0.9, 0.95).segmentDeadRatio(1).smallSegments(1000);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private PolicyDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            PolicyDrill drill = new PolicyDrill(run, dice, side);
            run.inTurn(
                            dice,
                            drill::limits,
                            drill::limits,
                            drill::limits,
                            drill::window,
                            drill::deleteAll,
                            drill::unreadable)
                    .run();
            side.check();
        }
    }

    private Stats open(MergePolicy policy) {
        run.log("open with " + policy);
        side.close();
        side.options = side.options.mergePolicy(policy);
        return side.open().stats();
    }

    /** Overwrites a run of keys, and some others. */
    private Stats makeGarbage(int overwrites) {
        side.open();
        side.putAll(200);
        int first = side.anyKey();
        for (int i = 0; i < overwrites; i++) {
            side.put(i % 2 == 0 ? (first + i / 2) % KEYS : side.anyKey(), 200);
        }
        for (int i = dice.below(5); i > 0; i--) {
            side.reopen();
            side.put(side.anyKey(), 50);
        }
        return open(MergePolicy.manual());
    }

    private void limits() {
        Stats before = makeGarbage(dice.below(120));
        double ratio = dice.of(0.1, 0.2, 0.3, 0.5);
        MergePolicy policy = dice.of(
                LAX.deadRatio(ratio, 0.95),
                LAX.segmentDeadRatio(0.2 + ratio),
                LAX.deadBytes(dice.of(4 << 10, 16 << 10)),
                LAX.segmentDeadBytes(dice.of(1 << 10, 3 << 10)),
                LAX.smallSegments(2 + dice.below(3)));
        open(policy);
        run.idle(SETTLE);
        Stats after = side.stats();
        run.ledger.make(Check.MERGE_POLICY, () -> {
            assertFalse(exceeds(after, policy, SideStore.SEGMENT_LENGTH), () -> "garbage stays: " + after.segments());
            assertTrue(
                    exceeds(before, policy, 0) || after.merges().count() == 0,
                    () -> "merged without a need: " + before.segments());
            // Each record is copied at most twice: for its garbage, and as part of a small segment.
            assertTrue(after.merges().bytesWritten() <= 2 * before.space().liveBytes(), after.merges()::toString);
            for (SegmentStats segment : before.segments()) {
                boolean worthless =
                        segment.deadBytes() < 100 && !isSmall(segment) && segment.state() == SegmentStats.State.SEALED;
                assertTrue(!worthless || side.files.has(segment.fileName()), () -> "merged: " + segment);
            }
        });
    }

    /** @param minGarbage less garbage than this does not count towards the dead ratio */
    private static boolean exceeds(Stats stats, MergePolicy policy, long minGarbage) {
        List<SegmentStats> sealed = stats.segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED)
                .toList();
        long dead = sealed.stream().mapToLong(SegmentStats::deadBytes).sum();
        long total = sealed.stream().mapToLong(SegmentStats::length).sum();
        return (dead >= policy.deadRatio() * total && dead >= minGarbage)
                || dead >= policy.deadBytes()
                || sealed.stream().filter(PolicyDrill::isSmall).count() >= policy.smallSegments()
                || sealed.stream()
                        .anyMatch(segment -> segment.deadBytes() >= minGarbage / 16
                                && (segment.deadBytes() >= policy.segmentDeadRatio() * segment.length()
                                        || segment.deadBytes() >= policy.segmentDeadBytes()));
    }

    private static boolean isSmall(SegmentStats segment) {
        return segment.length() < SideStore.SEGMENT_LENGTH / 4;
    }

    /** The times are relative to the clock, so that the time zone makes no difference. */
    private void window() {
        makeGarbage(150);
        run.scheduler.shiftClock(Duration.ofHours(dice.of(0, 12)).toMillis());
        LocalTime now = run.timeOfDay();
        boolean isOpen = dice.oneIn(3);
        LocalTime from = now.plusSeconds(isOpen ? -10 : 30);
        side.options = side.options.mergePolicy(
                LAX.deadRatio(0.1, 0.95).within(from, dice.of(from.plusHours(1), from.minusHours(1))));
        side.reopen();
        run.idle(SETTLE);
        long early = side.stats().merges().count();
        run.idle(SETTLE.multipliedBy(2));
        run.ledger.make(Check.MERGE_POLICY, () -> {
            assertEquals(isOpen, early > 0, "merges before the window opens");
            assertFalse(exceeds(side.stats(), side.options.mergePolicy(), SideStore.SEGMENT_LENGTH));
        });
    }

    /** The other segments are merged meanwhile, and this one once it can be read. */
    private void unreadable() {
        Stats before = makeGarbage(0);
        MergePolicy policy = LAX.segmentDeadRatio(0.3);
        open(policy);
        String name = before.segments().get(0).fileName();
        run.idle(Duration.ofSeconds(2));
        side.process().unreadable.add(name);
        run.log("cannot read " + name);
        IntStream.range(0, KEYS / 2).forEach(i -> side.put(2 * i, 200));
        run.idle(SETTLE);
        run.ledger.make(Check.OUTAGE, () -> {
            String health = side.store().health().describe();
            assertTrue(health.contains("cannot read " + name), health);
            assertFalse(side.files.has(before.segments().get(1).fileName()), "another segment is held up");
            side.process().unreadable.clear();
            if (dice.oneIn(2)) {
                side.store().merge();
            } else {
                run.idle(Duration.ofMinutes(1));
            }
            assertEquals(List.of(), side.store().health().problems());
            run.idle(Duration.ofSeconds(2));
            assertFalse(side.files.has(name), name + " stays");
        });
    }

    /** Tombstones go too, once the values that they shadow are gone. */
    private void deleteAll() {
        open(MergePolicy.automatic());
        side.putAll(100);
        for (int round = 0; round < 5; round++) {
            side.putAll(1);
            IntStream.range(0, KEYS).forEach(side::delete);
            run.idle(Duration.ofSeconds(dice.of(0, 2)));
        }
        side.seal();
        run.idle(SETTLE);
        Stats.Space space = side.stats().space();
        run.ledger.make(
                Check.MERGE_POLICY,
                () -> assertTrue(space.diskBytes() <= 2 * SideStore.SEGMENT_LENGTH, space::toString));
    }
}
