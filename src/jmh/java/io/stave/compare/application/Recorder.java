package io.stave.compare.application;

import io.stave.compare.work.Results;
import io.stave.compare.work.WorkerGroup;
import io.stave.compare.work.WorkerGroup.WorkerFactory;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;

/**
 * Times the workloads of one round and collects their results.
 *
 * <p>Before a rate is measured, its workload runs until JIT compilation has settled or the warm-up budget is spent. The
 * budget bounds the duration of a round: each workload adds to it, and what one does not use is left for the next.
 */
final class Recorder {
    // Multiples of a timed workload's duration. The first workload has the whole write path to compile.
    private static final double INITIAL_WARM_UP = 5;
    private static final double WARM_UP_PER_WORKLOAD = 3;

    /** Something to be timed. */
    interface Action {
        void run() throws Exception;
    }

    private final Results results = new Results();
    private final double seconds;
    private double warmUpBudget;

    /** With a duration of 0, each thread runs one operation to warm up and one to be measured. */
    Recorder(double seconds) {
        this.seconds = seconds;
        this.warmUpBudget = INITIAL_WARM_UP * seconds;
    }

    /** Records the mean duration of an action. */
    void time(ApplicationMetric metric, int repetitions, Action action) throws Exception {
        long start = System.nanoTime();
        for (int i = 0; i < repetitions; i++) {
            action.run();
        }
        set(metric, (System.nanoTime() - start) / 1e9 / repetitions);
    }

    /** Records the total rate of threads that repeat the same operation. */
    void rate(ApplicationMetric metric, int threads, Action operation) throws Exception {
        workerRate(metric, threads, thread -> () -> {
            operation.run();
            return 1;
        });
    }

    /** Records the total rate of threads that each have their own worker. */
    void workerRate(ApplicationMetric metric, int threads, WorkerFactory workers) throws Exception {
        setRate(metric, measure(threads, workers, () -> {}), 1);
    }

    /** Runs one reader and several writers together. Records both rates, since a store can favor either side. */
    void concurrentRates(ApplicationMetric reads, Action read, ApplicationMetric writes, int writers, Action write)
            throws Exception {
        LongAdder readCount = new LongAdder();
        LongAdder writeCount = new LongAdder();
        WorkerFactory workers = thread -> thread == 0 ? counting(read, readCount) : counting(write, writeCount);
        Map<String, Double> measured = measure(1 + writers, workers, () -> {
            readCount.reset();
            writeCount.reset();
        });
        double total = readCount.sum() + writeCount.sum();
        setRate(reads, measured, readCount.sum() / total);
        setRate(writes, measured, writeCount.sum() / total);
    }

    void set(ApplicationMetric metric, double value) {
        results.set(metric.name(), value);
    }

    Results results() {
        return results;
    }

    private static WorkerGroup.Worker counting(Action operation, LongAdder count) {
        return () -> {
            operation.run();
            count.increment();
            return 1;
        };
    }

    private Map<String, Double> measure(int threads, WorkerFactory workers, Runnable afterWarmUp) throws Exception {
        warmUpBudget += WARM_UP_PER_WORKLOAD * seconds;
        try (WorkerGroup group = WorkerGroup.start(threads, workers)) {
            Map<String, Double> measured =
                    group.measure(seconds, warmUpBudget, afterWarmUp).all();
            warmUpBudget -= measured.get(Results.WARM_UP_SECONDS);
            return measured;
        }
    }

    private void setRate(ApplicationMetric metric, Map<String, Double> measured, double shareOfOperations) {
        set(metric, measured.get(Results.RATE) * shareOfOperations);
        results.set(metric.compilingShare(), measured.get(Results.COMPILING_SHARE));
        results.set(metric.warmUp(), measured.get(Results.WARM_UP_SECONDS));
    }
}
