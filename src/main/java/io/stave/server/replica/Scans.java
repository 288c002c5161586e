package io.stave.server.replica;

import java.util.ArrayDeque;
import java.util.concurrent.Executor;

/** Runs what may read all keys on two of the workers at most, so that the others stay free for what is short. */
public final class Scans implements Executor {

    private static final int MOST = 2;

    private final Executor workers;

    // Guarded by this.
    private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
    private int running;

    /** Creates it. */
    public Scans(Executor workers) {
        this.workers = workers;
    }

    /** Has a scan carried out, which reports its failures by itself. */
    @Override
    public synchronized void execute(Runnable scan) {
        if (running == MOST) {
            waiting.add(scan);
            return;
        }
        workers.execute(() -> runFrom(scan));
        running++; // Only now, for workers that have ended refuse it.
    }

    private void runFrom(Runnable first) {
        Runnable scan = first;
        while (scan != null) {
            scan.run();
            synchronized (this) {
                scan = waiting.poll();
                running -= scan == null ? 1 : 0;
            }
        }
    }
}
