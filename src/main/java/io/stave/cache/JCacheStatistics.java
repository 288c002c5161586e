package io.stave.cache;

import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import javax.cache.management.CacheStatisticsMXBean;

/** The statistics of a JCache cache since they were enabled or cleared. Average times cover all operations. */
final class JCacheStatistics implements CacheStatisticsMXBean {
    final OperationStats hits = new OperationStats();
    final OperationStats misses = new OperationStats();
    final OperationStats puts = new OperationStats();
    final OperationStats removals = new OperationStats();
    private final LongSupplier evictions;
    private volatile long evictedBefore;
    volatile boolean enabled;

    JCacheStatistics(LongSupplier evictions) {
        this.evictions = evictions;
    }

    /** The count and total duration of one kind of operation. */
    final class OperationStats {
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

    private static float average(OperationStats... stats) {
        long count = 0;
        long nanos = 0;
        for (OperationStats metric : stats) {
            count += metric.count.sum();
            nanos += metric.nanos.sum();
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
