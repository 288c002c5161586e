package io.stave.crash.soak;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Random;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TrendTest {

    private static final int SAMPLES = 200;
    private static final double TOLERANCE = 5;

    private final Random random = new Random(1);

    @Test
    void periodsFollowTheWarmUp() {
        assertEquals(new Trend(7, 12, 17, 8), Trend.of(series(20, i -> i)));
    }

    @Test
    void growthCountsOnlyAboveTheTolerance() {
        assertTrue(rises(i -> 0.1 * i));
        assertFalse(rises(i -> 0.05 * i));
        assertFalse(rises(i -> 100));
        assertFalse(rises(i -> -i));
    }

    @Test
    void growthThatLevelsOffIsNoTrend() {
        assertFalse(rises(i -> Math.min(i, SAMPLES / 2)));
        assertFalse(rises(i -> 1000 * (1 - Math.exp(-i / 25.0))));
    }

    @Test
    void growthInStepsIsATrendButASingleStepIsNot() {
        assertTrue(rises(i -> 20 * (i / 45)));
        for (int step = 0; step < SAMPLES; step++) {
            int at = step;
            assertFalse(rises(i -> i < at ? 100 : 200), "step at " + step);
        }
    }

    @Test
    void sawtoothIsNoTrend() {
        for (int period = 2; period <= SAMPLES / 2; period++) {
            for (int phase = 0; phase < period; phase += 7) {
                int length = period;
                int shift = phase;
                assertFalse(rises(i -> 100.0 * ((i + shift) % length) / length), period + " from " + phase);
            }
        }
    }

    @Test
    void noiseAndSpikesNeitherFakeNorHideGrowth() {
        for (int run = 0; run < 500; run++) {
            assertFalse(rises(i -> noise()), "run " + run);
            assertTrue(rises(i -> noise() + 1.5 * i), "run " + run);
        }
    }

    @Test
    void shortSeriesIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> Trend.of(new double[Trend.MIN_SAMPLES - 1]));
    }

    /** Far above the tolerance, with a spike in one sample of twenty. */
    private double noise() {
        return 20 * random.nextGaussian() + (random.nextInt(20) == 0 ? 10_000 : 0);
    }

    private static boolean rises(IntToDoubleFunction sample) {
        return Trend.of(series(SAMPLES, sample)).rises(TOLERANCE);
    }

    private static double[] series(int length, IntToDoubleFunction sample) {
        return IntStream.range(0, length).mapToDouble(sample).toArray();
    }
}
