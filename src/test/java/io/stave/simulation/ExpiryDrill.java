package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Stats;
import io.stave.WriteOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Without any call, a store must remove expired keys soon, free their space, and not copy them shortly before. */
final class ExpiryDrill {

    private static final int KEYS = 120;
    private static final int VALUE_LENGTH = 200;

    /** The pause between sweeps of an unsealed segment, and time for a slow disk. */
    private static final long DELAY_MILLIS = 3_000;

    private ExpiryDrill() {}

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            boolean merges = !dice.oneIn(3);
            side.options = side.options.mergePolicy(
                    merges ? MergePolicy.automatic().deadRatio(0.2, 0.99) : MergePolicy.manual());
            side.open();
            long[] expiries = fill(run, dice, side);
            if (dice.oneIn(3)) {
                side.reopen();
            }
            long lasting = LongStream.of(expiries)
                    .filter(expiry -> expiry == Long.MAX_VALUE)
                    .count();
            long start = run.millis();
            Map<String, Integer> sweeps = new TreeMap<>();
            side.process().onOpen = name -> sweeps.merge(name, runsOn("stave-merge") ? 1 : 0, Integer::sum);
            for (int i = 0; i < 8; i++) {
                run.idle(Duration.ofSeconds(5));
                Stats stats = side.store().peekStats();
                long now = run.millis();
                // A sweep waits until a sixteenth of its segment has expired, and may overestimate that time.
                long swept = now - DELAY_MILLIS - (now - start) / 8;
                run.ledger.make(Check.SWEEP, () -> {
                    assertTrue(stats.keys() >= liveAt(expiries, now), "keys are swept early");
                    assertTrue(
                            stats.keys()
                                    <= liveAt(expiries, swept)
                                            + 2L * stats.segments().size(),
                            "keys stay");
                });
            }
            IntStream.range(0, KEYS)
                    .filter(key -> expiries[key] != Long.MAX_VALUE)
                    .forEach(key -> side.versions[key] = 0);
            Stats stats = side.store().peekStats();
            run.ledger.make(Check.SWEEP, () -> {
                assertEquals(lasting, stats.keys());
                // A sealed segment is read for each sixteenth, and an unsealed one once per second.
                sweeps.forEach((name, count) ->
                        assertTrue(merges || count <= (name.endsWith(".hint") ? 18 : 30), sweeps::toString));
                assertEquals(side.liveBlobs(side.files), Disks.list(side.files, ".blob"));
                long live = stats.space().liveBytes();
                assertTrue(
                        !merges || stats.space().diskBytes() <= 3 * live + 3 * SideStore.SEGMENT_LENGTH,
                        stats.space()::toString);
                assertTrue(
                        stats.merges().bytesWritten() <= 3 * live + KEYS * VALUE_LENGTH / 4,
                        () -> "values are copied before they expire: " + stats.merges() + stats.space());
            });
            side.check();
        }
    }

    /** Returns the expiry of each key. */
    private static long[] fill(Simulation run, Dice dice, SideStore side) {
        long[] expiries = new long[KEYS];
        int spread = dice.of(1, 1_000, 25_000);
        int lasting = dice.of(10, 1000);
        boolean blobs = dice.oneIn(3);
        boolean inOrder = dice.oneIn(2);
        for (int key = 0; key < KEYS; key++) {
            boolean lasts = dice.oneIn(lasting);
            expiries[key] = lasts
                    ? Long.MAX_VALUE
                    : run.millis() + 3_000 + (inOrder ? (long) spread * key / KEYS : dice.below(spread));
            side.put(
                    key,
                    side.value(blobs && dice.oneIn(20) ? SideStore.BLOB_THRESHOLD + 1 : VALUE_LENGTH),
                    WriteOptions.defaults().expiry(lasts ? null : Instant.ofEpochMilli(expiries[key])));
        }
        return expiries;
    }

    private static long liveAt(long[] expiries, long millis) {
        return LongStream.of(expiries).filter(expiry -> expiry > millis).count();
    }
}
