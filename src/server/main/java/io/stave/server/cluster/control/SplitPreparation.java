package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.wire.ControlClient;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Waits until the replicas of a shard have updated their keydir images. Otherwise, clients would wait during the split
 * while the new shard replays millions of records. It only saves time, so a slow or failing replica is ignored.
 */
final class SplitPreparation {

    /** Leaves part of the {@link Controller}'s step timeout to the split itself. */
    private static final int TIMEOUT_SECONDS = 20;

    private static final Executor AFTER_POLL_INTERVAL = CompletableFuture.delayedExecutor(250, TimeUnit.MILLISECONDS);

    private SplitPreparation() {}

    static CompletableFuture<?> run(ControlClient control, int shard, List<PeerId> replicas) {
        return CompletableFuture.allOf(replicas.stream()
                .map(replica -> {
                    CompletableFuture<Boolean> ended = new CompletableFuture<>();
                    poll(control, new ReplicaChange(shard, replica, false), ended);
                    return ended.completeOnTimeout(true, TIMEOUT_SECONDS, TimeUnit.SECONDS);
                })
                .toArray(CompletableFuture<?>[]::new));
    }

    private static void poll(ControlClient control, ReplicaChange request, CompletableFuture<Boolean> ended) {
        var unused = control.ask(request.replica().getEndpoint(), ReplicaProtocol.PREPARE_SPLIT, request)
                .whenComplete((response, failure) -> {
                    if (failure != null || response.done()) {
                        ended.complete(true);
                    } else if (!ended.isDone()) {
                        AFTER_POLL_INTERVAL.execute(() -> poll(control, request, ended));
                    }
                });
    }
}
