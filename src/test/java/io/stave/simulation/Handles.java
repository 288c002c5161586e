package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Isolation;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.LongStream;

/** The transactions that stay open across steps. */
final class Handles {

    static final String COMMIT = "commit handle";

    /** @param touched the keys that it has read or written */
    private record Open(
            TransactionHandle handle, Isolation isolation, Write write, BitSet touched, long version, Window start) {}

    private final Simulation run;
    private final List<Open> open = new ArrayList<>();

    Handles(Simulation run) {
        this.run = run;
    }

    /** The versions that the open handles see. */
    LongStream versions() {
        return open.stream().mapToLong(Open::version);
    }

    void use(Dice dice) {
        Open chosen = dice.below(3) < open.size() ? dice.among(open) : begin(dice);
        boolean staysOpen = false;
        try {
            for (int i = dice.below(4); i > 0; i--) {
                if (dice.oneIn(2)) {
                    read(chosen, dice);
                } else {
                    write(chosen, run.workload.any(dice));
                }
            }
            staysOpen = dice.oneIn(2);
            if (!staysOpen && !dice.oneIn(6)) {
                commit(chosen, dice);
            }
        } finally {
            if (!staysOpen) {
                open.remove(chosen);
                chosen.handle.rollback();
            }
        }
    }

    /** Returns the commit of a handle that only makes this change. */
    Write commitAlone(Effect effect, Dice dice) {
        Open alone = begin(dice);
        open.remove(alone);
        try (TransactionHandle handle = alone.handle) {
            write(alone, effect);
            commit(alone, dice);
            return alone.write;
        }
    }

    private Open begin(Dice dice) {
        Isolation isolation = dice.of(Isolation.values());
        long version = run.history.lastVersion();
        long from = run.millis();
        TransactionHandle handle = run.store().begin(isolation);
        Write write = new Write(COMMIT + " " + version, run.store().durability());
        Window start = Window.of(run.history.current(), from, run.millis());
        open.add(new Open(handle, isolation, write, new BitSet(), version, start));
        run.log("begin handle " + version + ", " + isolation);
        return open.get(open.size() - 1);
    }

    private void read(Open one, Dice dice) {
        int key = run.workload.key(dice);
        Observation seen = run.reads.any("handle " + one.version, one.handle, key, dice);
        run.log(seen.toString());
        Value[] state = one.write.withOwn(one.start.states().get(0), one.write.effects.size());
        run.compare(Check.HANDLE, seen, Window.of(state, one.start.fromMillis(), one.start.toMillis()));
        if (one.isolation == Isolation.SERIALIZABLE) {
            one.write.read(seen);
            one.touched.or(seen.keys());
            one.touched.set(key);
        }
    }

    private void write(Open one, Effect effect) {
        run.log("handle " + one.version + ": " + effect);
        Writes.buffer(run, one.handle, effect, one.write);
        one.touched.set(effect.first(), Math.max(effect.first() + 1, effect.end()));
    }

    private void commit(Open one, Dice dice) {
        Value[] atStart = one.start.states().get(0);
        Value[] before = run.history.current();
        boolean contended = isContended(one);
        one.write.readsBeganAt(one.start.fromMillis());
        Writes.make(run, dice, writes -> {
            if (writes.commit(one.handle, one.write).last == 0) {
                one.write.forgetReads(); // it is ordered at its start
            }
        });
        if (one.write.failure instanceof TransactionConflictException) {
            run.reach(Milestone.HANDLE_CONFLICT);
            run.ledger.make(
                    Check.HANDLE,
                    () -> assertTrue(contended, "a conflict, although nothing near its keys has changed"));
        } else if (one.write.failure == null && one.write.last != 0 && one.isolation == Isolation.SNAPSHOT) {
            one.write.effects.stream()
                    .filter(effect -> !(effect instanceof Effect.Drop))
                    .mapToInt(Effect::first)
                    .forEach(key -> assertTrue(
                            atStart[key] == before[key]
                                    || (one.start.mayBeAbsent(key)
                                            && Window.of(before, 0, run.millis())
                                                    .mayBeAbsent(key)),
                            () -> "a commit has overwritten a concurrent write of key " + key));
        }
    }

    /** The bounds of ranges are between keys, so neighbors count too. */
    private boolean isContended(Open one) {
        Value[] atStart = one.start.states().get(0);
        return mayHaveForgottenDrops(one)
                || one.touched.stream()
                        .anyMatch(key ->
                                key < atStart.length && atStart[key] != null && atStart[key].expiry != Value.NO_EXPIRY)
                || run.history.after(one.version).stream()
                        .flatMap(commit -> commit.effects().stream())
                        .anyMatch(effect -> !one.touched
                                .get(Math.max(0, effect.first() - 1), Math.max(effect.first(), effect.end()) + 1)
                                .isEmpty());
    }

    /** A handle remembers later drops only within its memory limit. */
    private boolean mayHaveForgottenDrops(Open one) {
        long drops = run.history.after(one.version).stream()
                .flatMap(commit -> commit.effects().stream())
                .filter(Effect.Drop.class::isInstance)
                .count();
        return one.isolation == Isolation.SNAPSHOT
                && drops * (2L * run.keys.key(0).length + 200)
                        > run.host.options().snapshotBytes();
    }

    void closeAll() {
        open.forEach(one -> one.handle.close());
        open.clear();
    }
}
