package io.stave.metrics;

import io.stave.Stats;
import io.stave.StoreHealth;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Caches a store's statistics for one second, so that a scrape of all meters queries the store once.
 *
 * <p>Thread-safe. Concurrent callers wait for a refresh in progress, which visits every segment.
 */
final class StatsCache {

    private static final long MAX_AGE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Supplier<@Nullable Stats> stats;
    private final @Nullable Supplier<StoreHealth> health;
    private final LongSupplier nanos;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable StatsSample latest;

    /**
     * One sample.
     *
     * @param stats the statistics, or the last known ones if the store is closed; null if it was closed before the
     *     first sample
     * @param health null for a read-only store
     * @param live whether the store was open
     */
    record StatsSample(@Nullable Stats stats, @Nullable StoreHealth health, boolean live, long nanos) {}

    /**
     * Creates an empty cache.
     *
     * @param stats returns null if the store is closed
     * @param health null for a read-only store
     */
    StatsCache(Supplier<@Nullable Stats> stats, @Nullable Supplier<StoreHealth> health, LongSupplier nanos) {
        this.stats = stats;
        this.health = health;
        this.nanos = nanos;
    }

    StatsSample get() {
        StatsSample taken = latest;
        return taken != null && isFresh(taken) ? taken : refresh();
    }

    private boolean isFresh(StatsSample taken) {
        return nanos.getAsLong() - taken.nanos < MAX_AGE_NANOS;
    }

    private StatsSample refresh() {
        lock.lock();
        try {
            StatsSample before = latest;
            if (before != null && isFresh(before)) {
                return before;
            }
            StoreHealth state = health == null ? null : health.get();
            Stats now = stats.get();
            StatsSample taken = now != null
                    ? new StatsSample(now, state, true, nanos.getAsLong())
                    : new StatsSample(before == null ? null : before.stats, state, false, nanos.getAsLong());
            latest = taken;
            return taken;
        } finally {
            lock.unlock();
        }
    }
}
