package io.stave.server.cluster.handoff;

import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.NamespacedKey;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps reads at consistency {@code one} from going back in time. When the leader rejects a hand-off (a write queued
 * while it was unreachable) because the key has a newer write, the local replica may not have that write yet, and its
 * value is older than the hand-off that clients have already read. Reads therefore return the hand-off until the
 * replica has caught up. It is kept only in memory, so that it can never be delivered again.
 */
final class SupersededHandOffs {

    /** The on-disk queue can be far larger than the heap. Beyond this limit, reads see the replica's value. */
    private static final long MAX_BYTES = HeapBudget.SUPERSEDED_HAND_OFFS.bytes();

    private static final int OVERHEAD = 1_024;
    private static final int RETRY_DELAY_MILLIS = 1_000;

    private final BooleanSupplier isMember;
    private final Map<NamespacedKey, Item> items = new ConcurrentHashMap<>();
    private final AtomicLong bytes = new AtomicLong();

    /**
     * Creates an empty set.
     *
     * @param isMember whether this node is a member and its data can be trusted
     */
    SupersededHandOffs(BooleanSupplier isMember) {
        this.isMember = isMember;
    }

    @Nullable
    Item get(NamespacedKey key) {
        return items.get(key);
    }

    /** Holds an item until the replica has applied everything acknowledged so far. */
    void add(Item item, LocalShard shard) {
        if (bytes.addAndGet(size(item)) > MAX_BYTES) {
            bytes.addAndGet(-size(item));
            return;
        }
        items.put(item.write().key(), item);
        removeWhenUpToDate(item, shard);
    }

    private void removeWhenUpToDate(Item item, LocalShard shard) {
        var unused = shard.upToDate().whenComplete((replica, failure) -> {
            if (failure != null && shard.isMember() && isMember.getAsBoolean()) {
                shard.machine().schedule(RETRY_DELAY_MILLIS, () -> removeWhenUpToDate(item, shard));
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
