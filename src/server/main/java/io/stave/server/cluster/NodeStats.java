package io.stave.server.cluster;

import io.stave.Distribution;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreHealth;
import io.stave.server.replica.Replica;
import java.time.Duration;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Aggregates the statistics of all replicas on a node as if they were one store: sums, or the maximum or worst where a
 * sum is meaningless. Counters stay monotonic as replicas come and go and their stores are reopened.
 */
final class NodeStats {

    private static final RecoveryReport NO_RECOVERY = new RecoveryReport(
            Duration.ZERO, false, true, 0, false, null, 0, 0, 0, 0, 0, List.of(), List.of(), List.of(), List.of());

    private final Supplier<List<Replica>> replicas;

    // Guarded by this.

    /** The statistics of the stores that were open at the last call. */
    private IdentityHashMap<Stave, Stats> latest = new IdentityHashMap<>();

    /** The accumulated counters of closed stores; null if there are none. */
    private @Nullable Stats ended;

    /**
     * Creates the aggregate.
     *
     * @param replicas supplies the node's current replicas, at least one
     */
    NodeStats(Supplier<List<Replica>> replicas) {
        this.replicas = replicas;
    }

    /** The aggregated statistics; null if no store is open. */
    synchronized @Nullable Stats get() {
        IdentityHashMap<Stave, Stats> open = new IdentityHashMap<>();
        for (Replica replica : replicas.get()) {
            try {
                Stave store = replica.store();
                open.put(store, store.peekStats());
            } catch (StoreClosedException e) {
                // The store is being reopened.
            }
        }
        latest.forEach((opened, stats) -> {
            if (!open.containsKey(opened)) {
                ended = ended == null ? countersOnly(stats) : sum(ended, countersOnly(stats));
            }
        });
        latest = open;
        return open.values().stream()
                .reduce(NodeStats::sum)
                .map(all -> ended == null ? all : sum(all, ended))
                .orElse(null);
    }

    /** The health of the least healthy store. */
    StoreHealth health() {
        return replicas.get().stream()
                .map(Replica::health)
                .min(Comparator.comparing(StoreHealth::live)
                        .thenComparing(StoreHealth::writable)
                        .thenComparing(StoreHealth::ready))
                .orElseThrow();
    }

    /** Keeps the counters of a closed store and zeroes its gauges. */
    private static Stats countersOnly(Stats of) {
        return new Stats(
                of.time(),
                0,
                0,
                of.lastVersion(),
                new Stats.Space(0, 0, 0, 0, 0, 0, 0),
                new Stats.Blobs(0, 0, 0),
                new Stats.Keydir(0, 0),
                new Stats.Operations(
                        of.operations().puts(),
                        of.operations().deletes(),
                        of.operations().batches(),
                        of.operations().hits(),
                        of.operations().misses(),
                        0),
                new Stats.Commits(
                        of.commits().bytesWritten(),
                        countersOnly(of.commits().groupRecords()),
                        countersOnly(of.commits().forceNanos())),
                new Stats.Merges(
                        of.merges().count(),
                        false,
                        of.merges().bytesRead(),
                        of.merges().bytesWritten()),
                new Stats.Snapshots(0, 0, 0),
                new Stats.BackPressure(0, of.backPressure().totalNanos()),
                List.of(),
                NO_RECOVERY);
    }

    private static Distribution countersOnly(Distribution of) {
        return new Distribution(of.count(), of.mean(), 0, 0, 0);
    }

    private static Stats sum(Stats a, Stats b) {
        List<SegmentStats> segments =
                Stream.concat(a.segments().stream(), b.segments().stream()).toList();
        return new Stats(
                a.time().isAfter(b.time()) ? a.time() : b.time(),
                Math.max(a.uptimeNanos(), b.uptimeNanos()),
                a.keys() + b.keys(),
                Math.max(a.lastVersion(), b.lastVersion()),
                sum(a.space(), b.space()),
                new Stats.Blobs(
                        a.blobs().count() + b.blobs().count(),
                        a.blobs().bytes() + b.blobs().bytes(),
                        a.blobs().pinnedBytes() + b.blobs().pinnedBytes()),
                new Stats.Keydir(
                        a.keydir().bytes() + b.keydir().bytes(),
                        Math.max(a.keydir().load(), b.keydir().load())),
                sum(a.operations(), b.operations()),
                new Stats.Commits(
                        a.commits().bytesWritten() + b.commits().bytesWritten(),
                        sum(a.commits().groupRecords(), b.commits().groupRecords()),
                        sum(a.commits().forceNanos(), b.commits().forceNanos())),
                new Stats.Merges(
                        a.merges().count() + b.merges().count(),
                        a.merges().running() || b.merges().running(),
                        a.merges().bytesRead() + b.merges().bytesRead(),
                        a.merges().bytesWritten() + b.merges().bytesWritten(),
                        Math.max(a.merges().slowestDeletionNanos(), b.merges().slowestDeletionNanos())),
                new Stats.Snapshots(
                        a.snapshots().open() + b.snapshots().open(),
                        Math.max(a.snapshots().oldestNanos(), b.snapshots().oldestNanos()),
                        a.snapshots().undoBytes() + b.snapshots().undoBytes()),
                new Stats.BackPressure(
                        Math.max(a.backPressure().delayNanos(), b.backPressure().delayNanos()),
                        a.backPressure().totalNanos() + b.backPressure().totalNanos()),
                segments,
                Stream.of(a.recovery(), b.recovery())
                        .max(Comparator.comparingInt(
                                        (RecoveryReport one) -> one.cuts().size())
                                .thenComparing(RecoveryReport::duration))
                        .orElseThrow(),
                new Stats.RangeIndex(
                        a.rangeIndex().bytes() + b.rangeIndex().bytes(),
                        Math.max(a.rangeIndex().limit(), b.rangeIndex().limit())),
                new Stats.Sizes(
                        a.sizes().spaces() + b.sizes().spaces(),
                        a.sizes().bytes() + b.sizes().bytes()),
                sum(a.transactions(), b.transactions()),
                a.unfinishedDrops() + b.unfinishedDrops());
    }

    private static Stats.Transactions sum(Stats.Transactions a, Stats.Transactions b) {
        return new Stats.Transactions(
                a.commits() + b.commits(),
                a.conflicts() + b.conflicts(),
                a.queuedNanos() + b.queuedNanos(),
                a.timeouts() + b.timeouts(),
                a.open() + b.open(),
                Math.max(a.oldestNanos(), b.oldestNanos()));
    }

    private static Stats.Space sum(Stats.Space a, Stats.Space b) {
        return new Stats.Space(
                a.diskBytes() + b.diskBytes(),
                a.liveBytes() + b.liveBytes(),
                a.deadBytes() + b.deadBytes(),
                a.expiredBytes() + b.expiredBytes(),
                a.tombstoneBytes() + b.tombstoneBytes(),
                a.mappedBytes() + b.mappedBytes(),
                a.pinnedBytes() + b.pinnedBytes(),
                a.linkedBytes() + b.linkedBytes());
    }

    private static Stats.Operations sum(Stats.Operations a, Stats.Operations b) {
        return new Stats.Operations(
                a.puts() + b.puts(),
                a.deletes() + b.deletes(),
                a.batches() + b.batches(),
                a.hits() + b.hits(),
                a.misses() + b.misses(),
                a.asyncBytesInFlight() + b.asyncBytesInFlight());
    }

    /** The samples are integers. Without rounding, their sum could decrease slightly when a store is closed. */
    private static Distribution sum(Distribution a, Distribution b) {
        long count = a.count() + b.count();
        long sum = Math.round(a.mean() * a.count()) + Math.round(b.mean() * b.count());
        return new Distribution(
                count,
                count == 0 ? 0 : (double) sum / count,
                Math.max(a.median(), b.median()),
                Math.max(a.p99(), b.p99()),
                Math.max(a.max(), b.max()));
    }
}
