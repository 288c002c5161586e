package io.stave.server.replica;

import io.stave.StaveException;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.service.ServiceException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Runs a server's periodic maintenance jobs on one thread. A failed job is retried at its next run and does not affect
 * the others.
 */
public final class Housekeeping implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int SHUTDOWN_TIMEOUT_SECONDS = 10;

    private final ScheduledExecutorService thread =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("stave-housekeeping"));

    /**
     * Schedules a job until this is closed.
     *
     * @param job a short description that can precede "failed" in the log
     * @param seconds the delay between the end of one run and the start of the next
     */
    public void repeat(String job, long seconds, Runnable task) {
        var unused = thread.scheduleWithFixedDelay(job(job, task), seconds, seconds, TimeUnit.SECONDS);
    }

    /** Wraps a task for another thread, so that it never throws and logs each distinct failure once. */
    public static Runnable job(String name, Runnable task) {
        return new Job(name, task);
    }

    private static final class Job implements Runnable {
        private final String name;
        private final Runnable task;
        private String lastError = "";

        Job(String name, Runnable task) {
            this.name = name;
            this.task = task;
        }

        @Override
        public void run() {
            try {
                task.run();
                lastError = "";
            } catch (RuntimeException | OutOfMemoryError e) { // otherwise it would never be scheduled again
                logOnce(e);
            }
        }

        /** Logs a failure once, even if it recurs every second. */
        private void logOnce(Throwable failure) {
            String now = String.valueOf(failure.getMessage());
            if (!now.equals(lastError)) {
                lastError = now;
                boolean isExpected = failure instanceof StaveException || failure instanceof ServiceException;
                LOG.log(Level.WARNING, name + " failed and will be tried again: " + now, isExpected ? null : failure);
            }
        }
    }

    /** Stops scheduling jobs. */
    @Override
    public void close() {
        var unused = thread.shutdownNow();
    }

    /** Waits for the job that was running at {@link #close}. */
    public void awaitEnd() throws InterruptedException {
        boolean unused = thread.awaitTermination(SHUTDOWN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
}
