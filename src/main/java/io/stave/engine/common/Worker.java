package io.stave.engine.common;

import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.agrona.concurrent.Agent;
import org.agrona.concurrent.AgentRunner;
import org.agrona.concurrent.AgentTerminationException;
import org.agrona.concurrent.IdleStrategy;
import org.jspecify.annotations.Nullable;

/**
 * A background thread that runs tasks in submission order and calls a recurring duty between them. The thread is a
 * daemon and starts on first use.
 */
public final class Worker implements Executor, AutoCloseable {

    /** Returned by a duty that does not need to run again until the next {@link #wake}. */
    public static final long UNTIL_WOKEN = Long.MAX_VALUE;

    private final String name;
    private final LongSupplier duty;
    private final BackgroundErrorHandler errorHandler;
    private final boolean inline;
    private final ConcurrentLinkedQueue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final Loop loop = new Loop();

    private volatile boolean closing;
    private volatile boolean started;
    private volatile @Nullable Thread thread;

    // Guarded by this.
    private @Nullable AgentRunner runner;

    /**
     * Creates a worker.
     *
     * @param inline whether to run tasks and the duty on the calling thread, for deterministic simulation
     * @param duty recurring work; returns the delay in nanoseconds until its next run
     */
    public Worker(String name, BackgroundErrorHandler errorHandler, boolean inline, LongSupplier duty) {
        this.name = name;
        this.errorHandler = errorHandler;
        this.inline = inline;
        this.duty = duty;
    }

    /** Runs {@code task} after all earlier ones. */
    @Override
    public void execute(Runnable task) {
        if (inline) {
            task.run();
            return;
        }
        tasks.add(task);
        wake();
    }

    /** Schedules the duty to run soon. */
    public void wake() {
        Thread running = thread;
        if (inline) {
            long again;
            do {
                again = duty.getAsLong();
            } while (again == 0);
        } else if (running == null) {
            startAndWake();
        } else {
            LockSupport.unpark(running);
        }
    }

    /** Whether the calling thread is this worker's. */
    public boolean isCurrentThread() {
        return Thread.currentThread() == thread;
    }

    /**
     * Starts the thread if necessary, without waking it. Throws if there is no memory for a thread; the next call
     * retries.
     */
    public void start() {
        if (!started) {
            startAndWake();
        }
    }

    private synchronized void startAndWake() {
        if (runner == null && !closing && !inline) {
            AgentRunner created = new AgentRunner(loop, this::failed, null, loop);
            try {
                AgentRunner.startOnThread(created, this::newThread);
                runner = created;
                started = true;
            } catch (Throwable e) {
                thread = null;
                throw e;
            }
        }
        LockSupport.unpark(thread);
    }

    /** Ignores the exception that an agent throws to terminate normally. */
    private void failed(Throwable failure) {
        if (!(failure instanceof AgentTerminationException)) {
            errorHandler.fail(failure);
        }
    }

    private Thread newThread(Runnable body) {
        Thread created = new Thread(body, name);
        created.setDaemon(true);
        thread = created;
        return created;
    }

    /** Runs the remaining tasks and stops the thread. When called on that thread, returns without waiting. */
    @Override
    public void close() {
        AgentRunner started;
        synchronized (this) {
            closing = true;
            started = runner;
        }
        if (started == null) {
            return;
        }
        LockSupport.unpark(thread);
        if (!isCurrentThread()) {
            joinUninterruptibly(thread);
            started.close();
        }
    }

    /** Joins a thread, unless it is null or was never started. */
    public static void joinUninterruptibly(@Nullable Thread ending) {
        boolean interrupted = false;
        while (ending != null && ending.isAlive()) {
            try {
                ending.join();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * The agent and its idle strategy, which parks until it is woken or the duty is due.
     *
     * <p>An {@code AgentRunner} terminates if the agent throws an error or is interrupted while idle, but other threads
     * depend on this one. An error therefore stops the store instead, and interrupts, which user callbacks can leave
     * behind, are ignored (I13).
     */
    private final class Loop implements Agent, IdleStrategy {

        private long sleep;

        /** Always reports work done, because the runner checks for interrupts only when the agent is idle. */
        @Override
        public int doWork() {
            Runnable task = tasks.poll();
            sleep = task == null ? UNTIL_WOKEN : 0;
            try {
                if (task == null) {
                    sleep = duty.getAsLong();
                } else {
                    task.run();
                }
            } catch (Throwable e) {
                errorHandler.fail(e);
                errorHandler.notReported(e);
            }
            boolean unused = Thread.interrupted();
            if (task == null && closing && tasks.isEmpty()) {
                throw new AgentTerminationException();
            }
            return 1;
        }

        @Override
        public void idle(int workCount) {
            idle();
        }

        @Override
        public void idle() {
            if (!tasks.isEmpty() || closing) {
                return;
            }
            if (sleep == UNTIL_WOKEN) {
                LockSupport.park(Worker.this);
            } else if (sleep > 0) {
                LockSupport.parkNanos(Worker.this, sleep);
            }
        }

        @Override
        public void reset() {}

        @Override
        public String roleName() {
            return name;
        }
    }
}
