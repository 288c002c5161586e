package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Entry;
import io.stave.WriteOptions;
import java.time.Duration;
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
