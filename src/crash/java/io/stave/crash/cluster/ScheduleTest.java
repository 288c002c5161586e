package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;

import io.stave.crash.cluster.Schedule.Entry;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests that a printed schedule can be replayed, and that a failing one is shrunk. */
class ScheduleTest {

    private static final Schedule TWO_ROUNDS = Schedule.parse("-5 7: 1 DIVIDE 0 0; 2 KILL 1 0; 3 GO_AROUND 0 0; "
            + "4 CUT 2 0; 5 START 1 0; 6 PAUSE 0 0; 7 GO_ON_WITHOUT 0 0");

    private static List<NemesisFault> moves(Schedule schedule) {
        return schedule.entries().stream().map(Entry::move).toList();
    }

    private static Schedule needing(NemesisFault... moves) {
        return TWO_ROUNDS.shortened(part -> moves(part).containsAll(List.of(moves)));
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
                List.of(NemesisFault.DIVIDE, NemesisFault.PAUSE),
                moves(needing(NemesisFault.DIVIDE, NemesisFault.PAUSE)));
    }

    @Test
    void irreproducibleScheduleIsNotShrunk() {
        assertSame(TWO_ROUNDS, needing(NemesisFault.ROT));
    }
}
