package io.stave.compare.work;

import io.stave.compare.peer.Store;
import io.stave.compare.peer.View;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;

/** One thread's operations on uniformly random keys of a filled store. Every result is checked. */
final class PhaseWorker {
    private static final int FEW = 5;
    private static final int MANY = 100;

    private final Store store;
    private final Values values;
    private final long keyCount;
    private final SplittableRandom random;
    private final byte[] key = new byte[Keys.BYTES];
    private final byte[] bound = new byte[Keys.BYTES];
    private final byte[] value;

    /** The number of the entry that the current scan must return next. */
    private long expected;

    PhaseWorker(Store store, Values values, long keyCount, SplittableRandom random) {
        this.store = store;
        this.values = values;
        this.keyCount = keyCount;
        this.random = random;
        value = new byte[values.length()];
    }

    /** Runs a phase's operation once, and returns how many operations that counts as. Reads go to {@code view}. */
    int run(Phase phase, View view) throws Exception {
        return switch (phase) {
            case GET, GET_16, SNAPSHOT_GET -> get(view);
            case GET_ALL -> getAll();
            case SHORT_SCAN -> shortScan(view);
            case SNAPSHOT_SCAN -> {
                try (View snapshot = store.snapshot()) {
                    yield shortScan(snapshot);
                }
            }
            case LONG_SCAN -> scan(view, pick(key, keyCount - MANY), null, MANY);
            case DURABLE -> put();
            case STEADY -> throw new IllegalArgumentException("SteadyLoad runs this phase");
        };
    }

    private int put() throws Exception {
        values.fill(value, pick(key, keyCount), 1);
        store.put(key, value);
        return 1;
    }

    private int get(View view) throws Exception {
        long number = pick(key, keyCount);
        check(view.get(key), number);
        return 1;
    }

    private int getAll() throws Exception {
        byte[][] keys = new byte[MANY][Keys.BYTES];
        long[] numbers = new long[MANY];
        Arrays.setAll(numbers, i -> pick(keys[i], keyCount));
        List<byte[]> found = store.getAll(Arrays.asList(keys));
        for (int i = 0; i < MANY; i++) {
            check(found.get(i), numbers[i]);
        }
        return MANY;
    }

    /** Starts between two keys, as a prefix does. */
    private int shortScan(View view) throws Exception {
        long first = pick(key, keyCount - FEW);
        key[Keys.BYTES - 1]--;
        FillWorkload.KEYS.fill(bound, first + FEW);
        scan(view, first, bound, FEW);
        return 1;
    }

    private int scan(View view, long first, byte[] to, int count) throws Exception {
        expected = first;
        view.scan(key, to, MANY, (foundKey, foundValue) -> check(foundValue, expected++));
        if (expected - first != count) {
            throw new WrongResultException(expected - first + " entries in the scan, expected " + count);
        }
        return count;
    }

    private long pick(byte[] into, long below) {
        long number = random.nextLong(below);
        FillWorkload.KEYS.fill(into, number);
        return number;
    }

    private void check(byte[] found, long number) {
        if (!values.belongs(found, number)) {
            throw Check.wrong(number);
        }
    }
}
