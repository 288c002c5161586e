package io.stave.engine.enumeration;

import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.History;
import java.util.List;

/**
 * The disk operations of a script, with the expected store state at each point. At point p, the first p operations have
 * completed.
 */
final class Recording {

    private final Workload workload;
    private final long seed;
    private final SimulatedDirectory directory;
    private final List<Step> steps;
    private final List<Operation> log;

    /** Indexed by crash point. */
    private final long[] largestSegmentId;

    Recording(Workload workload, long seed, SimulatedDirectory directory, List<Step> steps) {
        this.workload = workload;
        this.seed = seed;
        this.directory = directory;
        this.steps = steps;
        this.log = directory.log();
        this.largestSegmentId = new long[log.size() + 1];
        for (Operation operation : log) {
            int at = operation.index();
            boolean created = operation.kind() == Operation.Kind.CREATE;
            long id = created ? SegmentNames.parse(operation.name()).orElse(0) : 0;
            largestSegmentId[at + 1] = Math.max(largestSegmentId[at], id);
        }
    }

    Workload workload() {
        return workload;
    }

    long seed() {
        return seed;
    }

    /** Returns the last crash point, which is the number of operations. */
    int end() {
        return log.size();
    }

    List<Operation> log() {
        return log;
    }

    /** Returns a replay positioned at the first point. */
    Replay replay() {
        return directory.replay();
    }

    /** Returns the script's step at a point. */
    Step stepAt(int point) {
        int i = steps.size() - 1;
        while (i > 0 && steps.get(i).from() > point) {
            i--;
        }
        return steps.get(i);
    }

    /**
     * Checks the recovery from a crash at a point: the state must be that after a prefix of the writes that includes
     * all acknowledged ones (I1, I4, I5, I6, I7), and no version or segment id may be reused (I3).
     */
    void check(int point, RecoveryOutcome outcome) {
        Step step = stepAt(point);
        History known = step.known().copy();
        known.recovered(outcome.contents());
        if (outcome.nextVersion() <= step.largestVersion()) {
            throw new AssertionError("version " + outcome.nextVersion() + " was issued after recovery, and "
                    + step.largestVersion() + " before the crash");
        }
        if (outcome.nextSegmentId() <= largestSegmentId[point]) {
            throw new AssertionError("segment " + outcome.nextSegmentId() + " was created after recovery, and "
                    + largestSegmentId[point] + " before the crash");
        }
    }
}
