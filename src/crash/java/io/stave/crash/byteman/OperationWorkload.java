package io.stave.crash.byteman;

import io.stave.Durability;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.crash.check.Journal;
import io.stave.crash.check.Values;
import io.stave.crash.store.Arming;
import io.stave.crash.store.Settings;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.ToLongFunction;

/**
 * A child JVM that fills a store, arms its rules, runs one operation into the fault and checks how the store responds.
 * After a {@link StoreFailedException} the store must reject every write (I8); after any other it must keep working.
 *
 * <p>Arguments: the {@link Operation}, the simple name of the expected exception, then the {@link Settings}.
 */
public final class OperationWorkload {

    private static final int KEYS = 100;

    /** The key that the operation writes. */
    private static final int TARGET = 50;

    private static final int VALUE_LENGTH = 500;

    /** Longer than a segment, so that the value forces a roll. */
    private static final int ROLLING_LENGTH = 70_000;

    private static final int MAX_TRIES = 2_000;

    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);

    /** The operation that runs into the fault. */
    enum Operation {
        PUT,
        ROLL,
        DELETE,
        COMPARE_AND_SET,
        ASYNC,
        PENDING_READ,
        SYNC,
        SEAL,
        MERGE
    }

    private final Stave store;
    private final Journal journal;

    private OperationWorkload(Stave store, Journal journal) {
        this.store = store;
        this.journal = journal;
    }

    /** Exits with 0 if the store behaved as expected. */
    public static void main(String[] arguments) {
        Settings settings = Settings.parse(Arrays.copyOfRange(arguments, 2, arguments.length));
        boolean stops = arguments[1].equals(StoreFailedException.class.getSimpleName());
        try (Journal journal = Journal.create(settings.journals(), "operation")) {
            Stave store = Stave.open(settings.store(), settings.options().mergePolicy(MergePolicy.manual()));
            new OperationWorkload(store, journal).run(Operation.valueOf(arguments[0]), arguments[1], stops);
            close(store, stops);
        } catch (IOException | RuntimeException | Error e) {
            e.printStackTrace(System.out);
            System.exit(1);
        }
        System.exit(0);
    }

    /** A failed store may report its failure once more, but is closed regardless. */
    private static void close(Stave store, boolean stopped) {
        try {
            store.close();
        } catch (StoreFailedException e) {
            check(stopped, "close threw " + e);
            store.close();
        }
    }

    private void run(Operation operation, String expected, boolean stops) {
        putAll(1);
        putAll(2);
        if (operation == Operation.ROLL) {
            consumePreallocatedSegment();
        }
        Arming.set(true);
        StaveException failure = failureOf(operation);
        Arming.set(false);
        check(failure.getClass().getSimpleName().equals(expected), "expected " + expected + ", got " + failure);
        // An unsynced write is visible at once, even though the sync after it fails.
        int target = operation == Operation.SYNC ? 3 : 2;
        checkReads(2, target);
        if (stops) {
            checkWritesAreRejected((StoreFailedException) failure);
            checkReads(2, target);
        } else {
            putAll(4);
            store.merge();
            checkReads(4, 4);
        }
    }

    private void putAll(int count) {
        for (int key = 0; key < KEYS; key++) {
            put(key, count, VALUE_LENGTH);
        }
    }

    private void put(int key, int count, int length) {
        write(key, count, length, value -> store.put(Values.key(key), value));
    }

    /** Journals a write; a negative length is a delete. After a store failure its outcome stays undecided. */
    private void write(int key, int count, int length, ToLongFunction<byte[]> write) {
        if (length < 0) {
            journal.delete(key, count);
        } else {
            journal.put(key, count, length);
        }
        try {
            journal.ack(key, count, write.applyAsLong(Values.value(key, count, Math.max(length, 0))));
        } catch (StaveException | CompletionException e) {
            if (!(unwrap(e) instanceof StoreFailedException)) {
                journal.not(key, count);
            }
            throw e;
        }
    }

    private static StaveException unwrap(RuntimeException e) {
        return (StaveException) (e instanceof CompletionException ? e.getCause() : e);
    }

    /** Fills a segment with one value, so that its successor is not preallocated, and waits for sealing to finish. */
    private void consumePreallocatedSegment() {
        put(KEYS, 1, ROLLING_LENGTH);
        while (store.stats().segments().stream()
                        .filter(segment -> segment.state() == SegmentStats.State.ACTIVE)
                        .count()
                > 1) {
            Thread.onSpinWait();
        }
    }

    private StaveException failureOf(Operation operation) {
        for (int tries = 0; tries < MAX_TRIES; tries++) {
            try {
                execute(operation);
            } catch (StaveException | CompletionException e) {
                return unwrap(e);
            }
            // Sealing fails in the background, and a later write reports it.
            check(operation == Operation.SEAL, operation + " succeeded despite the fault");
        }
        throw new AssertionError(operation + " never failed");
    }

    private void execute(Operation operation) {
        byte[] key = Values.key(TARGET);
        long version = version(TARGET);
        switch (operation) {
            case PUT -> put(TARGET, 3, VALUE_LENGTH);
            case ROLL -> put(TARGET, 3, ROLLING_LENGTH);
            case DELETE -> write(TARGET, 3, -1, value -> store.delete(key));
            case COMPARE_AND_SET -> write(TARGET, 3, VALUE_LENGTH, value -> store.compareAndSet(key, version, value));
            case ASYNC ->
                write(
                        TARGET,
                        3,
                        VALUE_LENGTH,
                        value -> store.putAsync(key, value).join());
            case PENDING_READ ->
                write(TARGET, 3, VALUE_LENGTH, value -> {
                    var unused = store.putAsync(key, value);
                    return store.transaction(tx -> tx.getEntry(key)).version();
                });
            case SYNC ->
                write(TARGET, 3, VALUE_LENGTH, value -> {
                    long written = store.put(key, value, UNSYNCED);
                    store.sync();
                    return written;
                });
            case SEAL -> put(KEYS, 3, VALUE_LENGTH);
            case MERGE -> store.merge();
        }
    }

    private long version(int key) {
        Entry entry = store.getEntry(Values.key(key));
        check(entry != null, "key " + key + " is missing");
        return entry.version();
    }

    /** Reads keep working and never return an unacknowledged write (I2). */
    private void checkReads(int expected, int expectedForTarget) {
        for (int key = 0; key < KEYS; key++) {
            byte[] value = store.get(Values.key(key));
            check(value != null, "key " + key + " is missing");
            long count = Values.count(key, value);
            check(count == (key == TARGET ? expectedForTarget : expected), "key " + key + " holds write " + count);
        }
    }

    /** The first failure is permanent and is the cause of every later one: a failed fsync is never retried. */
    private void checkWritesAreRejected(StoreFailedException first) {
        byte[] key = Values.key(1);
        byte[] value = Values.value(1, 4, VALUE_LENGTH);
        long version = version(1);
        List<Runnable> writes = List.of(
                () -> store.put(key, value),
                () -> store.put(key, value, UNSYNCED),
                () -> store.delete(key),
                () -> store.delete(key, version),
                () -> store.compareAndSet(key, version, value),
                () -> store.putAsync(key, value).join(),
                store::sync,
                store::merge);
        for (Runnable write : writes) {
            try {
                write.run();
                throw new AssertionError("a failed store accepted write " + writes.indexOf(write));
            } catch (StoreFailedException e) {
                check(e.getCause() == first.getCause(), "different cause: " + e.getCause());
            } catch (CompletionException e) {
                check(e.getCause() instanceof StoreFailedException, "wrong exception: " + e.getCause());
            }
        }
        check(String.valueOf(first.getCause().getMessage()).contains(": "), "no file named in " + first.getCause());
    }

    private static void check(boolean condition, String message) {
        if (!condition) {
            throw new AssertionError(message);
        }
    }
}
