package io.stave.compare.work;

import io.stave.compare.peer.Store;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;

/** Runs operations on random keys at a fixed or the maximum rate. Used by one thread at a time. */
final class Paced {
    private static final long MAX_LATENCY_NANOS = TimeUnit.HOURS.toNanos(1);
    private static final long FIRST_REVISION = 1L << 45;

    /** One operation on a key. */
    private interface Operation {
        void on(long number) throws Exception;
    }

    private final Operation operation;
    private final SplittableRandom random;
    private final long count;

    private Paced(Operation operation, Context context, long salt) {
        this.operation = operation;
        count = context.keyCount();
        random = new SplittableRandom(context.seed() + salt);
    }

    static Paced gets(Store store, Context context) {
        return gets(store, context, new Keys(false), context.values(), 0);
    }

    /** Each {@code reader} gets its own sequence of keys. */
    static Paced gets(Store store, Context context, Keys keys, Values values, int reader) {
        byte[] key = new byte[Keys.BYTES];
        Operation get = number -> {
            keys.fill(key, number);
            if (!values.belongs(store.get(key), number)) {
                throw Check.wrong(number);
            }
        };
        return new Paced(get, context, 1 + 1000L * reader);
    }

    static Paced puts(Store store, Context context) {
        return puts(store, context, new Keys(false), context.values());
    }

    static Paced puts(Store store, Context context, Keys keys, Values values) {
        byte[] key = new byte[Keys.BYTES];
        byte[] value = new byte[values.length()];
        long[] revision = {FIRST_REVISION};
        Operation put = number -> {
            keys.fill(key, number);
            values.fill(value, number, revision[0]++);
            store.put(key, value);
        };
        return new Paced(put, context, 2);
    }

    /**
     * Runs evenly spaced operations and returns their latencies in nanoseconds. A latency counts from when the
     * operation was due, so a stall also counts against the operations that queue up behind it.
     *
     * @param start when the first operation is due, by {@link System#nanoTime()}
     */
    Histogram run(long start, double perSecond, double seconds) throws Exception {
        Histogram latencies = new Histogram(MAX_LATENCY_NANOS, 3);
        long total = (long) (perSecond * seconds);
        double period = 1e9 / perSecond;
        for (long i = 0; i < total; i++) {
            long due = start + (long) (i * period);
            // Spinning would be more punctual, but would take a CPU away from the merges.
            for (long left = due - System.nanoTime(); left > 0; left = due - System.nanoTime()) {
                LockSupport.parkNanos(left);
            }
            operation.on(random.nextLong(count));
            latencies.recordValue(System.nanoTime() - due);
        }
        return latencies;
    }

    /** Runs operations back to back and returns their latencies in nanoseconds. */
    Histogram saturate(double seconds) throws Exception {
        Histogram latencies = new Histogram(MAX_LATENCY_NANOS, 3);
        long due = System.nanoTime();
        for (long start = due; due - start < seconds * 1e9; ) {
            operation.on(random.nextLong(count));
            long now = System.nanoTime();
            latencies.recordValue(now - due);
            due = now;
        }
        return latencies;
    }
}
