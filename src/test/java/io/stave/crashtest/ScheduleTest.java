package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.crashtest.runner.Fault;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

class ScheduleTest {

    private static final List<Trial> TRIALS =
            List.of(trial("a1", 5), trial("a2", 1), trial("a3", 1), trial("b1", 1), trial("c1", 1), trial("c2", 1));

    private static Trial trial(String name, int hit) {
        return new Trial(new Fault(name, List.of(), List.of()), name.substring(0, 1), null, hit);
    }

    /** Runs the trials one by one, with a budget that lasts for the given number of them. */
    private static String run(int budget, Predicate<Trial> fires) {
        Schedule schedule = new Schedule(TRIALS);
        List<String> started = new ArrayList<>();
        for (Trial trial; (trial = schedule.next(started.size() < budget)) != null; ) {
            started.add(trial.fault().name());
            schedule.finished(trial, fires.test(trial));
        }
        return String.join(" ", started);
    }

    @Test
    void everyKindRunsBeforeOneIsRepeated() {
        assertEquals("a1 b1 c1 a2 c2 a3", run(100, trial -> true));
    }

    @Test
    void budgetThinsOnlyTheRepetitions() {
        assertEquals("a1 b1 c1 a2", run(4, trial -> true));
        assertEquals("a1 b1 c1", run(0, trial -> true));
    }

    @Test
    void faultThatIsNotReachedIsRepeatedOnItsFirstHit() {
        assertEquals("a1 b1 c1 a1", run(0, trial -> trial.hit() == 1));
    }

    @Test
    void kindIsTriedUntilAFaultFiresOrNoneIsLeft() {
        assertEquals("a1 b1 c1 a1 c2 a2", run(0, trial -> trial.fault().name().endsWith("2")));
        assertEquals("a1 b1 c1 a1 c2 a2 a3", run(0, trial -> false));
    }

    @Test
    void missedCallSiteIsRetriedOnItsFirstHitAndThenFromAnyCaller() {
        CallSite site = new CallSite(CallSite.Call.WRITE, "\n\tat Dao.put(Dao.java:1)\n\tat Shop.buy(Shop.java:2)");
        Fault fault = new Fault("a", List.of(), List.of());
        Schedule schedule = new Schedule(List.of(new Trial(fault, "a", site, 1), new Trial(fault, "a", site, 7)));
        schedule.finished(Objects.requireNonNull(schedule.next(true)), true);

        List<Trial> missed = new ArrayList<>();
        for (Trial trial; (trial = schedule.next(true)) != null; schedule.finished(trial, false)) {
            missed.add(trial);
        }

        assertEquals(
                List.of(
                        new Trial(fault, "a", site, 7),
                        new Trial(fault, "a", site, 1),
                        new Trial(fault, "a", site.fromAnyCaller(), 1)),
                missed);
    }

    @Test
    void kindThatHasFiredNeedsNoRetry() {
        assertEquals("a1 b1 c1 a2", run(4, trial -> trial.fault().name().endsWith("1")));
    }
}
