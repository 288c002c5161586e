package io.stave.server.cluster.simulation;

import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/** Time that passes when something happens, and chance that a seed repeats. All happens on one thread. */
final class World {

    private record Event(long time, long number, Runnable action) implements Comparable<Event> {
        @Override
        public int compareTo(Event other) {
            int order = Long.compare(time, other.time);
            return order != 0 ? order : Long.compare(number, other.number);
        }
    }

    final Random random;
    private final PriorityQueue<Event> events = new PriorityQueue<>();
    private final Thread thread = Thread.currentThread();
    private volatile String intruder = "";
    private long now;
    private long count;

    World(long seed) {
        random = new Random(seed);
    }

    /** The true time in nanoseconds since the beginning, which no node knows. */
    long now() {
        return now;
    }

    long millis() {
        return TimeUnit.NANOSECONDS.toMillis(now);
    }

    /** Has something happen later. */
    void after(long nanos, Runnable action) {
        if (Thread.currentThread() != thread) {
            intruder = Thread.currentThread().getName();
            return;
        }
        events.add(new Event(now + Math.max(0, nanos), count++, action));
    }

    /** Lets time pass. */
    void runUntil(long millis) {
        long end = TimeUnit.MILLISECONDS.toNanos(millis);
        while (!events.isEmpty() && events.element().time <= end) {
            Event next = events.remove();
            now = next.time;
            next.action.run();
        }
        now = end;
        if (!intruder.isEmpty()) {
            throw new IllegalStateException("the run cannot be repeated: the thread " + intruder + " takes part");
        }
    }

    /** How many things have happened or are to happen. */
    long events() {
        return count;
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
