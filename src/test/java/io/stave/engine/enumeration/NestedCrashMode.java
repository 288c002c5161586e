package io.stave.engine.enumeration;

import io.stave.engine.io.CrashState;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/** Selects which recoveries are themselves crashed at each of their operations. */
enum NestedCrashMode {

    /** Crashes the recovery of one state at one point in {@link #SHARE}; fast enough for a regular build. */
    SOME,

    /** Crashes the recovery of one state at each point. */
    POINTS,

    /** Crashes the recovery of every state with distinct content. */
    STATES;

    private static final int SHARE = 60;

    /**
     * Selects from the distinct states found at a point.
     *
     * @param seed the seed of the point
     * @param done the contents of this recording that were already selected; thread-safe
     */
    List<CheckedState> chosen(Collection<CheckedState> all, long seed, Set<StateFingerprint> done) {
        return switch (this) {
            case SOME -> Math.floorMod(seed, SHARE) == 0 ? one(all, seed) : List.of();
            case POINTS -> one(all, seed);
            case STATES -> all.stream().filter(met -> done.add(met.content())).toList();
        };
    }

    private static List<CheckedState> one(Collection<CheckedState> all, long seed) {
        return List.of(List.copyOf(all).get((int) Math.floorMod(seed / SHARE, (long) all.size())));
    }

    /**
     * A distinct disk content found at a point.
     *
     * @param state the first crash state that produces it
     */
    record CheckedState(StateFingerprint content, CrashState state, RecoveryOutcome outcome) {}
}
