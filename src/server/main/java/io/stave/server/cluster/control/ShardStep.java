package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.RecoveryProtocol.LeadAlone;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupMembers;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The controller's {@link Step}s that change shards, such as splitting one, or adding or removing a replica. */
sealed interface ShardStep extends Step {

    /** Does nothing, while the planner waits for a change in progress or a condition that may clear by itself. */
    record Wait() implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Stores the shard map, unless it has changed concurrently. */
    record SaveMap(ShardMap map, String message) implements ShardStep {
        @Override
        public CompletableFuture<Outcome> execute(ClusterOperations cluster) {
            Condition unchanged = map.version() == 0 ? Condition.ABSENT : Condition.version(map.version());
            Command put = new Command.Put(ShardMap.KEY, map.encode(), null, Value.NEVER, unchanged, false);
            return cluster.execute(GroupContext.HOME, ServiceTransaction.of(put));
        }
    }

    /**
     * Moves slots from a shard to a new one, whose replicas the members then create from their local data. It may be
     * repeated after a recovery, in which the shard can lose a split that the map still records.
     *
     * @param voters the shard's voters, which become those of the new shard
     * @param learners the shard's learners, which become those of the new shard
     * @param inherits see {@link Command.SplitShard}
     */
    record Split(int from, int into, Slots slots, List<PeerId> voters, List<PeerId> learners, boolean inherits)
            implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            List<String> names = new GroupMembers(voters, learners).names();
            ServiceTransaction split = ServiceTransaction.of(new Command.SplitShard(into, slots, names, inherits));
            return cluster.prepareSplit(from, voters)
                    .thenCompose(prepared -> cluster.execute(from, split))
                    .thenAccept(outcome -> {
                        if (!outcome.result().done()) {
                            throw new ServiceException(
                                    Reason.UNAVAILABLE, "shard " + from + " does not own the slots " + slots);
                        }
                    });
        }
    }

    /** Executes two steps in order. */
    record Sequence(Step first, Step then) implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return first.execute(cluster).thenCompose(done -> then.execute(cluster));
        }
    }

    /** Deletes a parent's record of a child shard whose replicas all exist. */
    record ForgetChild(int parent, int made) implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.execute(parent, ServiceTransaction.of(new Command.Delete(ChildShard.key(made))));
        }
    }

    /** Creates an empty replica on a node. */
    record CreateReplica(Endpoint node, int shard) implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return new ReplicaRequest(node, ReplicaProtocol.HOST, shard, cluster.newPeerId(node)).execute(cluster);
        }

        @Override
        public String message() {
            return "shard " + shard + " gets a replica on " + node;
        }
    }

    /** Sends a node one of the requests of {@link ReplicaProtocol}. */
    record ReplicaRequest(Endpoint node, ControlRpc<ReplicaChange, ?> what, int shard, PeerId replica)
            implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.ask(node, what, new ReplicaChange(shard, replica, false));
        }

        @Override
        public String message() {
            return what.equals(ReplicaProtocol.REMOVE)
                    ? "the replica of shard " + shard + " on " + replica.getEndpoint() + " is being removed"
                    : "";
        }
    }

    /** Asks a shard's leader to add a replica as a learner. */
    record AddLearner(Endpoint leader, int shard, PeerId replica) implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.ask(leader, ReplicaProtocol.ADD, new ReplicaChange(shard, replica, true));
        }
    }

    /** Makes a group's most up-to-date survivor its only voter, with the other survivors as learners. */
    record ForceSingleVoter(int shard, PeerId member, List<PeerId> others) implements ShardStep {
        @Override
        public CompletableFuture<?> execute(ClusterOperations cluster) {
            return cluster.ask(
                    member.getEndpoint(), RecoveryProtocol.LEAD_ALONE, new LeadAlone(shard, NodeFile.names(others)));
        }

        @Override
        public String message() {
            return GroupContext.displayName(shard) + " is recovered from the data on " + member.getEndpoint();
        }
    }
}
