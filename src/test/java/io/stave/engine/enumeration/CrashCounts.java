package io.stave.engine.enumeration;

import java.util.Locale;
import java.util.concurrent.atomic.LongAdder;

/**
 * Counts crash points, states and outcomes by depth: 1 for a crash in a script, 2 for a crash in the recovery from it.
 */
final class CrashCounts {

    /** At most one nested crash during recovery. */
    static final int DEPTH = 2;

    private final LongAdder[] points = adders();
    private final LongAdder[] states = adders();
    private final LongAdder[] distinct = adders();
    private final LongAdder recoveries = new LongAdder();
    private final LongAdder checked = new LongAdder();
    private final LongAdder damages = new LongAdder();

    private static LongAdder[] adders() {
        LongAdder[] adders = new LongAdder[DEPTH + 1];
        for (int i = 0; i < adders.length; i++) {
            adders[i] = new LongAdder();
        }
        return adders;
    }

    /** Counts a crash point with its total and distinct states. */
    void point(int depth, int stateCount, int distinctCount) {
        points[depth].increment();
        states[depth].add(stateCount);
        distinct[depth].add(distinctCount);
    }

    /** Counts an enumerated recovery. */
    void recovery() {
        recoveries.increment();
    }

    /** Counts distinct disk contents that were checked. */
    void checked(int contents) {
        checked.add(contents);
    }

    /** Counts a detected corruption. */
    void damage() {
        damages.increment();
    }

    void add(CrashCounts other) {
        for (int depth = 1; depth <= DEPTH; depth++) {
            points[depth].add(other.points[depth].sum());
            states[depth].add(other.states[depth].sum());
            distinct[depth].add(other.distinct[depth].sum());
        }
        recoveries.add(other.recoveries.sum());
        checked.add(other.checked.sum());
        damages.add(other.damages.sum());
    }

    /** Returns the number of states at both depths. */
    long states() {
        return states[1].sum() + states[2].sum();
    }

    long points(int depth) {
        return points[depth].sum();
    }

    long states(int depth) {
        return states[depth].sum();
    }

    long recoveries() {
        return recoveries.sum();
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT,
                "%,d points, %,d states (%,d distinct); in %,d recoveries: %,d points, %,d states (%,d distinct);"
                        + " %,d different contents judged; %,d damages refused",
                points[1].sum(),
                states[1].sum(),
                distinct[1].sum(),
                recoveries.sum(),
                points[2].sum(),
                states[2].sum(),
                distinct[2].sum(),
                checked.sum(),
                damages.sum());
    }
}
