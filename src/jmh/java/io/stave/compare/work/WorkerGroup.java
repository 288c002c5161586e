package io.stave.compare.work;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Threads that run together until a deadline. They are kept between runs, since stores have state per thread. */
public final class WorkerGroup implements AutoCloseable {
    /** One thread's task. It runs a few operations per call, so that the clock is rarely read. */
    public interface Worker {
        /** Does some operations and returns how many. */
        long some() throws Exception;
    }

    /** Creates a thread's worker, on that thread. Calls do not overlap. */
    public interface WorkerFactory {
        Worker create(int thread) throws Exception;
    }

    /** The operation count and elapsed time. */
    record Done(long operations, long nanos) {}

    private final List<ExecutorService> threads = new ArrayList<>();
    private final List<Worker> workers = new ArrayList<>();

    private WorkerGroup() {}

    public static WorkerGroup start(int count, WorkerFactory factory) throws Exception {
        WorkerGroup group = new WorkerGroup();
        for (int i = 0; i < count; i++) {
            int number = i;
            ExecutorService thread = Executors.newSingleThreadExecutor();
            group.threads.add(thread);
            group.workers.add(result(thread.submit(() -> factory.create(number))));
        }
        return group;
    }

    /** Returns the results of {@link #measure(double, Runnable)} for a new group. */
    static Results measure(int count, double seconds, WorkerFactory factory) throws Exception {
        try (WorkerGroup group = start(count, factory)) {
            return group.measure(seconds, () -> {});
        }
    }

    /** Warms up until compilation has settled, and then measures the rate. */
    Results measure(double seconds, Runnable afterWarmUp) throws Exception {
        return measure(seconds, Jit.maxWarmUp(seconds), afterWarmUp);
    }

    /** Like {@link #measure(double, Runnable)}, with an explicit time limit for the warm-up. */
    public Results measure(double seconds, double maxWarmUpSeconds, Runnable afterWarmUp) throws Exception {
        double warmUp = Jit.warmUp(seconds, maxWarmUpSeconds, this::run, Jit.Times::now);
        afterWarmUp.run();
        Jit.Times start = Jit.Times.now();
        Done done = run(seconds);
        return new Results()
                .set(Results.COMPILING_SHARE, Jit.shareSince(start))
                .set(Results.WARM_UP_SECONDS, warmUp)
                .rate(done.operations, done.nanos);
    }

    Done run(double seconds) throws Exception {
        long start = System.nanoTime();
        long deadline = start + (long) (seconds * 1e9);
        List<Future<Long>> counts = new ArrayList<>();
        for (int i = 0; i < threads.size(); i++) {
            Worker worker = workers.get(i);
            counts.add(threads.get(i).submit(() -> until(worker, deadline)));
        }
        long operations = 0;
        Exception failure = null;
        // Wait for all threads even after a failure: closing a native store under them would crash the JVM.
        for (Future<Long> count : counts) {
            try {
                operations += result(count);
            } catch (Exception e) {
                failure = failure == null ? e : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
        return new Done(operations, System.nanoTime() - start);
    }

    private static long until(Worker worker, long deadline) throws Exception {
        long operations = 0;
        do {
            operations += worker.some();
        } while (System.nanoTime() - deadline < 0);
        return operations;
    }

    private static <T> T result(Future<T> future) throws Exception {
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }

    @Override
    public void close() {
        threads.forEach(ExecutorService::shutdown);
    }
}
