package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.Stats;
import java.time.Duration;
import java.time.LocalTime;
import java.util.List;
import java.util.stream.IntStream;

/** Processes end before their background work does. Now and then an open must do that work, but not every open. */
final class BacklogDrill {

    private static final int KEYS = 40;
    private static final Duration MERGE_TIME = Duration.ofSeconds(30);
    private static final int MIN_PROCESSES = 4;
    private static final int MAX_SEGMENTS = 16;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private BacklogDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            BacklogDrill drill = new BacklogDrill(run, dice, side);
            side.open();
            side.putAll(300);
            IntStream.range(0, KEYS).filter(key -> key % 4 != 0).forEach(key -> side.put(key, 300));
            side.close();
            side.options = side.options.mergePolicy(MergePolicy.automatic().smallSegments(4));
            side.atOpen = drill::slowDownMerges;
            run.ledger.make(
                    Check.BACKLOG,
                    run.inTurn(
                            dice,
                            () -> drill.catchUp(0),
                            () -> drill.catchUp(1),
                            () -> drill.catchUp(2),
                            drill::awaitWindow,
                            () -> run.inTurn(dice, drill::liveLong, drill::recordUnfinished)
                                    .run(),
                            drill::replaceUnusable,
                            drill::catchUpOnce));
            side.check();
        }
    }

    private void slowDownMerges(ProcessDirectory process) {
        process.beforeSegmentSync = () -> {
            boolean merges = runsOn("stave-merge");
            for (long i = 0; merges && i < MERGE_TIME.toSeconds() && !process.isDead(); i += 10) {
                run.scheduler.sleep(Duration.ofSeconds(10).toNanos());
            }
        };
    }

    /** Returns whether the open has waited for a merge. */
    private boolean open() {
        long before = run.millis();
        side.open();
        return run.millis() - before >= MERGE_TIME.toMillis();
    }

    /** Returns the number of processes before the first that has waited, which is left open. */
    private int runUntilOneWaits(Runnable work, int limit) {
        int processes = 0;
        for (; !open() && processes < limit; processes++) {
            assertTrue(
                    side.files.has("BACKLOG") || side.options.mergePolicy().from() != null, "no backlog is recorded");
            work.run();
            side.kill();
        }
        return processes;
    }

    private void catchUp(int kind) {
        run.log("each process writes "
                + List.of("little", "a segment", "a blob").get(kind));
        Runnable work = () -> {
            IntStream.range(0, kind == 1 ? 6 : 1).forEach(key -> side.put(key, kind == 1 ? 400 : 20));
            if (kind == 2) {
                side.put(KEYS - 1 - Disks.list(side.files, ".blob").size(), 2_000);
            }
        };
        boolean drops = run.either(dice);
        int processes = runUntilOneWaits(
                drops
                        ? () -> {
                            work.run();
                            side.drop(10, 20);
                        }
                        : work,
                2 * MAX_SEGMENTS);
        int expected = kind == 0 ? MAX_SEGMENTS : MIN_PROCESSES;
        assertTrue(
                processes <= expected && processes >= (drops ? MIN_PROCESSES : expected),
                () -> "an open catches up after " + processes + " processes");

        Stats stats = side.store().peekStats();
        assertFalse(side.files.has("BACKLOG"));
        assertEquals(0, stats.unfinishedDrops());
        assertTrue(
                stats.segments().size() <= 8 && stats.space().deadBytes() < SideStore.SEGMENT_LENGTH + 1_000,
                stats.segments()::toString);
        stats.segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED)
                .forEach(segment ->
                        assertTrue(side.files.has(DamagedFiles.hint(segment.fileName())), segment::toString));
    }

    /** No open merges outside the window, and the first inside it does. */
    private void awaitWindow() {
        LocalTime from = run.timeOfDay().plusHours(5);
        side.options = side.options.mergePolicy(MergePolicy.automatic().within(from, from.plusHours(1)));
        Runnable work = () -> IntStream.range(0, 6).forEach(key -> side.put(key, 400));
        assertEquals(7, runUntilOneWaits(work, 7), "an open merges outside the window");
        side.kill();
        run.scheduler.shiftClock(Duration.ofHours(5).toMillis());
        assertTrue(open(), "the first open in the window does not catch up");
    }

    /** A process that keeps pace leaves no backlog, and one that has nothing to do records none. */
    private void liveLong() {
        side.atOpen = process -> {};
        side.open();
        run.idle(Duration.ofSeconds(10));
        assertFalse(side.files.has("BACKLOG"), "BACKLOG stays");
        side.store().merge();
        side.reopen();
        assertFalse(side.files.has("BACKLOG"), "a store without garbage has a backlog");
    }

    /** The file stays while a drop is unfinished, but only for the first five seconds. */
    private void recordUnfinished() {
        side.atOpen = process -> {};
        side.options = side.options.mergePolicy(MergePolicy.manual());
        side.settings = side.settings.withDropStepKeys(2);
        side.open().merge();
        side.drop(0, KEYS);
        side.reopen();
        run.idle(Duration.ofSeconds(3));
        assertTrue(side.files.has("BACKLOG"));
        run.idle(Duration.ofSeconds(5));
        assertFalse(side.files.has("BACKLOG"));
    }

    /** A full disk leaves the file empty, and a rollback leaves it ahead of the store. Either way it starts again. */
    private void replaceUnusable() {
        byte[] ahead = {-1, -1, -1, 0, 0, 0, 0, 0, 0};
        side.files.damage("BACKLOG", run.either(dice) ? new byte[0] : ahead);
        Runnable work = () -> IntStream.range(0, 6).forEach(key -> side.put(key, 400));
        assertEquals(MIN_PROCESSES, runUntilOneWaits(work, MAX_SEGMENTS));
    }

    /** An open that catches up also saves the keydir image, but leaves compression to the background. */
    private void catchUpOnce() {
        side.settings = side.settings.withImageKeys(2);
        side.atOpen = process -> {
            slowDownMerges(process);
            process.refusesToCreate = name -> runsOn("stave-image");
        };
        side.options = side.options.compression(Compression.ZSTD);
        int[] next = {0};
        Runnable work = () -> IntStream.range(0, 7).forEach(i -> side.put(next[0]++, 450));
        assertTrue(runUntilOneWaits(work, 5) < 5);
        assertNotEquals(List.of(), Disks.list(side.files, ".table"));
        assertTrue(Disks.segments(side.files, false).size() > 1, "the open has compressed all segments");
    }
}
