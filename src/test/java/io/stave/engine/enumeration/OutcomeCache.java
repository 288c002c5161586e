package io.stave.engine.enumeration;

import io.stave.engine.io.SimulatedDirectory;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Caches the outcome of each checked crash state. Identical bytes recover identically, whichever crash point produced
 * them.
 */
final class OutcomeCache {

    private final Map<StateFingerprint, RecoveryOutcome> known = new ConcurrentHashMap<>();

    /** Interns equal outcomes. */
    private final Map<RecoveryOutcome, RecoveryOutcome> different = new ConcurrentHashMap<>();

    /** Returns the outcome of recovering the crashed disk. */
    RecoveryOutcome of(SimulatedDirectory left, StateFingerprint content) {
        RecoveryOutcome before = known.get(content);
        if (before != null) {
            return before;
        }
        RecoveryOutcome checked = RecoveryChecker.checkOutcome(left, content.now());
        RecoveryOutcome same = different.putIfAbsent(checked, checked);
        RecoveryOutcome outcome = same == null ? checked : same;
        known.put(content, outcome);
        return outcome;
    }

    /** Returns the number of distinct contents checked. */
    int count() {
        return known.size();
    }
}
