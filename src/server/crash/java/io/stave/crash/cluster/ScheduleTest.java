package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;

import io.stave.crash.cluster.Schedule.Entry;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests that a printed schedule can be replayed, and that a failing one is shrunk. */
class ScheduleTest {

    private static final Schedule TWO_ROUNDS =
            Schedule.parse("-5 7: 1 SPLIT_SHARD 0 0; 2 KILL 1 0; 3 RUN_WITHOUT_ONE_LINK 0 0; "
                    + "4 CUT 2 0; 5 START 1 0; 6 PAUSE 0 0; 7 RUN_WITHOUT_ONE_NODE 0 0");

    private static List<NemesisFault> faults(Schedule schedule) {
        return schedule.entries().stream().map(Entry::fault).toList();
    }

    private static Schedule needing(NemesisFault... faults) {
        return TWO_ROUNDS.shortened(part -> faults(part).containsAll(List.of(faults)));
    }

    @Test
    void printedFaultScheduleCanBeParsedBack() {
        SplittableRandom random = new SplittableRandom(1);
        Schedule schedule =
                Schedule.founding(random).withRound(random, 30, true, false).withRound(random, 30, true, false);
        assertEquals(schedule, Schedule.foundIn("before\n" + NemesisScenario.FOUND + schedule + "\nafter"));
        assertEquals(
                List.of(31, 31),
                schedule.rounds().stream().map(round -> round.entries().size()).toList());
    }

    @Test
    void shrinkingKeepsOnlyTheNecessaryFaults() {
        assertEquals(
                "-5 7: 4 CUT 2 0; 11 PAUSE 0 0",
                needing(NemesisFault.CUT, NemesisFault.PAUSE).toString());
    }

    @Test
    void shrinkingKeepsNecessaryFaultsOfEarlierRounds() {
        assertEquals(
                List.of(NemesisFault.SPLIT_SHARD, NemesisFault.PAUSE),
                faults(needing(NemesisFault.SPLIT_SHARD, NemesisFault.PAUSE)));
    }

    @Test
    void irreproducibleScheduleIsNotShrunk() {
        assertSame(TWO_ROUNDS, needing(NemesisFault.BIT_ROT));
    }
}
