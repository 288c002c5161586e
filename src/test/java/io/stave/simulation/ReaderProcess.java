package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.StoreIOException;
import io.stave.engine.ReadOnlyEngine;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A read-only store in another process, which outlives the writer unless the machine restarts. */
final class ReaderProcess {

    private final Simulation run;
    private @Nullable ProcessDirectory process;
    private @Nullable ReadOnlyStave reader;
    private long version;

    ReaderProcess(Simulation run) {
        this.run = run;
    }

    ReadOnlyStave store() {
        if (reader == null) {
            process = run.host.newProcess();
            run.log("open a reader");
            reader = ReadOnlyEngine.open(process, Configuration.plainOptions(), run.host.settings());
            version = 0;
        }
        return reader;
    }

    void use(Dice dice) {
        if (dice.oneIn(15)) {
            close();
        } else if (dice.oneIn(4)) {
            readDuringRefresh(dice);
        } else if (dice.oneIn(3)) {
            read(view -> run.reads.all(name(), view), Runnable::run);
        } else {
            refresh(run.anyKey(dice), dice, Runnable::run);
        }
    }

    /** Refreshes and reads. {@code checks} receives the comparison with the model. */
    void refresh(int key, Dice dice, Consumer<Runnable> checks) {
        if (run.includes(Operation.READER)) {
            String gone = null;
            while (true) {
                run.reachIf(store().refresh(), Milestone.READER_ADVANCED);
                try {
                    read(
                            view -> dice.oneIn(3)
                                    ? run.reads.all(name(), view)
                                    : run.reads.any(name(), view, key, dice),
                            checks);
                    return;
                } catch (StoreIOException e) {
                    if (!e.getMessage().contains("Refresh it") || mayLackTheReplacement()) {
                        throw e;
                    }
                    // A concurrent write may have replaced the blob since the refresh.
                    assertNotEquals(gone, e.getMessage(), "a refresh was not enough");
                    gone = e.getMessage();
                }
            }
        }
    }

    /** A fault can cost the sync marker, or the tombstone of an expired blob. */
    private boolean mayLackTheReplacement() {
        return !run.host.isUndisturbed()
                || !run.host.isSpaceAmple()
                || run.includes(Operation.CROWDED_DISK)
                || run.hasReached(Milestone.REPAIRED);
    }

    private void readDuringRefresh(Dice dice) {
        ReadOnlyStave view = store();
        long before = view.version();
        long from = run.millis();
        Observation seen;
        CompletableFuture<?> refresh = run.scheduler.start(view::refresh);
        try {
            seen = run.reads.any("the reader during a refresh from " + before, view, run.anyKey(dice), dice);
        } finally {
            Simulation.join(refresh);
        }
        run.log(seen.toString());
        if (run.history.at(before) != null && run.history.at(view.version()) != null) {
            seen.check(new Window(run.history.since(before), from, run.millis()));
        }
    }

    /** After the writer has been idle, the reader must have all its writes. */
    void catchUp() {
        store().refresh();
        assertTrue(store().version() >= run.history.lastVersion(), "a reader lags behind an idle writer");
        read(view -> run.reads.all(name(), view), Runnable::run);
    }

    private String name() {
        return "the reader at " + store().version();
    }

    private void read(Function<ReadOnlyStave, Observation> read, Consumer<Runnable> checks) {
        long now = store().version();
        assertTrue(now >= version, "the version of a reader has decreased");
        version = now;
        long from = run.millis();
        Observation seen = read.apply(store());
        long to = run.millis();
        run.log(seen.toString());
        checks.accept(() -> {
            run.history.check(seen, now, from, to);
            run.history.durableUpTo(now);
        });
    }

    void close() {
        if (reader != null) {
            run.followers.pause();
            reader.close();
            reader = null;
            assertEquals(List.of(), process.held(), "what a closed reader still holds");
        }
    }
}
