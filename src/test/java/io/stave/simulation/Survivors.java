package io.stave.simulation;

import io.stave.Entry;
import io.stave.ReadOnlyStave;
import io.stave.StoreIOException;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.Observation.Found;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds out which writes a crash has left, from a read-only copy of the files. They must be all up to some version, and
 * then some of those whose calls have failed, in any order.
 */
final class Survivors {

    private final Simulation run;
    private final History history;
    private final SimulatedDirectory files;
    private final List<Write> inDoubt;

    Survivors(Simulation run, SimulatedDirectory files, List<Write> inDoubt) {
        this.run = run;
        this.history = run.history;
        this.files = files;
        this.inDoubt = inDoubt;
    }

    /** Makes the history end with what has survived. */
    void enter() {
        boolean certain = history.durable() >= history.lastVersion() && inDoubt.isEmpty();
        if (certain
                && (!history.isRestarted()
                        || Disks.list(files, ManifestFile.NAME).isEmpty())) {
            if (history.isRestarted()) {
                history.opened(0);
            }
            return;
        }
        // A write counts even if its value has expired since.
        try (ReadOnlyStave copy = run.host.openBeforeAnyExpiry(files)) {
            long version = Math.max(copy.version(), history.durable());
            run.log("the writes up to v" + version + " have survived");
            run.generations.survived(version);
            if (history.isRestarted()) {
                history.opened(version);
            } else if (version < history.lastVersion()) {
                run.reach(Milestone.UNSYNCED_WRITE_LOST);
                run.host.tokensMayBeStale();
                history.truncateTo(version);
            } else if (version > history.lastVersion() && !inDoubt.isEmpty()) {
                run.ledger.make(Check.SURVIVORS, () -> enterInDoubt(copy, version));
            }
            run.ledger.make(Check.SURVIVORS, () -> compareAll(copy));
        }
        history.durableUpTo(history.lastVersion());
    }

    /** Later writes could hide a loss before any read of the store meets it. */
    private void compareAll(ReadOnlyStave copy) {
        Observation seen = new Observation("the files before the open");
        Value[] state = history.current();
        long latest = Math.max(run.millis(), history.latestMillis());
        for (int key = 0; key < state.length; key++) {
            try {
                Entry entry = copy.getEntry(run.keys.key(key));
                // The copy shows expired values, also those that the model has forgotten in a repair.
                seen.key(key, entry == null || Value.of(entry).isExpiredAt(latest) ? null : Found.of(entry));
            } catch (StoreIOException e) {
                seen.key(key, null); // the blob of an expired value
            }
        }
        seen.check(Window.of(state, 0, latest));
    }

    private void enterInDoubt(ReadOnlyStave copy, long version) {
        Observation seen = new Observation("after the crash, with " + inDoubt + " in doubt");
        inDoubt.stream()
                .flatMap(write -> write.effects.stream())
                .flatMapToInt(effect -> IntStream.range(effect.first(), effect.end()))
                .distinct()
                .forEach(key -> {
                    try {
                        seen.key(key, Found.of(copy.getEntry(run.keys.key(key))));
                    } catch (StoreIOException e) {
                        seen.key(key, Found.KEY); // the blob of an expired value
                    }
                });
        long first = history.lastVersion() + 1;
        // The fewest writes that explain the contents, so that no delete of an expired value is assumed.
        for (int length = 0; length <= inDoubt.size(); length++) {
            List<Effect> found = search(List.of(), inDoubt, length, effects -> {
                Value[] state = Effect.applyAll(effects, history.current(), first, version);
                return seen.fits(Window.of(state, 0, run.millis()));
            });
            if (found != null) {
                run.reachIf(length > 0, Milestone.FAILED_WRITE_SURVIVED);
                history.commit(first, version, found, true);
                return;
            }
        }
        seen.check(Window.of(history.current(), 0, run.millis()));
    }

    private static @Nullable List<Effect> search(
            List<Effect> chosen, List<Write> left, int more, Predicate<List<Effect>> explains) {
        if (more == 0) {
            return explains.test(chosen) ? chosen : null;
        }
        for (Write next : left) {
            List<Effect> found = search(
                    Stream.concat(chosen.stream(), next.effects.stream()).toList(),
                    left.stream().filter(write -> write != next).toList(),
                    more - 1,
                    explains);
            if (found != null) {
                return found;
            }
        }
        return null;
    }
}
