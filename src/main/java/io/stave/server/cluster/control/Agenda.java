package io.stave.server.cluster.control;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;

/** What one {@link Planner} has to do: if it fails, it is asked again the next time, and the others go on. */
final class Agenda {

    private static final Logger LOG = System.getLogger("io.stave");

    private final String job;
    private final Planner planner;
    private @Nullable Step last;
    private boolean isDone;
    private String complaint = "";

    /**
     * Creates it.
     *
     * @param job what the planner does, in a few words, to be followed by "failed"
     */
    Agenda(String job, Planner planner) {
        this.job = job;
        this.planner = planner;
    }

    /**
     * The next step; null if there is none now. One that is still to be taken after it was is left out once: it may
     * need more time or fail each time, and others need not wait for it.
     */
    @Nullable
    Step next(ClusterState state) {
        Step step = null;
        try {
            step = planner.next(state);
            isDone = step == null;
            complaint = "";
        } catch (RuntimeException e) {
            isDone = false;
            complain(e);
        }
        last = step == null || step.equals(last) ? null : step;
        return last;
    }

    /** Whether nothing was left to be done at the last look. */
    boolean isDone() {
        return isDone;
    }

    /** Why the planner has failed at the last look; empty if it has not. */
    String complaint() {
        return complaint;
    }

    private void complain(RuntimeException failure) {
        if (!failure.toString().equals(complaint)) { // once, though it may fail each second
            complaint = failure.toString();
            LOG.log(Level.WARNING, job + " failed and will be tried again", failure);
        }
    }
}
