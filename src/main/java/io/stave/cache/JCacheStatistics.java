package io.stave.cache;

import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import javax.cache.management.CacheStatisticsMXBean;

/** What a cache of JCache has done since its statistics were enabled or cleared. Times are those of all operations. */
final class JCacheStatistics implements CacheStatisticsMXBean {
    final Figure hits = new Figure();
    final Figure misses = new Figure();
    final Figure puts = new Figure();
    final Figure removals = new Figure();
    private final LongSupplier evictions;
    private volatile long evictedBefore;
    volatile boolean enabled;

    JCacheStatistics(LongSupplier evictions) {
        this.evictions = evictions;
    }

    /** How often something was done, and how long it took. */
    final class Figure {
        private final LongAdder count = new LongAdder();
        private final LongAdder nanos = new LongAdder();

        void add(long begun) {
            if (enabled) {
                count.increment();
                nanos.add(System.nanoTime() - begun);
            }
        }

        private void clear() {
            count.reset();
            nanos.reset();
        }
    }

    private static float average(Figure... figures) {
        long count = 0;
        long nanos = 0;
        for (Figure figure : figures) {
            count += figure.count.sum();
            nanos += figure.nanos.sum();
        }
        return count == 0 ? 0 : nanos / 1000f / count;
    }

    private static float percentage(long part, long whole) {
        return whole == 0 ? 0 : 100f * part / whole;
    }

    @Override
    public void clear() {
        hits.clear();
        misses.clear();
        puts.clear();
        removals.clear();
        evictedBefore = evictions.getAsLong();
    }

    @Override
    public long getCacheHits() {
        return hits.count.sum();
    }

    @Override
    public float getCacheHitPercentage() {
        return percentage(getCacheHits(), getCacheGets());
    }

    @Override
    public long getCacheMisses() {
        return misses.count.sum();
    }

    @Override
    public float getCacheMissPercentage() {
        return percentage(getCacheMisses(), getCacheGets());
    }

    @Override
    public long getCacheGets() {
        return getCacheHits() + getCacheMisses();
    }

    @Override
    public long getCachePuts() {
        return puts.count.sum();
    }

    @Override
    public long getCacheRemovals() {
        return removals.count.sum();
    }

    @Override
    public long getCacheEvictions() {
        return evictions.getAsLong() - evictedBefore;
    }

    @Override
    public float getAverageGetTime() {
        return average(hits, misses);
    }

    @Override
    public float getAveragePutTime() {
        return average(puts);
    }

    @Override
    public float getAverageRemoveTime() {
        return average(removals);
    }
}
