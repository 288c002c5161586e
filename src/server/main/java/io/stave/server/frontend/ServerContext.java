package io.stave.server.frontend;

import io.stave.StoreHealth;
import io.stave.server.access.AccessControl;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.RateLimits;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.service.KeyValueService;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * The server-wide state shared by all protocol front ends.
 *
 * @param service the key-value service
 * @param access authentication and authorization
 * @param quotas the per-namespace rate limits
 * @param memory the memory budget for requests
 * @param requests the request metrics
 * @param metrics renders all metrics in the Prometheus format
 * @param stopping whether the server is draining: it still responds, but wants no new clients
 * @param warnings problems that need attention but do not prevent serving requests
 */
public record ServerContext(
        KeyValueService service,
        AccessControl access,
        RateLimits quotas,
        MemoryBudget memory,
        RequestMetrics requests,
        Supplier<String> metrics,
        AtomicBoolean stopping,
        Supplier<List<String>> warnings) {

    /** {@return the reasons why the server is not ready, or none if it is} */
    public List<String> notReadyReasons() {
        List<String> reasons = new ArrayList<>();
        if (stopping.get()) {
            reasons.add("the server is stopping");
        }
        if (access.isJoining()) {
            reasons.add("this node is joining the cluster, and does not know its tokens yet");
        }
        StoreHealth health = service.health();
        if (!health.ready()) {
            reasons.addAll(health.problems().isEmpty() ? List.of(health.describe()) : health.problems());
        }
        return reasons;
    }
}
