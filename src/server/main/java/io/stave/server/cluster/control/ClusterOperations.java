package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The primitive operations through which a {@link Step} changes the cluster. They run on the cluster leader, which is
 * the leader of the home group (the Raft group of all nodes).
 */
interface ClusterOperations extends ControlClient {

    /** Executes a transaction in a group, and completes when it is committed. */
    CompletableFuture<Outcome> execute(int group, ServiceTransaction transaction);

    /** Gives the replicas of a shard a limited time to shorten the pause of its split. Never fails. */
    CompletableFuture<?> prepareSplit(int shard, List<PeerId> replicas);

    /** A fresh peer id for a replica on a node. */
    PeerId newPeerId(Endpoint node);

    /** The members of the home group. */
    List<PeerId> members();

    /** The regions record of the home group. */
    Regions regions();

    /** Adds a voter to the home group, once it has caught up. */
    CompletableFuture<@Nullable Void> add(PeerId node);

    /** Adds a learner to the home group. */
    CompletableFuture<@Nullable Void> addLearner(PeerId node);

    /** Removes a voter or learner from the home group. */
    CompletableFuture<@Nullable Void> remove(PeerId node);

    /** Transfers leadership of the home group, after the writes in flight have completed. */
    void transferLeadership(PeerId next);
}
