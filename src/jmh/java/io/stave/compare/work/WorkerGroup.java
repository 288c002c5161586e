package io.stave.compare.work;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BrokenBarrierException;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Runs threads that start together and stop at a deadline. */
final class WorkerGroup {
    /** One thread's task. It runs a few operations per call, so that the clock is rarely read. */
    interface Worker {
        /** Does some operations and returns how many. */
        long some() throws Exception;
    }

    /** Creates a thread's worker, on that thread. */
    interface WorkerFactory {
        Worker hand(int thread) throws Exception;
    }

    /** The operation count and elapsed time. */
    record Done(long operations, long nanos) {}

    private WorkerGroup() {}

    /** Runs a warm-up period, then a measured one. */
    static Done run(int threads, double warmup, double seconds, WorkerFactory hiring) throws Exception {
        ExecutorService pool = Executors.newFixedThreadPool(threads);
        try {
            CyclicBarrier barrier = new CyclicBarrier(threads);
            List<Callable<Done>> tasks = new ArrayList<>();
            for (int i = 0; i < threads; i++) {
                int thread = i;
                tasks.add(() -> {
                    try {
                        Worker hand = hiring.hand(thread);
                        barrier.await();
                        if (warmup > 0) {
                            until(hand, warmup);
                        }
                        barrier.await();
                        return until(hand, seconds);
                    } finally {
                        // A failing thread must not leave the others waiting.
                        barrier.reset();
                    }
                });
            }
            return sum(pool.invokeAll(tasks));
        } finally {
            pool.shutdownNow();
        }
    }

    /** Sums the results, or throws the root cause if several threads failed. */
    private static Done sum(List<Future<Done>> futures) throws Exception {
        long operations = 0;
        long longest = 0;
        Exception failure = null;
        for (Future<Done> future : futures) {
            try {
                Done done = future.get();
                operations += done.operations;
                longest = Math.max(longest, done.nanos);
            } catch (ExecutionException e) {
                if (failure == null || failure instanceof BrokenBarrierException) {
                    failure = e.getCause() instanceof Exception cause ? cause : e;
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
        return new Done(operations, longest);
    }

    private static Done until(Worker hand, double seconds) throws Exception {
        long start = System.nanoTime();
        long length = (long) (seconds * 1e9);
        long operations = 0;
        long now;
        do {
            operations += hand.some();
            now = System.nanoTime();
        } while (now - start < length);
        return new Done(operations, now - start);
    }
}
