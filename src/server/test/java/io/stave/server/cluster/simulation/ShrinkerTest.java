package io.stave.server.cluster.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The simulations shrink a schedule only when they fail, so a passing build would not exercise it otherwise. */
class ShrinkerTest {

    @Test
    void shrinkerKeepsOnlyTheEventsThatCauseTheFailure() {
        List<Integer> events = IntStream.range(0, 100).boxed().toList();
        List<Integer> cause = List.of(0, 41, 42, 99);
        assertEquals(cause, Shrinker.shrink(events, fewer -> fewer.containsAll(cause)));
    }
}
