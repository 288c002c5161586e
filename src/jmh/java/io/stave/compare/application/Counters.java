package io.stave.compare.application;

import io.stave.compare.work.WrongResultException;
import java.sql.SQLException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.LongAdder;

/** Increments a range of unused counters from any number of threads, and detects lost or repeated increments. */
final class Counters {
    private final Database database;
    private final long firstId;
    private final AtomicIntegerArray increments;
    private final LongAdder returnedSum = new LongAdder();

    Counters(Database database, long firstId, int count) {
        this.database = database;
        this.firstId = firstId;
        this.increments = new AtomicIntegerArray(count);
    }

    void incrementRandom() throws SQLException {
        int index = ThreadLocalRandom.current().nextInt(increments.length());
        returnedSum.add(database.increment(firstId + index));
        increments.incrementAndGet(index);
    }

    /** A counter that was incremented n times must hold n, and must have returned 1 to n. */
    void verify() throws SQLException {
        long expectedSum = 0;
        for (int index = 0; index < increments.length(); index++) {
            long expected = increments.get(index);
            if (expected > 0 && database.counter(firstId + index) != expected) {
                throw new WrongResultException("counter " + (firstId + index) + " is not " + expected);
            }
            expectedSum += expected * (expected + 1) / 2;
        }
        if (returnedSum.sum() != expectedSum) {
            throw new WrongResultException("increments returned a sum of " + returnedSum + ", expected " + expectedSum);
        }
    }
}
