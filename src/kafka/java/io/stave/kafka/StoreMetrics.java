package io.stave.kafka;

import io.stave.Stats;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;
import org.apache.kafka.common.metrics.Gauge;
import org.apache.kafka.streams.processor.StateStoreContext;

/** Publishes a store's statistics in the group {@code stream-state-metrics}, next to Kafka's own. */
final class StoreMetrics {

    private record Definition(String name, String description, ToLongFunction<Stats> value) {}

    private static final List<Definition> ALL = List.of(
            new Definition("keys", "Keys in memory, including expired ones that are not swept yet", Stats::keys),
            new Definition(
                    "keydir-bytes",
                    "Off-heap memory of the index",
                    stats -> stats.keydir().bytes()),
            new Definition(
                    "disk-bytes", "Size of the segments", stats -> stats.space().diskBytes()),
            new Definition(
                    "live-bytes",
                    "Size of the live records",
                    stats -> stats.space().liveBytes()),
            new Definition(
                    "bytes-written-total",
                    "Bytes appended by writes",
                    stats -> stats.commits().bytesWritten()),
            new Definition(
                    "merge-bytes-written-total",
                    "Bytes written by merges",
                    stats -> stats.merges().bytesWritten()),
            new Definition(
                    "write-stall-ns-total",
                    "Time for which writes were throttled, in nanoseconds",
                    stats -> stats.backPressure().totalNanos()),
            new Definition(
                    "cache-bytes",
                    "Off-heap memory of the cache that all stores share",
                    stats -> stats.cache().bytes()),
            new Definition(
                    "cache-hits-total",
                    "Records taken from the cache",
                    stats -> stats.cache().hits()),
            new Definition(
                    "disk-reads-total",
                    "Records read from the disk",
                    stats -> stats.cache().diskReads()),
            new Definition(
                    "disk-rereads-total",
                    "Records read from the disk again within 1 GiB of such reads, estimated",
                    stats -> stats.cache().repeatedDiskReads()),
            new Definition(
                    "open-snapshots",
                    "Open iterators that have outlived a write",
                    stats -> stats.snapshots().open()));

    private StoreMetrics() {}

    /** Registers the metrics, and returns the action that removes them. */
    static Runnable register(String store, Storage storage, StateStoreContext context) {
        List<Runnable> removals = new ArrayList<>();
        for (Definition metric : ALL) {
            Gauge<Long> gauge = (config, now) -> {
                Stats stats = storage.stats();
                return stats == null ? 0 : metric.value().applyAsLong(stats);
            };
            removals.add(
                    KafkaInternals.addGauge(context, store, "stave-" + metric.name(), metric.description(), gauge));
        }
        return () -> removals.forEach(Runnable::run);
    }
}
