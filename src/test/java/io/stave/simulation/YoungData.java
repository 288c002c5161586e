package io.stave.simulation;

import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;

/** Workloads whose records die in the order of their writes, within seconds. */
final class YoungData {

    private static final int BATCHES = 30;

    private YoungData() {}

    /** Puts keys that expire after a few batches. Some runs vary the lifetimes, or leave a few keys for good. */
    static void cache(Simulation run, Dice dice) {
        if (run.configuration.expiringPercent() == 0) {
            return;
        }
        int spread = dice.of(1, 1, 1000);
        boolean someStay = dice.oneIn(3);
        for (int batch = 0; batch < BATCHES && !run.host.needsRestart(); batch++) {
            put(
                    run,
                    dice,
                    batch,
                    () -> someStay && dice.oneIn(20) ? Value.NO_EXPIRY : run.millis() + 500 + dice.below(spread));
            run.idle(Duration.ofMillis(50));
        }
    }

    /** Appends keys in order, and now and then drops all but the newest. */
    static void log(Simulation run, Dice dice) {
        for (int batch = 0; batch < BATCHES && !run.host.needsRestart(); batch++) {
            int first = put(run, dice, batch, () -> Value.NO_EXPIRY);
            if (first > 0 && !run.host.needsRestart() && dice.oneIn(6)) {
                Writes.make(run, dice, writes -> writes.dropOne(run.keys.between(0, first)));
                run.idle(Duration.ofMillis(dice.upTo(300)));
            }
        }
    }

    /** Returns the batch's first key. */
    private static int put(Simulation run, Dice dice, int batch, LongSupplier expiry) {
        int keys = run.keys.count();
        int size = Math.max(1, Math.min(10, keys / BATCHES));
        List<Effect> puts = IntStream.range(batch * size, (batch + 1) * size)
                .<Effect>mapToObj(key -> run.workload.put(key % keys, run.workload.bytes(dice), expiry.getAsLong()))
                .toList();
        Writes.make(run, dice, writes -> writes.apply(puts));
        return batch * size % keys;
    }
}
