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

    /** The true time in nanoseconds since the start, which nodes cannot see. */
    long now() {
        return events.now();
    }

    long millis() {
        return TimeUnit.NANOSECONDS.toMillis(now());
    }

    /** Schedules an action. */
    void after(long nanos, Runnable action) {
        events.after(nanos, action);
    }

    /** Advances simulated time. */
    void runUntil(long millis) {
        events.runUntil(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** A random delay in nanoseconds between two bounds in microseconds, skewed towards the lower one. */
    long delay(int min, int max) {
        double part = random.nextDouble();
        return TimeUnit.MICROSECONDS.toNanos(min + (long) ((max - min) * part * part * part));
    }

    boolean chance(int oneIn) {
        return random.nextInt(oneIn) == 0;
    }
}
