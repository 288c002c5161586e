package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.CallSite.Call;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The trials that a workload gets, and what they blame, without child JVMs. */
class FaultsTest {

    private static final CallSite LOOP = site("loop");
    private static final CallSite RARE = site("rare");
    private static final CallSite DONE = new CallSite(Call.DONE, LOOP.frames());

    private final Faults faults = Faults.load(List.of(), "", true);

    FaultsTest() throws Exception {}

    private static CallSite site(String method) {
        return new CallSite(Call.WRITE, "\n\tat Shop." + method + "(Shop.java:7)");
    }

    private List<Trial> trials(List<CallSite> calls, String selector, long seed) {
        return faults.trials(new Faults.Baseline(calls, Map.of()), selector, false, seed);
    }

    private static List<String> names(List<Trial> trials, String fragment) {
        return trials.stream()
                .map(trial -> trial.fault().name())
                .filter(name -> name.contains(fragment))
                .toList();
    }

    private Trial named(String name) {
        return trials(List.of(LOOP, RARE, LOOP, DONE), "", 1).stream()
                .filter(trial -> trial.fault().name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private static List<Trial> required(List<Trial> trials) {
        Schedule schedule = new Schedule(trials);
        return Stream.generate(() -> schedule.next(false))
                .takeWhile(trial -> trial != null)
                .toList();
    }

    @Test
    void faultIsAimedAtTheNthCallFromItsSite() {
        Trial trial = named("write 3 fails");

        assertEquals(LOOP, trial.site());
        assertEquals(2, trial.hit());
        assertEquals("Shop.java:7", trial.target().location());
        assertNotEquals(LOOP.id(), DONE.id(), "a write and a report on the same line");
    }

    @Test
    void sampleFollowsTheSeedAndIncludesNamedWrites() {
        List<CallSite> calls = Collections.nCopies(10_000, LOOP);

        List<String> sample = names(trials(calls, "", 1), "after write");

        assertEquals(SiteFault.KILL_AFTER_WRITE.sample, sample.size());
        assertEquals(sample, names(trials(calls, "", 1), "after write"));
        assertNotEquals(sample, names(trials(calls, "", 2), "after write"));
        assertEquals(List.of("write 4242 held back"), names(trials(calls, "write 4242 held back", 1), "4242"));
    }

    @Test
    void withoutAnyBudgetEverySeedTriesARareWriteAndEveryIoFailure() {
        List<CallSite> calls = new ArrayList<>(Collections.nCopies(1000, LOOP));
        calls.set(776, RARE);
        calls.add(DONE);
        for (long seed = 0; seed < 20; seed++) {
            List<Trial> all = trials(calls, "", seed);
            List<Trial> required = required(all);

            assertEquals(List.of("after write 777", "write 777 held back", "write 777 fails"), names(required, "777"));
            assertEquals(List.of("power cut at done 1"), names(required, "power cut"));
            assertEquals(names(all, " fails: "), names(required, " fails: "));
        }
    }

    @Test
    void everyOneOfManyCallSitesIsRequired() {
        List<CallSite> calls =
                IntStream.range(0, 40).mapToObj(i -> site("write" + i)).toList();

        assertEquals(40, names(required(trials(calls, "", 1)), "held back").size());
    }

    @Test
    void replayLeavesOneKillAndOnePowerCutPerCallSite() {
        List<CallSite> calls = new ArrayList<>(Collections.nCopies(100, LOOP));
        calls.add(RARE);
        calls.addAll(Collections.nCopies(100, DONE));

        List<Trial> trials = faults.trials(new Faults.Baseline(calls, Map.of()), "", true, 1);

        assertEquals(2, names(trials, "after write").size());
        assertEquals(1, names(trials, "power cut").size());
        assertEquals(SiteFault.HELD_WRITE.sample, names(trials, "held back").size());
    }

    @Test
    void powerCutsAreOptional() throws Exception {
        Faults.Baseline baseline = new Faults.Baseline(List.of(LOOP, DONE), Map.of());

        assertEquals(List.of(), names(Faults.load(List.of(), "", false).trials(baseline, "", false, 1), "power cut"));
    }

    @Test
    void trialLoadsOnlyTheTracingThatItNeeds() {
        String kill = faults.instrumentation(named("after write 1"));

        assertFalse(kill.contains("trace failure") || kill.contains("trace fsync") || kill.contains("HIT"), kill);
        assertTrue(faults.instrumentation(named("write fails: segment")).contains("trace failure"));
        assertTrue(faults.instrumentation(named("power cut at done 1")).contains("trace fsync"));
    }

    @Test
    void blameNamesTheWriteThatTheFaultStruck() {
        List<String> begun = List.of(" first", " second", " last");
        Trial failure = named("write fails: segment");

        assertEquals(
                "the first write that failed began second",
                Blame.describe(failure, true, begun, List.of(" second", " last")));
        assertEquals(
                "no write was seen to fail; the last write began last",
                Blame.describe(failure, true, begun, List.of()));
        assertEquals(
                "the write that failed began" + RARE.frames(),
                Blame.describe(named("write 2 fails"), true, begun, List.of(" first")));
        assertEquals("the last write began last", Blame.describe(named("after write 2"), false, begun, List.of()));
        assertEquals("no write had begun", Blame.describe(Trial.BASELINE, false, List.of(), List.of()));
    }
}
