package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import org.junit.jupiter.api.Test;

class SelectionTest {

    @Test
    void replayRunsByDefaultAndWithAllFaultsUnlessItIsTurnedOff() {
        assertEquals(new Selection(false, List.of("replay"), ""), Selection.of(null, true));
        assertEquals(new Selection(true, List.of("replay"), ""), Selection.of("true", true));
        assertEquals(new Selection(false, List.of(), ""), Selection.of(null, false));
        assertEquals(new Selection(true, List.of(), ""), Selection.of("", false));
    }

    @Test
    void namesOfFaultsDoNotSelectTheReplay() {
        String selector = "after write, my replay";

        assertEquals(new Selection(true, List.of(), selector), Selection.of(selector, true));
        assertEquals(new Selection(true, List.of("replay"), "hint:"), Selection.of("hint:, replay", true));
    }

    @Test
    void stateIsSelectedByItsName() {
        List<CrashState> states =
                List.of(new CrashState(1, 2, false), new CrashState(12, 2, false), new CrashState(1, 2, true));

        assertEquals(
                states.subList(0, 1), Selection.of("replay after write 1", true).select(states));
        assertEquals(
                states.subList(2, 3),
                Selection.of("replay power cut at done 2", true).select(states));
        assertThrows(
                IllegalArgumentException.class,
                () -> Selection.of("replay after write 2", true).select(states));
    }
}
