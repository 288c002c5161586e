package io.stave.server.replica;

import io.stave.StaveException;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.service.ServiceException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * What a server has to look after again and again, on one thread. Each job is on its own: if one fails, it is tried
 * again the next time, and the others go on.
 */
public final class Housekeeping implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int PATIENCE_SECONDS = 10;

    private final ScheduledExecutorService thread =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("stave-housekeeping"));

    /**
     * Has a job done for as long as this is open.
     *
     * @param job what it is, in a few words, to be followed by "failed"
     * @param seconds from the end of one time to the beginning of the next
     */
    public void repeat(String job, long seconds, Runnable task) {
        var unused = thread.scheduleWithFixedDelay(job(job, task), seconds, seconds, TimeUnit.SECONDS);
    }

    /** The same for another thread: a job that never throws, and says once that it has failed. */
    public static Runnable job(String name, Runnable task) {
        return new Job(name, task);
    }

    private static final class Job implements Runnable {
        private final String name;
        private final Runnable task;
        private String complaint = "";

        Job(String name, Runnable task) {
            this.name = name;
            this.task = task;
        }

        @Override
        public void run() {
            try {
                task.run();
                complaint = "";
            } catch (RuntimeException | OutOfMemoryError e) { // or it would never be tried again
                complain(e);
            }
        }

        /** Once, though it may fail each second. */
        private void complain(Throwable failure) {
            String now = String.valueOf(failure.getMessage());
            if (!now.equals(complaint)) {
                complaint = now;
                boolean isExpected = failure instanceof StaveException || failure instanceof ServiceException;
                LOG.log(Level.WARNING, name + " failed and will be tried again: " + now, isExpected ? null : failure);
            }
        }
    }

    /** Begins no job any more. */
    @Override
    public void close() {
        var unused = thread.shutdownNow();
    }

    /** Waits for the job that was under way at {@link #close}. */
    public void awaitEnd() throws InterruptedException {
        boolean unused = thread.awaitTermination(PATIENCE_SECONDS, TimeUnit.SECONDS);
    }
}
