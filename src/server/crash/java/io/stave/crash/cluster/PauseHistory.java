package io.stave.crash.cluster;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The times at which a node's process was stopped. A node can be stopped after its last check of a TTL and before it
 * sends the response, so that response proves nothing about the time after the stop.
 */
final class PauseHistory {

    /** The process stopped between the first two times, and did not run again before the third. */
    private record Pause(long signalled, long stopped, long resumed) {}

    private final List<Pause> pauses = new CopyOnWriteArrayList<>();

    /** Records a pause. Call before the process resumes. */
    void add(long signalled, long stopped, long resumed) {
        pauses.add(new Pause(signalled, stopped, resumed));
    }

    /**
     * {@return the time from which a TTL must last} That is the response's arrival, unless a whole pause lies between
     * request and response. A request that was sent to an already stopped node gets no such allowance.
     */
    long ttlStart(long asked, long arrived) {
        return pauses.stream()
                .filter(pause -> asked < pause.stopped && pause.resumed < arrived)
                .mapToLong(pause -> Math.max(asked, pause.signalled))
                .min()
                .orElse(arrived);
    }
}
