package io.stave.simulation;

import java.util.List;
import java.util.SplittableRandom;

/** Seeded choices. */
final class Dice {

    private final SplittableRandom random;

    Dice(long seed) {
        this.random = new SplittableRandom(seed);
    }

    Dice split() {
        return new Dice(seed());
    }

    long seed() {
        return random.nextLong();
    }

    int below(int bound) {
        return random.nextInt(bound);
    }

    /** From 1 to {@code max}, with each order of magnitude equally likely. */
    int upTo(int max) {
        return (int) Math.min(max, Math.pow(max + 1.0, random.nextDouble()));
    }

    boolean oneIn(int cases) {
        return below(cases) == 0;
    }

    @SafeVarargs
    final <T> T of(T... choices) {
        return choices[below(choices.length)];
    }

    <T> T among(List<T> choices) {
        return choices.get(below(choices.size()));
    }
}
