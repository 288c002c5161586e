package io.stave.server.cluster.machine;

/** How long something that waits for the disk has been under way. For one thread, and any that ask. */
public final class Progress {

    private volatile long since;
    private volatile boolean underWay;

    public void begin() {
        since = System.nanoTime();
        underWay = true;
    }

    public void end() {
        underWay = false;
    }

    /** 0 if nothing is. */
    public long millis() {
        return underWay ? Math.max(0, System.nanoTime() - since) / 1_000_000 : 0;
    }
}
