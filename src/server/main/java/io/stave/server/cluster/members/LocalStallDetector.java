package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Detects a shard replica on this node that is behind its leader and makes no progress, so that the node can report the
 * problem. It does so after half the timeout at which the controller replaces the replica.
 */
final class LocalStallDetector {

    private final Endpoint self;
    private final CatchUpTracker catchUp = new CatchUpTracker();

    /** By shard. */
    private Map<Integer, Integer> stalledSeconds = Map.of();

    private volatile @Nullable String stall;

    LocalStallDetector(Endpoint self) {
        this.self = self;
    }

    /** Called once per second, by one thread. */
    void observe(ShardView view) {
        catchUp.observe(view);
        Map<Integer, Integer> seconds = new HashMap<>();
        String problem = null;
        for (ShardState own : view.replicas().getOrDefault(self, List.of())) {
            int number = own.number();
            if (view.all(number).contains(own.name()) && catchUp.isStalled(number, own.name())) {
                int stalled = stalledSeconds.getOrDefault(number, 0) + 1;
                seconds.put(number, stalled);
                if (stalled
                        > CatchUpTracker.TIMEOUT_SECONDS / 2 + CatchUpTracker.loadSeconds(view, number, own.name())) {
                    problem = "this node's replica of shard " + number + " is behind and makes no progress";
                }
            }
        }
        stalledSeconds = seconds;
        stall = problem;
    }

    /** {@return which replica fails to catch up; null if none does} */
    @Nullable
    String stall() {
        return stall;
    }
}
