package io.stave;

import java.util.ArrayList;
import java.util.List;

/**
 * Selects how much of a large state space a test explores: a small sample in every build, more with
 * {@code -Dproof=quick}, and far more with {@code -Dproof=whole}. Tests that use {@link #of} are tagged {@code proof};
 * the two longer modes run only those tests.
 */
public final class TestDepth {

    private static final String EXTENT = System.getProperty("proof", "sample");

    private TestDepth() {}

    /** Returns the value for the current test depth. */
    public static int of(int sample, int quick, int whole) {
        return switch (EXTENT) {
            case "sample" -> sample;
            case "quick" -> quick;
            case "whole" -> whole;
            default -> throw new IllegalArgumentException("-Dproof=" + EXTENT + ": expected quick or whole");
        };
    }

    /** For a test that only repeats itself: {@code .ci/run --all} and the proofs make all its repetitions. */
    public static int repetitions(int few, int all) {
        return Boolean.getBoolean("stave.test.all") ? all : of(few, all, all);
    }

    /** Returns one element in {@code oneIn} in a regular build, and all of them in a proof run. */
    public static <T> List<T> some(List<T> all, int oneIn) {
        return every(of(oneIn, 1, 1), all);
    }

    /** Returns every {@code step}-th element, starting with the first. */
    public static <T> List<T> every(int step, List<T> all) {
        List<T> chosen = new ArrayList<>();
        for (int i = 0; i < all.size(); i += step) {
            chosen.add(all.get(i));
        }
        return chosen;
    }
}
