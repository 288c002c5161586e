package io.stave.server.cluster.handoff;

import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Key;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Kept writes that a later write has replaced in the log, but perhaps not yet in this node's replica. Reads at
 * {@code one} show them meanwhile, for the replica has a still older value. They are only in memory, so that none is
 * delivered over the later write.
 */
final class OvertakenWrites {

    /** The disk keeps far more than fits into the heap; beyond this, reads see what the replica has. */
    private static final long MOST_BYTES = HeapBudget.OVERTAKEN_WRITES.bytes();

    private static final int OVERHEAD = 1_024;
    private static final int PAUSE_MILLIS = 1_000;

    private final BooleanSupplier isMember;
    private final Map<Key, Item> items = new ConcurrentHashMap<>();
    private final AtomicLong bytes = new AtomicLong();

    /**
     * Creates it.
     *
     * @param isMember whether this node belongs to the cluster, and its data can be trusted
     */
    OvertakenWrites(BooleanSupplier isMember) {
        this.isMember = isMember;
    }

    @Nullable
    Item get(Key key) {
        return items.get(key);
    }

    /** Holds a write until a replica has all that is acknowledged now. */
    void add(Item item, LocalShard shard) {
        if (bytes.addAndGet(size(item)) > MOST_BYTES) {
            bytes.addAndGet(-size(item));
            return;
        }
        items.put(item.write().key(), item);
        removeWhenUpToDate(item, shard);
    }

    private void removeWhenUpToDate(Item item, LocalShard shard) {
        var unused = shard.upToDate().whenComplete((replica, failure) -> {
            if (failure != null && shard.isMember() && isMember.getAsBoolean()) {
                shard.machine().after(PAUSE_MILLIS, () -> removeWhenUpToDate(item, shard));
            } else {
                items.remove(item.write().key(), item);
                bytes.addAndGet(-size(item));
            }
        });
    }

    private static long size(Item item) {
        return item.write().bytes() + OVERHEAD;
    }
}
