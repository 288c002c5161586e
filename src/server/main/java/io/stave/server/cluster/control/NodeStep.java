package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.Regions;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The controller's {@link Step}s that change the cluster's nodes, such as adding, promoting or removing one. They run
 * on the cluster leader.
 */
sealed interface NodeStep extends Step {

    /** Adds a node as a learner, so that no write waits for it while it catches up. */
    record Add(PeerId member) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.addLearner(member);
        }

        @Override
        public String message() {
            return "adding " + member.getEndpoint() + " to the cluster";
        }
    }

    /**
     * Removes a node permanently.
     *
     * @param why the rest of a log message that starts with the node's address
     */
    record Remove(PeerId member, String why) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.remove(member);
        }

        @Override
        public String message() {
            return member.getEndpoint() + why;
        }
    }

    /**
     * Promotes a learner or demotes a voter. JRaft has no such operation, so the member is removed and added back in
     * its new role. {@link Regions#changing} keeps it from mistaking this for its removal, and lets a new leader finish
     * the change.
     */
    record ChangeRole(PeerId member, boolean votes) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return new SaveRegions(cluster.regions().changing(member.toString()))
                    .execute(cluster)
                    .thenCompose(noted -> cluster.remove(member))
                    .thenCompose(removed -> new FinishRoleChange(member, votes).execute(cluster));
        }

        @Override
        public String message() {
            return member.getEndpoint()
                    + (votes
                            ? " has caught up and is now a voter"
                            : " has the data but does not vote, because it is not in the primary region");
        }
    }

    /**
     * Adds back a member that was removed for a role change. If it cannot be added as a voter, it becomes a learner.
     */
    record FinishRoleChange(PeerId member, boolean votes) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            CompletableFuture<@Nullable Void> in = cluster.members().contains(member)
                    ? CompletableFuture.completedFuture(null)
                    : votes
                            ? cluster.add(member).exceptionallyCompose(failure -> cluster.addLearner(member))
                            : cluster.addLearner(member);
            return in.thenCompose(added -> new SaveRegions(cluster.regions().changing("")).execute(cluster));
        }
    }

    /** Stores the nodes' regions and the primary region. */
    record SaveRegions(Regions regions) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            Condition unchanged = regions.version() == 0 ? Condition.ABSENT : Condition.version(regions.version());
            Put put = new Put(Regions.KEY, regions.encode(), null, Value.NEVER, unchanged, false);
            return cluster.execute(GroupContext.HOME, ServiceTransaction.of(put))
                    .thenAccept(outcome -> {
                        if (!outcome.result().done()) {
                            throw new ServiceException(
                                    Reason.BUSY, "the regions are being changed concurrently; try again");
                        }
                    });
        }
    }

    /** Transfers leadership because this node is about to lose its vote. Waits for the writes in flight. */
    record TransferLeadership(PeerId next) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            cluster.transferLeadership(next);
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Stores the feature version that all nodes support; see {@link FeatureVersions}. */
    record RaiseFeatureVersion(int featureVersion) implements NodeStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.execute(GroupContext.HOME, FeatureVersionPlanner.storeVersion(featureVersion));
        }
    }
}
