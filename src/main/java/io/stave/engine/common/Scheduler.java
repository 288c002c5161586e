package io.stave.engine.common;

import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.nio.file.Path;
import java.security.PrivilegedAction;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The thread pool and timer that all stores share. Threads exit after two idle seconds, or with the last client.
 *
 * <p>The pool has no queue and no limit, because any task may block forever on a disk or in user code. Timers are
 * coarse: one thread runs all clients that are due. If some are still waiting at the next tick of the timer, it starts
 * more threads for them, and doubles their number with each further tick. The timer thread itself runs clients only if
 * no other thread can be created.
 *
 * <p>Tests extend it to choose when background work runs.
 */
public class Scheduler {

    public static final Scheduler SHARED = new Scheduler(Scheduler::newThread);

    static final long NEVER = Long.MAX_VALUE;

    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    // Constants, because the first use of a literal allocates.
    private static final String TIMER = "stave-timer";
    private static final String IDLE = "stave-idle";

    /** A user of the timer. It stores its own deadline, so that scheduling cannot fail on a full heap. */
    interface Client {
        /** The time of the next run by {@link Platform#nanoTime}, or {@link #NEVER}. */
        long due();

        /** Runs the client unless it is already running. A {@code borrowed} thread must be returned soon. */
        void runHere(boolean borrowed);
    }

    private final ThreadFactory factory;
    private final Executor pooled = this::executeInPool;

    /** In the order of their registration, which makes the order of their runs reproducible. */
    private final Collection<Client> clients = new ConcurrentLinkedQueue<>();

    final Mutex mutex = new Mutex();

    // Written under the mutex.
    private volatile @Nullable ThreadPool pool;
    private volatile boolean hasTimer;
    private long nextTick = NEVER;

    public Scheduler(ThreadFactory factory) {
        this.factory = factory;
    }

    /** Creates a thread that retains nothing of its creator, which may belong to an application that it outlives. */
    @SuppressWarnings("removal") // before Java 24, a thread retains the class loaders on its creator's stack
    private static Thread newThread(Runnable body) {
        PrivilegedAction<Thread> create = () -> new Thread(null, body, IDLE, 0, false);
        Thread thread =
                Runtime.version().feature() < 24 ? java.security.AccessController.doPrivileged(create) : create.run();
        thread.setContextClassLoader(Scheduler.class.getClassLoader());
        thread.setDaemon(true);
        return thread;
    }

    /** Creates a worker whose {@code duty} returns the delay in nanoseconds until its next run. */
    Worker worker(String name, BackgroundErrorHandler errorHandler, LongSupplier duty) {
        Worker worker = new Worker(name, errorHandler, this, duty);
        register(worker);
        return worker;
    }

    /** Creates the load of a store's keydir, which is not started yet. */
    public BackgroundLoad load(Path store) {
        return new BackgroundLoad(store, this);
    }

    /** The number of threads that one job can keep busy. */
    public int parallelism() {
        return Platform.processors();
    }

    /**
     * Starts a task at once, with the given thread name and the caller's context class loader.
     *
     * @throws OutOfMemoryError if no thread is idle and none can be created
     */
    public CompletableFuture<?> start(String name, Runnable task) {
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
        execute(() -> {
            try {
                label(name, loader);
                task.run();
            } finally {
                label(IDLE, Scheduler.class.getClassLoader());
                Futures.complete(ended, null);
            }
        });
        return ended;
    }

    /** Like {@link #start}, but returns false if there is no thread for the task. */
    public boolean tryRun(String name, Runnable task) {
        try {
            var unused = start(name, task);
            return true;
        } catch (OutOfMemoryError | InternalError e) {
            return false;
        }
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    static void label(String name, @Nullable ClassLoader loader) {
        Thread current = Thread.currentThread();
        current.setName(name);
        if (current.getContextClassLoader() != loader) {
            current.setContextClassLoader(loader);
        }
    }

    void execute(Runnable task) {
        Platform.execute(pooled, task);
    }

    private void executeInPool(Runnable task) {
        ThreadPool current = pool;
        (current == null ? pool() : current).execute(task);
    }

    private ThreadPool pool() {
        mutex.lock();
        try {
            if (pool == null) {
                pool = new ThreadPool(factory);
            }
            return pool;
        } finally {
            mutex.unlock();
        }
    }

    void register(Client client) {
        mutex.lock();
        try {
            clients.add(client);
        } finally {
            mutex.unlock();
        }
    }

    /** Removes a client. After the last one, waits for the threads to exit. */
    void unregister(Client client) {
        ThreadPool ending;
        mutex.lock();
        try {
            ending = pool;
            if (!clients.remove(client) || !clients.isEmpty() || ending == null) {
                return;
            }
            pool = null;
            hasTimer = false;
            nextTick = NEVER;
            mutex.signalAll();
        } finally {
            mutex.unlock();
        }
        ending.close();
    }

    /** Announces a client's new deadline. Returns false if the timer has no thread; the next call retries. */
    boolean schedule(long due) {
        mutex.lock();
        try {
            if (due < nextTick) {
                nextTick = due;
                mutex.signalAll();
            }
            try {
                if (nextTick != NEVER) {
                    startTimer();
                }
                return true;
            } catch (Error e) {
                return false;
            }
        } finally {
            mutex.unlock();
        }
    }

    /** Starts the timer thread if necessary, or throws {@code OutOfMemoryError}. */
    void startTimer() {
        if (!hasTimer) {
            mutex.lock();
            try {
                if (!hasTimer && !clients.isEmpty()) {
                    ThreadPool owner = pool();
                    execute(() -> runTimer(owner));
                    hasTimer = true;
                }
            } finally {
                mutex.unlock();
            }
        }
    }

    private void runTimer(ThreadPool owner) {
        Thread.currentThread().setName(TIMER);
        int threads = 0;
        for (long lastTick = -TICK_NANOS; awaitTick(owner, lastTick + TICK_NANOS); ) {
            long now = Platform.nanoTime();
            long earliest = NEVER;
            try {
                int waiting = 0;
                for (Client client : clients) {
                    long due = client.due();
                    earliest = Math.min(earliest, due);
                    waiting += due <= now ? 1 : 0;
                }
                threads = Math.min(waiting, earliest <= lastTick ? Math.max(1, 2 * threads) : 1);
                dispatch(owner, threads);
            } catch (VirtualMachineError | LinkageError e) {
                earliest = now;
            }
            lastTick = Platform.nanoTime();
            schedule(earliest);
        }
    }

    /** Returns false once the pool has been shut down. */
    private boolean awaitTick(ThreadPool owner, long notBefore) {
        mutex.lock();
        try {
            while (pool == owner) {
                long delay = Math.max(nextTick, notBefore) - Platform.nanoTime();
                if (delay <= 0) {
                    nextTick = NEVER;
                    return true;
                }
                mutex.await(delay);
            }
            return false;
        } finally {
            mutex.unlock();
        }
    }

    /** Holds no lock, since creating threads is slow on a busy machine. Each must arrive before the next is added. */
    private void dispatch(ThreadPool owner, int threads) {
        try {
            for (int i = 0; i < threads && pool == owner; i++) {
                Helper helper = new Helper();
                Platform.execute(owner, helper);
                Object unused = Platform.join(helper.arrived);
            }

        } catch (VirtualMachineError | LinkageError e) {
            runDue(true);
        }
    }

    /** Not a lambda: if one fails to link on a full heap, the JVM may never try again. */
    private final class Helper implements Runnable {
        final CompletableFuture<@Nullable Void> arrived = new CompletableFuture<>();

        @Override
        public void run() {
            Futures.complete(arrived, null);
            runDue(false);
        }
    }

    private void runDue(boolean borrowed) {
        long now = Platform.nanoTime();
        try {
            for (Client client : clients) {
                if (client.due() <= now) {
                    client.runHere(borrowed);
                }
            }
        } catch (VirtualMachineError | LinkageError e) {
            // The rest are still due at the next tick.
        }
    }
}
