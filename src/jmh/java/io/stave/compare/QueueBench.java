package io.stave.compare;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TypedEntry;
import io.stave.TypedStave;
import io.stave.compare.work.Directories;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicIntegerArray;

/**
 * Measures what contention costs a job queue. Workers take its head in transactions and do no other work, so they all
 * conflict all the time. One worker and eight are measured alternately, each on a new store.
 */
final class QueueBench {

    private static final int TURNS = 5;
    private static final int WORKERS = 8;
    private static final byte[] PAYLOAD = new byte[100];

    private final Stave store;
    private final TypedStave<Integer, byte[]> waiting;
    private final TypedStave<Integer, byte[]> leased;
    private final boolean leases;
    private final AtomicIntegerArray completions;

    private QueueBench(Stave store, int jobs, boolean leases) {
        this.store = store;
        this.waiting = store.space("waiting").typed(Codec.INTEGER, Codec.BYTES);
        this.leased = store.space("leased").typed(Codec.INTEGER, Codec.BYTES);
        this.leases = leases;
        this.completions = new AtomicIntegerArray(jobs);
    }

    /** Runs the benchmark and prints a table of medians. Optional argument: the number of rounds. */
    static void run(List<String> words) throws Exception {
        int turns = words.isEmpty() ? TURNS : Integer.parseInt(words.get(0));
        if (turns < 1) {
            throw new IllegalArgumentException("TURNS must be at least 1");
        }
        System.out.println("| workload | durability | 1 worker, jobs/s | 8 workers, jobs/s | 8 / 1 |");
        System.out.println("|---|---|--:|--:|--:|");
        for (Durability durability : List.of(Durability.OS, Durability.SYNC)) {
            compare("take", durability, false, turns);
            compare("lease, then complete", durability, true, turns);
        }
        System.out.println("\nEach job was completed exactly once.");
    }

    private static void compare(String name, Durability durability, boolean leases, int turns) throws Exception {
        int jobs = durability.isSync() ? 1000 : 30_000;
        double[] one = new double[turns];
        double[] many = new double[turns];
        double[] ratio = new double[turns];
        for (int turn = -2; turn < turns; turn++) { // two rounds warm up
            int at = Math.max(turn, 0);
            one[at] = jobsPerSecond(durability, jobs, leases, 1);
            many[at] = jobsPerSecond(durability, jobs, leases, WORKERS);
            ratio[at] = many[at] / one[at];
        }
        System.out.printf(
                Locale.ROOT,
                "| %s | %s | %,.0f | %,.0f | %.2f |%n",
                name,
                durability,
                median(one),
                median(many),
                median(ratio));
    }

    private static double median(double[] values) {
        return Arrays.stream(values).sorted().toArray()[values.length / 2];
    }

    private static double jobsPerSecond(Durability durability, int jobs, boolean leases, int workers) throws Exception {
        // The temporary directory may be in memory, where an fsync costs nothing.
        Path directory = Files.createTempDirectory(Files.createDirectories(Path.of("target")), "queue");
        try (Stave store = Stave.open(directory, Options.defaults().durability(durability))) {
            return new QueueBench(store, jobs, leases).drain(workers);
        } finally {
            Directories.delete(directory);
        }
    }

    private double drain(int workers) throws Exception {
        int jobs = completions.length();
        Batch batch = new Batch();
        for (int job = 0; job < jobs; job++) {
            batch.put(waiting, job, PAYLOAD);
        }
        store.apply(batch);
        ExecutorService threads = Executors.newFixedThreadPool(workers);
        long start = System.nanoTime();
        try {
            Callable<Object> worker = Executors.callable(this::work);
            for (Future<Object> result : threads.invokeAll(Collections.nCopies(workers, worker))) {
                result.get();
            }
        } finally {
            threads.shutdown();
        }
        double seconds = (System.nanoTime() - start) / 1e9;
        for (int job = 0; job < jobs; job++) {
            if (completions.get(job) != 1) {
                throw new IllegalStateException("job " + job + " was completed " + completions.get(job) + " times");
            }
        }
        return jobs / seconds;
    }

    private void work() {
        for (Integer job = take(); job != null; job = take()) {
            if (leases) {
                complete(job);
            }
            completions.incrementAndGet(job);
        }
    }

    private Integer take() {
        return store.transaction(tx -> {
            TypedEntry<Integer, byte[]> head = waiting.in(tx).range(null, null).first();
            if (head == null) {
                return null;
            }
            tx.on(waiting).delete(head.key());
            if (leases) {
                tx.on(leased).put(head.key(), head.value());
            }
            return head.key();
        });
    }

    private void complete(int job) {
        store.runInTransaction(tx -> {
            if (tx.on(leased).get(job) == null) {
                throw new IllegalStateException("job " + job + " has lost its lease");
            }
            tx.on(leased).delete(job);
        });
    }
}
