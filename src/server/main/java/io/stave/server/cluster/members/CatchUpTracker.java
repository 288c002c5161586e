package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Detects whether a shard replica keeps up with its leader. It compares the nodes' reported positions a few seconds
 * apart, because the two nodes' reports are up to two seconds old and not simultaneous. Not thread-safe.
 *
 * <p>Progress is counted in steps of {@link #STEP_BYTES} or {@link #STEP_ENTRIES}, so that a replica that barely
 * advances counts as stalled. One step per {@link #TIMEOUT_SECONDS} is about 2 Mbit/s, a fifth of the minimum bandwidth
 * between nodes.
 */
public final class CatchUpTracker {

    public static final int TIMEOUT_SECONDS = 30;

    private static final long STEP_BYTES = 8 << 20;
    private static final long STEP_ENTRIES = 1_000;

    /** The assumed minimum rate at which a replica verifies and opens a snapshot. It receives nothing meanwhile. */
    private static final long LOAD_BYTES_PER_SECOND = 16 << 20;

    private static final int HISTORY = 5;

    private final Deque<ShardView> views = new ArrayDeque<>();
    private ShardView now = new ShardView(List.of(), List.of(), Map.of());
    private ShardView earlier = now;

    /** Called once per second. */
    public void observe(ShardView view) {
        views.addLast(view);
        earlier = views.size() < HISTORY ? views.getFirst() : views.removeFirst();
        now = view;
    }

    /** Whether a replica lacks entries that its leader had applied some seconds ago. */
    public boolean isBehind(int shard, PeerId member) {
        ShardState leader = earlier.leader(shard);
        ShardState replica = replica(now, shard, member);
        return leader != null && now.leader(shard) != null && (replica == null || replica.applied() < leader.applied());
    }

    /** Whether it is behind and has not completed a step. Never true if its release does not report progress. */
    public boolean isStalled(int shard, PeerId member) {
        ShardState before = replica(earlier, shard, member);
        ShardState after = replica(now, shard, member);
        return isBehind(shard, member)
                && (before == null
                        || after == null
                        || (after.received() != ShardState.UNKNOWN
                                && after.received() / STEP_BYTES == before.received() / STEP_BYTES
                                && after.applied() / STEP_ENTRIES == before.applied() / STEP_ENTRIES));
    }

    /** {@return the seconds that a replica may additionally stall while it loads a snapshot} */
    public static long loadSeconds(ShardView view, int shard, PeerId member) {
        ShardState leader = view.leader(shard);
        ShardState replica = replica(view, shard, member);
        // What a voter has received is mostly old entries.
        long received = replica == null || view.voters(shard).contains(member) ? 0 : replica.received();
        return Math.max(leader == null ? 0 : leader.bytes(), received) / LOAD_BYTES_PER_SECOND;
    }

    private static @Nullable ShardState replica(ShardView view, int shard, PeerId member) {
        return view.replica(member.getEndpoint(), shard)
                .filter(replica -> replica.name().equals(member))
                .orElse(null);
    }
}
