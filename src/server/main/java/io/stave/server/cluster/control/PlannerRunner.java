package io.stave.server.cluster.control;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link Planner} and isolates its failures: a planner that throws is retried on the controller's next tick,
 * and the other planners still run.
 */
final class PlannerRunner {

    private static final Logger LOG = System.getLogger("io.stave");

    private final String job;
    private final Planner planner;
    private @Nullable Step last;
    private boolean isDone;
    private String lastError = "";

    /**
     * Creates a runner.
     *
     * @param job a short description for log messages, which is followed by "failed"
     */
    PlannerRunner(String job, Planner planner) {
        this.job = job;
        this.planner = planner;
    }

    /**
     * The next step, or null. A step that is planned twice in a row is skipped once, so that a slow or failing step
     * cannot starve the other planners.
     */
    @Nullable
    Step next(ClusterState state) {
        Step step = null;
        try {
            step = planner.next(state);
            isDone = step == null;
            lastError = "";
        } catch (RuntimeException e) {
            isDone = false;
            logOnce(e);
        }
        last = step == null || step.equals(last) ? null : step;
        return last;
    }

    /** Whether the planner had nothing to do on its last run. */
    boolean isDone() {
        return isDone;
    }

    /** Why the planner's last run failed; empty if it did not. */
    String lastError() {
        return lastError;
    }

    private void logOnce(RuntimeException failure) {
        if (!failure.toString().equals(lastError)) { // log once, although it may fail every second
            lastError = failure.toString();
            LOG.log(Level.WARNING, job + " failed and will be tried again", failure);
        }
    }
}
