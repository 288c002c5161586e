package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the handling of planners that throw and of steps that have no effect. */
class PlannerRunnerTest {

    private static final ClusterState STATE = new ClusterModel(1).state();
    private static final Logger LOG = Logger.getLogger("io.stave");

    private static final Level BEFORE = LOG.getLevel();

    private final List<String> logged = new ArrayList<>();

    private final Handler handler = new Handler() {
        @Override
        public void publish(LogRecord message) {
            logged.add(message.getMessage());
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    };

    @BeforeEach
    void listen() {
        LOG.setLevel(Level.WARNING); // other tests may have silenced it
        LOG.setUseParentHandlers(false);
        LOG.addHandler(handler);
    }

    @AfterEach
    void rest() {
        LOG.setLevel(BEFORE);
        LOG.removeHandler(handler);
        LOG.setUseParentHandlers(true);
    }

    @Test
    void failingPlannerYieldsNoStepAndIsLoggedOnce() {
        boolean[] fails = {true};
        PlannerRunner agenda = new PlannerRunner("planning", state -> {
            if (fails[0]) {
                throw new IllegalStateException("a test wants it");
            }
            return null;
        });
        assertNull(agenda.next(STATE));
        assertNull(agenda.next(STATE));
        assertFalse(agenda.isDone(), "nobody knows");
        assertEquals(List.of("planning failed and will be tried again"), logged);
        fails[0] = false;
        assertNull(agenda.next(STATE));
        assertTrue(agenda.isDone());
        fails[0] = true;
        assertNull(agenda.next(STATE));
        assertEquals(2, logged.size(), "it failed anew");
    }

    /** Otherwise a step that always fails would starve the others. */
    @Test
    void ineffectiveStepIsSkippedOnce() {
        PlannerRunner agenda = new PlannerRunner("planning", state -> new NodeStep.Add(ClusterModel.node(2)));
        assertEquals(new NodeStep.Add(ClusterModel.node(2)), agenda.next(STATE));
        assertNull(agenda.next(STATE));
        assertFalse(agenda.isDone());
        assertEquals(new NodeStep.Add(ClusterModel.node(2)), agenda.next(STATE));
    }
}
