package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.SegmentStats;
import io.stave.WriteOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Above the high mark, writers append half of the garbage that a round passes, evenly through all its phases. The drill
 * stops the round at some of its file operations, and puts values until one has to wait.
 */
final class ThrottleDrill {

    private static final int KEYS = 3_000;

    /** The key of a long value, whose deletion takes the store above the high mark once the round is planned. */
    private static final int BALLAST = KEYS;

    private static final int WRITER = KEYS + 1;

    private final Simulation run;
    private final SideStore side;
    private final String ballastHint;

    // The percentage of their allowance that writers have appended at these points of the round, or -1 before.
    private int atFirstRead = -1;
    private final List<Integer> atOutputWrites = new ArrayList<>();
    private int atCommit = -1;
    private int atEnd = -1;

    private int percent = -1;
    private boolean opened;

    /** Takes one percent of the allowance. */
    private byte[] value = new byte[0];

    private ThrottleDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        side.options = side.options.segmentLength(256 << 10).blobThreshold(4 << 20);
        side.open();
        side.put(BALLAST, new byte[768 << 10], WriteOptions.defaults());
        ballastHint = DamagedFiles.hint(side.stats().segments().get(0).fileName());
        side.reopen();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, WRITER + 1)) {
            ThrottleDrill drill = new ThrottleDrill(run, side);
            run.ledger.make(
                    Check.MERGE_POLICY,
                    run.inTurn(dice, drill::longValues, drill::shortValues, drill::tombstones, drill::manySurvivors));
        }
    }

    /** Copying is nearly all of the work, so writers advance with the output. */
    private void longValues() {
        writeGarbage(200, 16_000, key -> key % 2 == 0);
        runRound();
        int writes = atOutputWrites.size();
        assertTrue(writes >= 4 && atFirstRead <= 5 && atCommit >= 75, this::toString);
        for (int i = 0; i < writes * 3 / 4; i++) {
            assertEquals(100.0 * (i + 1) / writes, atOutputWrites.get(i), 6, this::toString);
        }
    }

    /** Few records survive, so writers are about halfway once the keys have been looked up. */
    private void shortValues() {
        writeGarbage(KEYS, 30, key -> key % 8 != 0);
        runRound();
        assertEquals(50, atFirstRead, 6, this::toString);
        assertTrue(atCommit > atFirstRead + 5, this::toString);
    }

    /** Many survive, so writers have a quarter before the copying, and at most a third is left for the commit. */
    private void manySurvivors() {
        writeGarbage(KEYS, 100, key -> key % 4 == 0);
        runRound();
        assertEquals(25, atFirstRead, 6, this::toString);
        assertTrue(atCommit >= 70 && atCommit <= 90 && atCommit > atOutputWrites.get(0) + 5, this::toString);
    }

    /** Most of the work is the search for the older records of these tombstones, which comes before the copying. */
    private void tombstones() {
        Map<Integer, Integer> lengths = lengths(IntStream.range(0, 1_000), 1);
        lengths.put(1_000, 400_000); // so the segment is not worth a merge
        side.apply(List.of(), lengths);
        side.reopen();
        side.apply(IntStream.range(0, 1_000).boxed().toList(), Map.of(KEYS - 1, 200_000));
        side.reopen();
        side.put(KEYS - 1, 1);
        runRound();
        assertEquals(85, atOutputWrites.get(0), 6, this::toString);
    }

    @Override
    public String toString() {
        return "percent of the allowance at the first read: " + atFirstRead + ", at the writes: " + atOutputWrites
                + ", at the commit: " + atCommit + ", at the end: " + atEnd;
    }

    private void writeGarbage(int keys, int length, IntPredicate replaced) {
        side.putBatch(0, keys, length);
        side.reopen();
        side.apply(List.of(), lengths(IntStream.range(0, keys).filter(replaced), 0));
    }

    private static Map<Integer, Integer> lengths(IntStream keys, int length) {
        return keys.boxed().collect(Collectors.toMap(key -> key, key -> length));
    }

    /** Merges the segment with the most garbage in the background. The round after it is that of the ballast. */
    private void runRound() {
        side.reopen();
        long garbage = side.stats().segments().stream()
                .mapToLong(SegmentStats::deadBytes)
                .max()
                .orElseThrow();
        value = new byte[(int) garbage / 2 / 100 - side.recordLength(WRITER, 0)];
        side.atOpen = this::watch;
        side.reopen(PolicyDrill.LAX.deadBytes(80_000));
        opened = true;
        run.scheduler.await(() -> atEnd >= 0);
        // Each stop loses what is left of a percent.
        assertTrue(atEnd <= 101 && atEnd >= 96 - atOutputWrites.size(), this::toString);
    }

    private boolean inRound() {
        return runsOn("stave-merge") && percent >= 0 && atEnd < 0;
    }

    private void watch(ProcessDirectory process) {
        process.onOpen = name -> {
            if (runsOn("stave-merge") && percent < 0 && name.endsWith(".hint")) {
                percent = 0;
                run.scheduler.await(() -> opened);
                callAsClient(() -> side.delete(BALLAST));
            } else if (inRound() && name.endsWith(".seg") && !atOutputWrites.isEmpty()) { // an output is mapped
                atCommit = useAllowance();
            } else if (inRound() && atCommit >= 0 && name.equals(ballastHint)) {
                atEnd = useAllowance();
            }
        };
        process.onRead = name -> {
            if (inRound() && atFirstRead < 0 && name.endsWith(".seg")) {
                atFirstRead = useAllowance();
            }
        };
        process.refusesToWrite = name -> {
            if (inRound() && name.endsWith(".seg")) {
                atOutputWrites.add(useAllowance());
            }
            return false;
        };
    }

    private void callAsClient(Runnable call) {
        CompletableFuture<?> done = run.scheduler.start(call);
        run.scheduler.await(done::isDone);
        done.exceptionally(failure -> {
            run.scheduler.fail(failure);
            return null;
        });
    }

    private int useAllowance() {
        callAsClient(() -> {
            long waited = side.store().peekStats().backPressure().totalNanos();
            for (; percent < 200; percent++) {
                side.put(WRITER, value, WriteOptions.defaults());
                if (side.store().peekStats().backPressure().totalNanos() > waited) {
                    break;
                }
            }
        });
        return percent;
    }
}
