package io.stave.server.cluster.route;

import io.stave.server.cluster.group.GroupReachability;
import io.stave.server.cluster.handoff.HandOffService;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The operations of {@link KeyValueService} on one shard, whether its replicas are local or remote. Requests for keys
 * that it no longer owns fail with {@link Reason#MOVED}.
 */
public interface ShardHandle {

    CompletableFuture<@Nullable Value> get(NamespacedKey key, Consistency consistency, Deadline deadline);

    /**
     * A write at {@link Consistency#ONE} is abandoned if the shard is unreachable, so that {@link HandOffService} can
     * take over.
     */
    CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency, Deadline deadline);

    /** Executes an internal transaction with the default deadline. */
    default CompletableFuture<Outcome> execute(ServiceTransaction transaction, Consistency consistency) {
        return execute(transaction, consistency, Deadline.ofRequest(machine()));
    }

    /** This node's host, whose clock measures deadlines. */
    NodeHost machine();

    /** Runs procedures on the shard's leader; see {@link KeyValueService#call}. */
    CompletableFuture<CallResult> call(List<Procedure.Call> calls, Deadline deadline);

    /** The shard's reachability, which {@link #execute} checks at {@link Consistency#ONE}. */
    GroupReachability contact();

    <T> CompletableFuture<T> ask(ShardQuery<T> query, Consistency consistency, Deadline deadline);

    /** Opens a chunked value returned by {@link #get} or {@link #execute}. */
    Download open(Value value);

    /**
     * Completes with the number of replicas that have all acknowledged writes; see {@link KeyValueService#replicas(int,
     * long)}.
     */
    CompletableFuture<Integer> confirmed(int wanted, long millis);
}
