package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.engine.ReadOnlyEngine;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A read-only store in another process, which outlives the writer unless the machine restarts. */
final class ReaderProcess {

    private static final int MAX_SNAPSHOTS = 3;

    private final Simulation run;
    private @Nullable ProcessDirectory process;
    private @Nullable ReadOnlyStave reader;
    private final List<Snapshot> snapshots = new ArrayList<>();
    private long version;

    ReaderProcess(Simulation run) {
        this.run = run;
    }

    ReadOnlyStave store() {
        if (reader == null) {
            process = run.host.newProcess();
            run.log("open a reader");
            reader = ReadOnlyEngine.open(
                    process,
                    Configuration.plainOptions()
                            .cacheBytes(run.host.options().cacheBytes())
                            .snapshotBytes(run.host.options().snapshotBytes()),
                    run.host.settings());
            version = 0;
        }
        return reader;
    }

    void use(Dice dice) {
        if (dice.oneIn(15)) {
            close();
        } else if (dice.oneIn(3)) {
            useSnapshot(dice);
        } else if (dice.oneIn(4)) {
            readDuringRefresh(dice);
        } else if (dice.oneIn(3)) {
            read(view -> run.reads.all(name(), view), Runnable::run);
        } else {
            refresh(run.anyKey(dice), dice, Runnable::run);
        }
    }

    /** Opens or closes a snapshot, and reads one, perhaps during a refresh. */
    private void useSnapshot(Dice dice) {
        if (dice.below(MAX_SNAPSHOTS) >= snapshots.size()) {
            snapshots.add(store().snapshot());
            run.log("open a snapshot of " + name());
        } else if (dice.oneIn(2)) {
            snapshots.remove(dice.below(snapshots.size())).close();
        }
        if (snapshots.isEmpty()) {
            return;
        }
        Snapshot snapshot = dice.among(snapshots);
        String name = "the reader's snapshot " + snapshot.version();
        int key = run.anyKey(dice);
        CompletableFuture<?> refresh = run.scheduler.start(dice.oneIn(2) ? store()::refresh : store()::version);
        Observation seen;
        try {
            seen = switch (dice.below(3)) {
                case 0 -> run.reads.all(name, snapshot);
                case 1 -> run.reads.inDiskOrder(snapshot, key, dice);
                default -> run.reads.any(name, snapshot, key, dice);
            };
        } catch (StoreIOException e) {
            if (!isOutdated(e)) {
                throw e;
            }
            excuseOutdated(e, snapshot.version());
            return;
        } finally {
            Simulation.join(refresh);
        }
        run.log(seen.toString());
        long time = snapshot.time().toEpochMilli();
        run.compare(Check.READER, seen, snapshot.version(), time, time);
        run.reachIf(snapshot.pinnedBytes() > 0 && snapshot.undoBytes() > 0, Milestone.READER_SNAPSHOT_PINS_FILES);
    }

    /** Refreshes and reads. {@code checks} receives the comparison with the model. */
    void refresh(int key, Dice dice, Consumer<Runnable> checks) {
        if (!run.includes(Operation.READER)) {
            return;
        }
        // A concurrent write may have replaced another blob since the refresh, but not the same one again.
        for (String gone = ""; ; ) {
            run.reachIf(store().refresh(), Milestone.READER_ADVANCED);
            StoreIOException failure = read(
                    view -> dice.oneIn(3) ? run.reads.all(name(), view) : run.reads.any(name(), view, key, dice),
                    checks);
            if (failure == null) {
                run.ledger.make(Check.REFRESH, () -> {});
                return;
            } else if (run.host.faults.namesDamagedFile(failure)) {
                run.ledger.skip(Check.REFRESH, "a lost blob");
                return;
            } else if (gone.equals(failure.getMessage())) {
                run.ledger.failed(Check.REFRESH, whyReplacementIsUnknown(), "a refresh was not enough", failure);
                return;
            }
            gone = failure.getMessage();
        }
    }

    /** A fault can cost the sync marker, or the tombstone of an expired blob. */
    private @Nullable String whyReplacementIsUnknown() {
        String fault = run.host.faults.hindrance();
        if (fault != null || run.configuration.expiringPercent() == 0) {
            return fault;
        }
        return run.includes(Operation.CROWDED_DISK)
                ? "a crowded disk"
                : run.hasReached(Milestone.REPAIRED) ? "a repair" : null;
    }

    /** Whether a read has failed because the writer has deleted a blob. */
    static boolean isOutdated(StaveException e) {
        return e.getMessage().contains("Refresh it and read again");
    }

    /** Fails unless a value that a reader at this version shows has since been replaced, or can have expired. */
    void excuseOutdated(StaveException e, long at) {
        Value[] shown = run.history.at(at);
        Value[] now = run.history.current();
        boolean changed = shown == null
                || run.host.hasWritesInDoubt()
                || IntStream.range(0, now.length)
                        .anyMatch(key -> shown[key] != null && (shown[key] != now[key] || mayHaveExpired(shown[key])));
        String lost = run.host.faults.namesDamagedFile(e) ? "a lost blob" : null;
        run.ledger.failed(Check.NO_EXCEPTION, changed ? "a reader that is behind" : lost, "no write explains " + e, e);
    }

    private boolean mayHaveExpired(Value value) {
        return value.isExpiredAt(Math.max(run.millis(), run.history.latestMillis()));
    }

    private void readDuringRefresh(Dice dice) {
        ReadOnlyStave view = store();
        long before = view.version();
        long from = run.millis();
        Observation seen;
        CompletableFuture<?> refresh = run.scheduler.start(view::refresh);
        try {
            seen = run.reads.any("the reader during a refresh from " + before, view, run.anyKey(dice), dice);
        } catch (StoreIOException e) {
            if (!isOutdated(e)) {
                throw e;
            }
            excuseOutdated(e, before);
            return;
        } finally {
            Simulation.join(refresh);
        }
        run.log(seen.toString());
        boolean known = run.history.at(before) != null && run.history.at(view.version()) != null;
        run.ledger.makeUnless(
                known ? null : "an unknown order of failed writes",
                Check.READER,
                () -> seen.check(new Window(run.history.since(before), from, run.millis())));
    }

    /** After the writer has been idle, the reader must have all its writes. */
    void catchUp() {
        store().refresh();
        run.ledger.make(
                Check.CATCH_UP,
                () -> assertTrue(
                        store().version() >= run.history.lastVersion(), "a reader lags behind an idle writer"));
        read(view -> run.reads.all(name(), view), Runnable::run);
    }

    private String name() {
        return "the reader at " + store().version();
    }

    /** Returns the exception of a blob that is gone, or null. */
    private @Nullable StoreIOException read(Function<ReadOnlyStave, Observation> read, Consumer<Runnable> checks) {
        long now = store().version();
        run.ledger.make(Check.READER, () -> assertTrue(now >= version, "the version of a reader has decreased"));
        version = now;
        long from = run.millis();
        Observation seen;
        try {
            seen = read.apply(store());
        } catch (StoreIOException e) {
            if (!isOutdated(e)) {
                throw e;
            }
            checks.accept(() -> excuseOutdated(e, now));
            return e;
        }
        long to = run.millis();
        run.log(seen.toString());
        checks.accept(() -> {
            run.compare(Check.READER, seen, now, from, to);
            run.history.durableUpTo(now);
        });
        return null;
    }

    void close() {
        if (reader != null) {
            run.followers.pause();
            reader.close();
            reader = null;
            snapshots.forEach(Snapshot::close);
            snapshots.clear();
            run.ledger.make(
                    Check.LEAKS, () -> assertEquals(List.of(), process.held(), "what a closed reader still holds"));
        }
    }
}
