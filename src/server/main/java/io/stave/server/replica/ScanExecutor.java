package io.stave.server.replica;

import java.util.ArrayDeque;
import java.util.concurrent.Executor;

/** An executor that runs full scans on at most two workers, leaving the rest free for short tasks. */
public final class ScanExecutor implements Executor {

    private static final int MAX_CONCURRENT = 2;

    private final Executor workers;

    // Guarded by this.
    private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
    private int running;

    public ScanExecutor(Executor workers) {
        this.workers = workers;
    }

    /** Submits a scan, which must handle its own failures. */
    @Override
    public synchronized void execute(Runnable scan) {
        if (running == MAX_CONCURRENT) {
            waiting.add(scan);
            return;
        }
        workers.execute(() -> runFrom(scan));
        running++; // Only now, because a pool that is shut down rejects the task.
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
