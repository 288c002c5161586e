package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.CheckpointOptions;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The heap runs out at a file operation that the seed chooses, or no thread can be created. Afterwards the store works
 * or has stopped, can be closed, and has each write completely or not at all (I22).
 */
final class ErrorDrill {

    static final String INJECTED = "injected by the simulation";

    private static final int KEYS = 12;
    private static final int TRIALS = 14;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private ErrorDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ErrorDrill drill = new ErrorDrill(run, dice, side);
            side.settings = side.settings.withLargeBytes(600);
            side.open();
            side.putAll(400);
            run.ledger.make(
                    Check.ERRORS,
                    run.inTurn(dice, drill::write, drill::maintain, drill::openAndClose, drill::withoutThreads));
        }
    }

    private void attempt(Runnable call) {
        try {
            call.run();
        } catch (OutOfMemoryError | StaveException e) {
            run.log(e.toString());
            assertTrue(
                    Stream.<Throwable>iterate(e, Objects::nonNull, Throwable::getCause)
                            .anyMatch(cause -> INJECTED.equals(cause.getMessage())),
                    e::toString);
        }
    }

    /** Leaves a store that is open and works. */
    private void recover() {
        side.process().runOutOfMemoryAt(0);
        run.idle(Duration.ofSeconds(2));
        if (!side.store().health().writable()) {
            assertThrows(StoreFailedException.class, () -> side.put(KEYS - 1, 10));
            side.failed = true;
            side.mayLeak = true;
            side.reopen();
        }
        side.put(KEYS - 1, 10);
        assertEquals(0, side.stats().operations().asyncBytesInFlight());
    }

    private void write() {
        for (int i = 0; i < TRIALS; i++) {
            byte[] value = side.value(dice.of(300, 700));
            Batch batch = new Batch().put(side.keys.key(0), value).put(side.keys.key(1), value);
            Stave store = side.store();
            side.process().runOutOfMemoryAt(dice.upTo(20));
            WriteOptions sync = WriteOptions.defaults().durability(Durability.SYNC);
            boolean[] acknowledged = {false};
            CompletableFuture<?> other = run.scheduler.start(
                    () -> attempt(() -> Simulation.join(store.putAsync(new byte[1], new byte[1], sync))));
            attempt(() -> acknowledged[0] = store.apply(batch, sync).applied());
            Simulation.join(other);
            recover();
            Entry first = side.store().getEntry(side.keys.key(0));
            if (Arrays.equals(value, first.value())) {
                side.wrote(1, side.wrote(0, first.version(), value) + 1, value);
            } else {
                assertFalse(acknowledged[0], "an acknowledged batch is lost");
            }
            side.check();
        }
    }

    private void maintain() {
        for (int i = 0; i < TRIALS; i++) {
            side.put(side.anyKey(), dice.of(400, 700));
            Stave store = side.store();
            side.process().runOutOfMemoryAt(dice.below(60) + 1);
            ProcessDirectory target = side.process().access(new SimulatedDirectory());
            attempt(dice.of(
                    store::merge,
                    () -> side.checkpoint(target, CheckpointOptions.defaults()),
                    () -> Simulation.join(
                            StoreInternals.checkpointAsync(store, target, CheckpointOptions.defaults()))));
            assertFalse(target.held().contains("LOCK"), "the checkpoint stays locked");
            recover();
            side.check();
        }
        side.store().merge();
        side.assertHolds(side.checkpoint(), side.versions);
        run.idle(Duration.ofSeconds(2));
        assertEquals(0, side.stats().space().pinnedBytes());
    }

    private void openAndClose() {
        side.close();
        for (int i = 0; i < TRIALS; i++) {
            ProcessDirectory process = run.host.access(side.files);
            process.runOutOfMemoryAt(dice.below(90) + 1);
            Stave[] store = new Stave[1];
            attempt(() -> store[0] = Engine.open(process, side.options, side.settings));
            if (store[0] != null) {
                attempt(store[0]::close);
                attempt(store[0]::close);
            }
            assertFalse(process.held().contains("LOCK"), "the store stays locked");
        }
        side.open();
        side.check();
    }

    /** Callers then do the work that they have to wait for, and the rest is made up for later. */
    private void withoutThreads() {
        side.options = side.options.mergePolicy(MergePolicy.automatic());
        side.reopen();
        run.idle(Duration.ofSeconds(10));
        run.scheduler.refusesThreads = true;
        try {
            side.put(0, side.value(10), WriteOptions.defaults().durability(Durability.interval(Duration.ofMillis(10))));
            run.idle(Duration.ofSeconds(1));
            side.assertHolds(side.files.afterCrash(CrashState.syncedOnly()), side.versions);
            IntStream.range(0, 3).forEach(i -> side.putAll(400));
            String health = side.store().health().describe();
            run.assertWarned("unable to create a thread");
            // A thread that was stalled may have done the work since.
            assertTrue(health.contains("unable to create a thread") || run.configuration.stallRate() > 0, health);
            SimulatedDirectory target = new SimulatedDirectory();
            Simulation.join(StoreInternals.checkpointAsync(
                    side.store(), run.host.access(target), CheckpointOptions.defaults()));
            side.assertHolds(target, side.versions);
        } finally {
            run.scheduler.refusesThreads = false;
        }
        side.putAll(400);
        run.idle(Duration.ofSeconds(70));
        assertEquals(List.of(), side.store().health().problems());
        assertTrue(side.stats().space().deadBytes() < 2 * SideStore.SEGMENT_LENGTH);
    }
}
