package io.stave.server.replica;

import io.stave.server.service.Value;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * The number of keys in one namespace: the result of one scan, adjusted for later writes. Expiry writes nothing, so
 * keys are also counted by the second in which they expire. That histogram covers a limited time, after which the tally
 * is void. Thread-safe.
 */
final class KeyTally {

    private static final int SECONDS = 3_600;
    private static final long MIN_UPKEEP_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The time of the scan, by the store's clock. */
    private final long start;

    // Guarded by this.
    private final int[] expiring = new int[SECONDS];
    private long keys;
    private long expiringKeys;

    /** The duration of the scan; negative until it is complete. */
    private long scanNanos = -1;

    /** The time that the writer has spent on this tally since it was last read. */
    private long upkeepNanos;

    KeyTally(long start) {
        this.start = start;
    }

    /** Adds a key with this expiry, or removes it if {@code change} is -1. */
    synchronized void add(long expiry, int change) {
        keys += change;
        long second = Math.max(0, expiry - start) / 1_000;
        if (expiry != Value.NEVER && second < SECONDS) {
            expiring[(int) second] += change;
            expiringKeys += change;
        }
    }

    synchronized void scanned(long nanos) {
        scanNanos = nanos;
    }

    /** Whether the removal of a key needs its expiry. */
    synchronized boolean needsExpiries() {
        return scanNanos < 0 || expiringKeys != 0;
    }

    /** Charges the writer's time, and returns whether keeping the tally is still cheaper than another scan. */
    synchronized boolean charge(long nanos) {
        upkeepNanos += nanos;
        return scanNanos < 0 || upkeepNanos <= Math.max(MIN_UPKEEP_NANOS, scanNanos);
    }

    /** {@return the count, which includes keys that have expired within the last second; -1 if it is unknown} */
    synchronized long at(long now) {
        long seconds = Math.floorDiv(now - start, 1_000);
        if (scanNanos < 0 || seconds < 0 || seconds >= SECONDS) {
            return -1;
        }
        upkeepNanos = 0;
        return keys - Arrays.stream(expiring, 0, (int) seconds).asLongStream().sum();
    }
}
