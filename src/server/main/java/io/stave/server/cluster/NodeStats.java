package io.stave.server.cluster;

import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.StoreHealth;
import io.stave.server.replica.Replica;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Aggregates the statistics of all replicas on a node as if they were one store: sums, or the maximum or worst where a
 * sum is meaningless. Counters stay monotonic as replicas come and go and their stores are reopened.
 */
final class NodeStats {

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
                ended = ended == null ? stats : StatsSum.withClosed(ended, stats);
            }
        });
        latest = open;
        return open.values().stream()
                .reduce(StatsSum::of)
                .map(all -> ended == null ? all : StatsSum.withClosed(all, ended))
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
}
