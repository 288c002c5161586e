package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Entry;
import io.stave.WriteOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A put whose expiry depends on the time of the call, or on the key's previous expiry. The model cannot know the exact
 * time, so it reads the expiry back, checks it against the bounds of the call, and adopts it.
 */
final class RelativeExpiry {

    /** Longer than any call takes. */
    private static final int MIN_MILLIS = 60_000;

    private final Simulation run;
    private final Dice dice;

    RelativeExpiry(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
    }

    void put() {
        if (run.configuration.expiringPercent() == 0) {
            return;
        }
        run.host.heal(); // a write in doubt could not be read back
        run.host.restartIfNeeded(dice);
        run.host.heal();
        int key = dice.oneIn(2) ? run.workload.presentKey(dice) : run.workload.key(dice);
        long timeToLive = dice.oneIn(4) ? 0 : MIN_MILLIS + dice.upTo(100_000);
        boolean keeps = timeToLive == 0 || dice.oneIn(2);
        WriteOptions options = (timeToLive == 0
                        ? WriteOptions.defaults()
                        : WriteOptions.defaults().timeToLive(Duration.ofMillis(timeToLive)))
                .keepExpiry(keeps);
        long from = run.millis();
        Effect.Put put = run.workload.put(key, run.workload.bytes(dice), Value.NO_EXPIRY);
        Value before = keeps ? run.history.current()[key] : null;
        Writes.make(
                run,
                dice,
                writes -> writes.putWith(put, options, written -> {
                    Entry entry = run.store().getEntry(run.keys.key(key));
                    long expiry =
                            entry == null ? (before == null ? from : before.expiry) : Value.expiry(entry.expiry());
                    run.ledger.make(Check.EXPIRY, () -> check(expiry, before, timeToLive, from));
                    return new Effect.Put(key, written.bytes(), expiry);
                }));
    }

    /** The expiry to keep is that of a write earlier in the batch, or of one that is still pending. */
    void putAfterOtherWrites() {
        int key = run.workload.presentKey(dice);
        Value stored = run.history.current()[key];
        long far = run.millis() + Duration.ofDays(1).toMillis();
        if (run.configuration.expiringPercent() == 0
                || (stored != null && (stored.lapsed || stored.isExpiredAt(run.millis() + MIN_MILLIS)))) {
            return;
        }
        List<Effect> before = new ArrayList<>();
        for (int i = dice.below(4); i > 0; i--) {
            int other = dice.oneIn(3) ? run.anyKey(dice) : key;
            before.add(
                    switch (dice.below(run.includes(Operation.DROP) ? 5 : 4)) {
                        case 0 -> new Effect.Delete(other);
                        case 1 -> run.workload.put(other, new byte[1], Value.NO_EXPIRY);
                        case 4 -> new Effect.Drop(run.keys.around(other, dice));
                        default -> run.workload.put(other, new byte[2], far + i);
                    });
        }
        Value kept = Effect.applyAll(before, run.history.current(), 0, 0)[key];
        Effect.Put put = run.workload.put(key, new byte[3], kept == null ? Value.NO_EXPIRY : kept.expiry);
        // If the pending batch failed, the put would keep another expiry.
        boolean pending = !before.isEmpty() && dice.oneIn(2) && run.host.faults.hindrance() == null;
        if (pending) {
            run.host.heal();
        }
        Writes.make(run, dice, writes -> writes.putKeepingExpiry(before, put, pending));
        run.host.restartIfNeeded(dice);
        run.check(store -> run.reads.get(store, key));
    }

    private void check(long expiry, @Nullable Value before, long timeToLive, long from) {
        long to = run.millis();
        boolean kept = before != null && !before.isExpiredAt(from) && expiry == before.expiry;
        boolean wasAbsent = before == null || before.lapsed || before.isExpiredAt(to);
        boolean fresh =
                timeToLive == 0 ? expiry == Value.NO_EXPIRY : from + timeToLive <= expiry && expiry <= to + timeToLive;
        assertTrue(
                kept || (wasAbsent && fresh),
                () -> Value.describe(null, 0, expiry) + ", with " + timeToLive + " ms to live after " + before);
    }
}
