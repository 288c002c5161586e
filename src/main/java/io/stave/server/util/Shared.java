package io.stave.server.util;

import io.stave.StoreHealth;
import io.stave.server.metrics.Requests;
import io.stave.server.service.KeyValueService;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * What the protocols share.
 *
 * @param service where the data is
 * @param access who may do what
 * @param quotas how much a namespace may ask for
 * @param memory what requests may hold at a time
 * @param requests where each request is counted when it ends
 * @param figures all figures, as Prometheus reads them
 * @param stopping whether the server is about to stop: it still answers, but wants no new clients
 * @param warnings what somebody should look after though requests are carried out
 */
public record Shared(
        KeyValueService service,
        Access access,
        Quotas quotas,
        Memory memory,
        Requests requests,
        Supplier<String> figures,
        AtomicBoolean stopping,
        Supplier<List<String>> warnings) {

    /** {@return why no requests should be sent here now; none if the server is ready} */
    public List<String> reasonsToWait() {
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
