package io.stave.server.cluster.route;

import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.route.ShardMap.Part;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Measures how far this node's change feed may lag behind the cluster. For each shard, it records the last time at
 * which the feed was confirmed to have every acknowledged write. Thread-safe.
 */
final class FeedLag {

    private final ShardSource shards;
    private final NodeHost machine;
    private final long created;

    /** By shard number, the start of the last catch-up that the shard's leader confirmed, in {@link NodeHost#nanos}. */
    private final Map<Integer, Long> confirmed = new ConcurrentHashMap<>();

    /** The shards whose leader did not confirm the last catch-up in time, and has not confirmed one since. */
    private final Set<Integer> lagging = ConcurrentHashMap.newKeySet();

    FeedLag(ShardSource shards, NodeHost machine) {
        this.shards = shards;
        this.machine = machine;
        this.created = machine.nanos();
    }

    /** Records that the feed has all writes that a shard acknowledged before {@code started}. */
    void confirm(int shard, long started) {
        confirmed.merge(shard, started, (a, b) -> a - b > 0 ? a : b);
        lagging.remove(shard);
    }

    boolean isLagging(int shard) {
        return lagging.contains(shard);
    }

    /** Ends the catch-up that began at {@code started}, and returns the highest lag of any shard in milliseconds. */
    long finish(long started) {
        long highest = 0;
        for (Part part : shards.map().shards()) {
            Long last = confirmed.get(part.number());
            if (last == null || last - started < 0) {
                lagging.add(part.number());
                long nanos = machine.nanos() - (last == null ? created : last);
                highest = Math.max(highest, Math.max(1, millis(part, TimeUnit.NANOSECONDS.toMillis(nanos))));
            }
        }
        return highest;
    }

    /** A local replica also counts other reads, and the time before this process started. */
    private long millis(Part part, long sinceConfirmed) {
        LocalShard local = shards.local(part.number());
        return local != null && local.isMember() ? local.freshness().lag() : sinceConfirmed;
    }
}
