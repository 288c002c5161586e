package io.stave.server.cluster.simulation;

import java.util.Random;
import java.util.concurrent.TimeUnit;

/** A single-threaded discrete event loop with virtual time and seeded randomness. */
final class World {

    final Random random;
    private final EventQueue events = new EventQueue();

    World(long seed) {
        random = new Random(seed);
    }

    /** The true time in nanoseconds since the beginning, which no node knows. */
    long now() {
        return events.now();
    }

    long millis() {
        return TimeUnit.NANOSECONDS.toMillis(now());
    }

    /** Has something happen later. */
    void after(long nanos, Runnable action) {
        events.after(nanos, action);
    }

    /** Lets time pass. */
    void runUntil(long millis) {
        events.runUntil(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** A number of nanoseconds between two numbers of microseconds, where most are small. */
    long delay(int least, int most) {
        double part = random.nextDouble();
        return TimeUnit.MICROSECONDS.toNanos(least + (long) ((most - least) * part * part * part));
    }

    boolean chance(int oneIn) {
        return random.nextInt(oneIn) == 0;
    }
}
