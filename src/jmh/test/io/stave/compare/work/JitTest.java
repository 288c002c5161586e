package io.stave.compare.work;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

/** Tests when a warm-up ends, with a simulated clock. Timed workloads last 8 s, so steps take 1 s and a window 4 s. */
class JitTest {
    private static final long SECOND = 1_000_000_000;

    private long nanos;
    private long compilingNanos;

    @Test
    void warmUpLastsOneWindowAfterTheLastCompilation() throws Exception {
        assertEquals(4, warmUp(""));
        assertEquals(7, warmUp("xxx"));
    }

    @Test
    void shortPauseOfTheCompilerDoesNotEndTheWarmUp() throws Exception {
        assertEquals(9, warmUp("x...x"));
    }

    @Test
    void warmUpEndsAtItsLimitIfTheCompilerNeverSettles() throws Exception {
        assertEquals(64, warmUp("x".repeat(100)));
    }

    /** The compiler is busy in the seconds marked x. */
    private double warmUp(String busy) throws Exception {
        nanos = 0;
        Jit.Step step = seconds -> {
            compilingNanos += busy.startsWith("x", (int) (nanos / SECOND)) ? SECOND : 0;
            nanos += (long) (seconds * SECOND);
        };
        return Jit.warmUp(8, step, () -> new Jit.Times(nanos, compilingNanos));
    }
}
