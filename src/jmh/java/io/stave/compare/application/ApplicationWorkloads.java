package io.stave.compare.application;

import io.stave.compare.work.Directories;
import io.stave.compare.work.Disk;
import io.stave.compare.work.Results;
import java.nio.file.Path;

/** Runs all workloads once on one store, and verifies each of them outside its timed section. */
final class ApplicationWorkloads {
    private static final int MANY_THREADS = 64;
    private static final int WRITERS = 4;
    /** Enough to fill Stave's range index and SQLite's cache. */
    private static final int FIRST_PAGES_PER_CUSTOMER = 3;

    private static final int REPEATED_COUNTS = 3;

    /** Opens the database in a directory. */
    interface Opener {
        Database open(Path directory) throws Exception;
    }

    private final Opener opener;
    private final int keys;
    private final Recorder recorder;

    private ApplicationWorkloads(Opener opener, int keys, double seconds) {
        this.opener = opener;
        this.keys = keys;
        this.recorder = new Recorder(seconds);
    }

    /**
     * Returns a result for each {@link ApplicationMetric}.
     *
     * @param keys the number of orders, and of the counters to choose from
     * @param seconds how long each rate is measured
     */
    static Results run(Opener opener, Path directory, int keys, double seconds) throws Exception {
        ApplicationWorkloads workloads = new ApplicationWorkloads(opener, keys, seconds);
        // The orders get their own database, whose size then does not depend on how fast the other workloads ran.
        workloads.countersAndQueue(directory.resolve("counters"));
        Directories.sync(directory);
        workloads.orders(directory.resolve("orders"));
        return workloads.recorder.results();
    }

    private void countersAndQueue(Path directory) throws Exception {
        try (Database database = opener.open(directory)) {
            increment(ApplicationMetric.COUNTERS_64, MANY_THREADS, new Counters(database, 0, keys));
            increment(ApplicationMetric.COUNTER_64, MANY_THREADS, new Counters(database, keys, 1));
            increment(ApplicationMetric.COUNTER_1, 1, new Counters(database, keys + 1L, 1));
            addAndTake(ApplicationMetric.QUEUE_64, MANY_THREADS, new JobQueue(database));
            addAndTake(ApplicationMetric.QUEUE_1, 1, new JobQueue(database));
            Database handles = database.withHandles();
            increment(ApplicationMetric.HANDLES_64, MANY_THREADS, new Counters(handles, keys + 2L, keys));
        }
    }

    private void increment(ApplicationMetric metric, int threads, Counters counters) throws Exception {
        recorder.rate(metric, threads, counters::incrementRandom);
        counters.verify();
    }

    private void addAndTake(ApplicationMetric metric, int threads, JobQueue queue) throws Exception {
        recorder.workerRate(metric, threads, thread -> queue.worker());
        queue.verify();
    }

    private void orders(Path directory) throws Exception {
        Orders orders = new Orders(keys);
        // The close belongs to the load, because both stores defer work until then.
        recorder.time(ApplicationMetric.LOAD, 1, () -> {
            try (Database database = opener.open(directory)) {
                orders.load(database);
            }
        });
        Directories.sync(directory);
        recorder.set(ApplicationMetric.DISK, Disk.bytes(directory));

        long start = System.nanoTime();
        try (Database database = opener.open(directory)) {
            orders.readPage(database);
            recorder.set(ApplicationMetric.OPEN, (System.nanoTime() - start) / 1e9);
            recorder.time(ApplicationMetric.FIRST_COUNT, 1, () -> orders.count(database));
            recorder.time(ApplicationMetric.REPEATED_COUNT, REPEATED_COUNTS, () -> orders.count(database));
            orders.verify(database);

            // Updates come first, since pages are easier to read from a freshly loaded store than from one in use.
            recorder.rate(ApplicationMetric.UPDATE, 1, () -> orders.update(database));
            orders.verify(database);
            readPages(orders, database, directory);

            Database handles = database.withHandles();
            recorder.rate(ApplicationMetric.HANDLE_UPDATE, 1, () -> orders.update(handles));
            orders.verify(database);
            recorder.time(ApplicationMetric.DELETE, 1, database::deleteOrders);
            orders.verifyDeleted(database);
        }
    }

    private void readPages(Orders orders, Database database, Path directory) throws Exception {
        Directories.sync(directory);
        recorder.time(
                ApplicationMetric.FIRST_PAGES,
                FIRST_PAGES_PER_CUSTOMER * orders.customers(),
                () -> orders.readPage(database));
        recorder.rate(ApplicationMetric.PAGE, 1, () -> orders.readPage(database));
        recorder.rate(ApplicationMetric.MIXED, 1, () -> {
            orders.update(database);
            orders.readPage(database);
        });
        orders.verify(database);
        Directories.sync(directory);
        Counters counters = new Counters(database, 0, keys);
        recorder.concurrentRates(
                ApplicationMetric.PAGE_WITH_WRITERS,
                () -> orders.readPageDuringWrites(database),
                ApplicationMetric.WRITES_WITH_PAGES,
                WRITERS,
                counters::incrementRandom);
        counters.verify();
        orders.verify(database);
    }
}
