package io.stave.compare.application;

import io.stave.compare.work.Directories;
import io.stave.compare.work.Results;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;

/** Reads of a store that was loaded in key order, and whose files have left the page cache. */
public final class ColdWorkloads {

    // The names of the results.
    public static final String LOADED_SCANS = "loaded";
    public static final String OVERWRITTEN_SCANS = "overwritten";
    public static final String GETS = "gets";

    private static final int BATCH = 100;
    private static final byte[] VALUE = new byte[1000];

    /** Too few to start Stave's warm-up, or to find much in the cache, as in a store that is larger than memory. */
    private static final int SCANS = 400;

    private static final long COMPILE_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final Engine engine;
    private final Path directory;
    private final int keys;
    private final SplittableRandom random = new SplittableRandom(1);

    ColdWorkloads(Engine engine, Path directory, int keys) {
        this.engine = engine;
        this.directory = directory;
        this.keys = keys;
    }

    Results run() throws Exception {
        Results results = new Results();
        put(keys, i -> i);
        results.set(LOADED_SCANS, scanRate());
        put(keys / 10, i -> random.nextInt(keys));
        results.set(OVERWRITTEN_SCANS, scanRate());
        results.set(GETS, secondsOfGets());
        return results;
    }

    private Replica open() throws Exception {
        return engine.openReplica(directory, Duration.ZERO);
    }

    private void put(int count, LongUnaryOperator key) throws Exception {
        try (Replica store = open()) {
            for (long first = 0; first < count; first += BATCH) {
                store.put(LongStream.range(first, first + BATCH).map(key).toArray(), VALUE, false);
            }
        }
    }

    private void evict(String names) throws Exception {
        for (Path file : Directories.files(directory)) {
            if (file.toString().matches(names)) {
                Directories.evict(file);
            }
        }
    }

    /** Returns the median of three cold rounds, in entries per second. The indexes of both stores are in memory. */
    private double scanRate() throws Exception {
        try (Replica store = open()) {
            for (long start = System.nanoTime(); System.nanoTime() - start < COMPILE_NANOS; ) {
                scan(store, 1);
            }
        }
        double[] rates = new double[3];
        for (int round = 0; round < rates.length; round++) {
            evict(".*\\.(seg|sst)");
            try (Replica store = open()) {
                store.awaitLoaded();
                scan(store, SCANS / 10);
                long start = System.nanoTime();
                scan(store, SCANS);
                rates[round] = SCANS * BATCH * 1e9 / (System.nanoTime() - start);
            }
        }
        Arrays.sort(rates);
        return rates[1];
    }

    private void scan(Replica store, int scans) throws Exception {
        for (int i = 0; i < scans; i++) {
            check(BATCH, store.scan(random.nextInt(keys - BATCH + 1), BATCH));
        }
    }

    private double secondsOfGets() throws Exception {
        evict(".*");
        long start = System.nanoTime();
        try (Replica store = open()) {
            for (int i = 0; i < keys / 2; i++) {
                check(1, store.get(random.nextInt(keys)));
            }
            return (System.nanoTime() - start) / 1e9;
        }
    }

    private static void check(int values, int bytes) {
        if (bytes != values * VALUE.length) {
            throw new IllegalStateException("expected " + values + " values, got " + bytes + " bytes");
        }
    }
}
