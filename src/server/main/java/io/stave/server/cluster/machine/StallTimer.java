package io.stave.server.cluster.machine;

/** Measures how long the current disk operation has been running. One thread updates it, and any thread may read it. */
public final class StallTimer {

    private volatile long since;
    private volatile boolean running;

    public void begin() {
        since = System.nanoTime();
        running = true;
    }

    public void end() {
        running = false;
    }

    /** The elapsed time; 0 if no operation is running. */
    public long millis() {
        return running ? Math.max(0, System.nanoTime() - since) / 1_000_000 : 0;
    }
}
