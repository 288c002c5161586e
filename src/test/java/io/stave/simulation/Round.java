package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.StaveException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The concurrent calls of one step. Once all have returned, their versions give the order of the writes, in which each
 * must have read the state just before it.
 */
final class Round {

    private final Simulation run;
    private final History history;
    private final long startMillis;
    private final List<Write> writes = new ArrayList<>();
    private final List<Runnable> checks = new ArrayList<>();
    private final List<CompletableFuture<?>> writers = new ArrayList<>();
    private final List<CompletableFuture<?>> observers = new ArrayList<>();
    private long acknowledged;
    private boolean written;

    Round(Simulation run, Dice dice) {
        this.run = run;
        this.history = run.history;
        this.startMillis = run.millis();
        this.acknowledged = history.lastVersion();
        Dice own = dice.split();
        if (run.configuration.observed()) {
            observe(own, true);
        }
    }

    /** Runs a task on a thread of its own. */
    void concurrently(Runnable writer) {
        writers.add(run.scheduler.start(writer));
    }

    /** Makes a call, which reports its result to the write. */
    void call(Write write, Runnable call) {
        begin(write);
        complete(write, call);
    }

    void begin(Write write) {
        write.after = acknowledged;
        writes.add(write);
    }

    void complete(Write write, Runnable call) {
        try {
            run.commits.during(write, call);
            acknowledged = Math.max(acknowledged, write.last);
        } catch (StaveException e) {
            write.failure = e;
        }
    }

    /** Starts a thread that reads until the writes have ended. Only one may use the reader. */
    void observe(Dice dice, boolean usesReader) {
        observers.add(run.scheduler.start(() -> keepReading(dice, usesReader)));
    }

    private void keepReading(Dice dice, boolean usesReader) {
        AtomicLong newest = new AtomicLong(); // no later read of this thread may fall behind it
        for (int i = 0; i < 6 && !written; i++) {
            run.scheduler.sleep(dice.upTo(4 * run.configuration.fsyncNanos()));
            int key = writes.isEmpty() || dice.oneIn(3) ? run.anyKey(dice) : keyOf(dice.among(writes), dice);
            run.tolerating(() -> {
                switch (dice.below(usesReader ? 8 : 7)) {
                    case 0 -> observeSnapshot(key, dice);
                    case 1 ->
                        run.ledger.make(
                                Check.CONCURRENT_READ,
                                () -> assertTrue(run.store().peekStats().lastVersion() >= history.lastVersion()));
                    case 7 -> run.reader.refresh(key, dice, checks::add);
                    default -> observeStore(key, dice, newest);
                }
            });
        }
    }

    private int keyOf(Write write, Dice dice) {
        return write.effects.isEmpty()
                ? run.anyKey(dice)
                : Math.min(run.keys.count() - 1, dice.among(write.effects).first());
    }

    private void observeStore(int key, Dice dice, AtomicLong newest) {
        long floor = acknowledged;
        long from = run.millis();
        Observation seen = run.reads.any("a concurrent read", run.store(), key, dice);
        long to = run.millis();
        checks.add(() -> {
            run.compare(
                    Check.CONCURRENT_READ, seen, new Window(history.since(Math.max(floor, newest.get())), from, to));
            newest.accumulateAndGet(history.endOfCommit(seen.newestVersion()), Math::max);
        });
    }

    private void observeSnapshot(int key, Dice dice) {
        long floor = acknowledged;
        try (Snapshot snapshot = run.store().snapshot()) {
            long version = snapshot.version();
            long time = snapshot.time().toEpochMilli();
            run.ledger.make(
                    Check.SNAPSHOT, () -> assertTrue(version >= floor, "a snapshot lacks an acknowledged write"));
            Observation seen = run.reads.any("a concurrent snapshot at " + version, snapshot, key, dice);
            checks.add(() -> run.compare(Check.SNAPSHOT, seen, version, time, time));
        }
    }

    /** Waits for all calls, enters their writes into the history, and checks what they have read. */
    void finish() {
        try {
            writers.forEach(Simulation::join);
        } finally {
            written = true;
            writes.forEach(write -> run.log(write.toString()));
            run.reachIf(
                    writes.stream().flatMap(write -> write.effects.stream()).anyMatch(Effect.Drop.class::isInstance),
                    Milestone.DROP_ATTEMPTED);
        }
        observers.forEach(Simulation::join);
        for (Write write : writes) {
            if (write.failure != null) {
                run.host.failed(write);
            }
        }
        boolean certain = !run.host.hasWritesInDoubt();
        writes.stream()
                .filter(write -> write.failure == null && write.last != 0)
                .sorted(Comparator.comparingLong(write -> write.first))
                .forEach(this::commit);
        if (certain) {
            writes.stream()
                    .filter(write -> write.failure == null && write.last == 0)
                    .forEach(write -> run.ledger.make(Check.SERIAL_ORDER, () -> checkWithoutEffect(write)));
            checks.forEach(Runnable::run);
        } else {
            checks.forEach(check -> run.ledger.skip(Check.CONCURRENT_READ, "writes in doubt"));
        }
    }

    private void commit(Write write) {
        run.ledger.make(Check.SERIAL_ORDER, () -> {
            assertTrue(write.first > write.after, () -> write + " is ordered before a write that preceded it");
            write.checkReads(history.current(), startMillis, run.millis());
        });
        history.commit(write.first, write.last, write.effects, false);
        if (write.durability.isSync()) {
            history.durableUpTo(write.last);
        }
    }

    private void checkWithoutEffect(Write write) {
        List<Value[]> states = history.since(write.after);
        if (states.stream().noneMatch(state -> write.readsFit(state, startMillis, run.millis()))) {
            write.checkReads(states.get(0), startMillis, run.millis());
        }
    }
}
