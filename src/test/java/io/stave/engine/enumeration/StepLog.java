package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.model.History;
import io.stave.engine.model.History.Change;
import io.stave.engine.model.ModelValue;
import io.stave.engine.support.TestClock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Records, for each step of a script, the acknowledged writes, the in-flight writes and the highest version issued. */
final class StepLog {

    private final TestClock clock;
    private final History history;
    private final List<Step> steps = new ArrayList<>();
    private long largestVersion;

    // The current step.
    private int from;
    private String what = "";
    private History known;
    private long now;

    StepLog(TestClock clock) {
        this.clock = clock;
        this.history = new History(clock::millis);
        this.known = history;
    }

    /** Begins a step at the given disk operation, with changes that are not yet acknowledged. */
    void begin(int operation, String does, List<Change> changes) {
        from = operation;
        what = does;
        now = clock.millis();
        long shown = now;
        known = history.copy(() -> shown);
        if (!changes.isEmpty()) {
            known.unacknowledged(changes);
        }
    }

    /** Ends the current step, whose acknowledgements must have been recorded. */
    void end() {
        steps.add(new Step(from, what, known, now, largestVersion));
    }

    /** Records writes that were acknowledged atomically. */
    void applied(List<Change> changes, long firstVersion) {
        history.applied(changes, firstVersion);
        largestVersion = firstVersion + changes.size() - 1;
    }

    void applied(List<Change> dropped, List<Change> rest, long firstVersion) {
        history.applied(dropped, rest, firstVersion);
        largestVersion = firstVersion + rest.size();
    }

    /** Records failed writes. They are invisible, but a crash before the next fsync may expose them. */
    void failed(List<Change> changes) {
        history.unacknowledged(changes);
    }

    /** Records that everything so far is durable. */
    void allDurable() {
        history.allDurable();
    }

    /** Records the contents found after an open. */
    void recovered(Map<Integer, ModelValue> found) {
        history.recovered(found);
        found.values().forEach(held -> largestVersion = Math.max(largestVersion, held.version()));
    }

    void clockAdvanced() {
        history.clockAdvanced();
    }

    boolean allIsDurable() {
        return history.allIsDurable();
    }

    /** Asserts that the running store's contents match the history. */
    void assertContents(Map<Integer, ModelValue> found) {
        assertEquals(history.now(), found);
    }

    /** The version of a key, 0 if it is absent. */
    long version(int key) {
        return history.version(key);
    }

    /** Discards the steps so far, which were only setup. */
    void discardSteps() {
        steps.clear();
    }

    List<Step> steps() {
        return List.copyOf(steps);
    }
}
