package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.CheckpointOptions;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.PageCache;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/**
 * Fills a long segment with short unsynced puts, ahead of which the store writes zeros in the background. It uses a
 * store of its own, whose megabytes would slow down all later steps.
 */
final class Burst {

    private static final int VALUE_LENGTH = 1_400;

    private Burst() {}

    static void run(Simulation run, Dice dice) {
        run.reach(Milestone.BURST);
        int puts = (PageCache.BLOCK + dice.below(2 * PageCache.BLOCK)) / VALUE_LENGTH;
        int syncAfter = dice.of(puts, dice.below(puts));
        run.log("put " + puts + " values into a new store");
        SimulatedDirectory files = new SimulatedDirectory();
        SimulatedDirectory checkpoint = new SimulatedDirectory();
        ProcessDirectory process = run.host.access(files);
        Options options = Configuration.plainOptions()
                .segmentLength(dice.of(2, 3, 8) * PageCache.BLOCK)
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual());
        try (Stave store = Engine.open(process, options, run.host.settings())) {
            for (int i = 0; i < puts; i++) {
                run.lie.apply(store).put(key(i), value(i));
                if (i == syncAfter) {
                    store.sync();
                }
            }
            if (dice.oneIn(3)) { // a copy of this length takes several pieces
                StoreInternals.checkpoint(
                        store,
                        run.host.access(checkpoint),
                        CheckpointOptions.defaults().link(false));
            } else if (dice.oneIn(2)) {
                process.dieAfter(0);
            }
        } catch (StaveException e) {
            run.ledger.failed(Check.NO_EXCEPTION, process.isDead() ? "a killed process" : null, "a put has failed", e);
        }
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a burst"));
        run.idle(Duration.ofMillis(100));
        run.ledger.make(Check.BURST, () -> {
            try (ReadOnlyStave copy = run.host.openReadOnly(checkpoint.has("MANIFEST") ? checkpoint : files)) {
                for (int i = 0; i < puts; i++) {
                    assertArrayEquals(value(i), copy.get(key(i)), "put " + i);
                }
            }
        });
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private static byte[] value(int number) {
        return ByteBuffer.allocate(VALUE_LENGTH)
                .putInt(~number)
                .putInt(VALUE_LENGTH - Integer.BYTES, ~number)
                .array();
    }
}
