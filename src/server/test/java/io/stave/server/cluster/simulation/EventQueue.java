package io.stave.server.cluster.simulation;

import java.util.PriorityQueue;

/**
 * The virtual clock of a single-threaded simulation. Events run in order of time, and ties in the order in which they
 * were scheduled, so a run is deterministic. The caller chooses the unit of time.
 */
public final class EventQueue {

    private record Event(long time, long sequence, Runnable action) implements Comparable<Event> {
        @Override
        public int compareTo(Event other) {
            return time != other.time ? Long.compare(time, other.time) : Long.compare(sequence, other.sequence);
        }
    }

    private final PriorityQueue<Event> events = new PriorityQueue<>();
    private final Thread owner = Thread.currentThread();
    private volatile String otherThread = "";
    private long now;
    private long sequence;

    public long now() {
        return now;
    }

    public void after(long delay, Runnable action) {
        if (Thread.currentThread() == owner) {
            events.add(new Event(now + Math.max(0, delay), sequence++, action));
        } else {
            otherThread = Thread.currentThread().getName(); // An exception on that thread would go unnoticed.
        }
    }

    /** Runs all events up to and including this time. */
    public void runUntil(long time) {
        while (!events.isEmpty() && events.element().time <= time) {
            Event next = events.remove();
            now = next.time;
            next.action.run();
        }
        now = time;
        if (!otherThread.isEmpty()) {
            throw new IllegalStateException("the run is not deterministic: " + otherThread + " scheduled an event");
        }
    }
}
