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
    void restoreLogger() {
        LOG.setLevel(BEFORE);
        LOG.removeHandler(handler);
        LOG.setUseParentHandlers(true);
    }

    @Test
    void plannerThatKeepsThrowingYieldsNoStepAndIsLoggedOnce() {
        boolean[] fails = {true};
        PlannerRunner runner = new PlannerRunner("planning", state -> {
            if (fails[0]) {
                throw new IllegalStateException("injected failure");
            }
            return null;
        });
        assertNull(runner.next(STATE));
        assertNull(runner.next(STATE));
        assertFalse(runner.isDone(), "a failed planner is not done");
        assertEquals(List.of("planning failed and will be tried again"), logged);
        fails[0] = false;
        assertNull(runner.next(STATE));
        assertTrue(runner.isDone());
        fails[0] = true;
        assertNull(runner.next(STATE));
        assertEquals(2, logged.size(), "a new failure should be logged again");
    }

    /** Otherwise a step that always fails would starve all other steps. */
    @Test
    void plannerStepThatHadNoEffectIsSkippedForOneRound() {
        PlannerRunner runner = new PlannerRunner("planning", state -> new NodeStep.Add(ClusterModel.node(2)));
        assertEquals(new NodeStep.Add(ClusterModel.node(2)), runner.next(STATE));
        assertNull(runner.next(STATE));
        assertFalse(runner.isDone());
        assertEquals(new NodeStep.Add(ClusterModel.node(2)), runner.next(STATE));
    }
}
