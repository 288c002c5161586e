package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.RecoveryProtocol.LeadAlone;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.ReplicaProtocol;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.Offspring;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** What can be done about shards and their replicas. */
sealed interface ShardStep extends Step {

    /** Nothing, until something is so that was begun, or may come by itself. */
    record Wait() implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Notes which shards there are to be. */
    record Save(ShardMap map, String message) implements ShardStep {
        @Override
        public CompletableFuture<Outcome> take(Cluster cluster) {
            Condition unchanged = map.version() == 0 ? Condition.ABSENT : Condition.version(map.version());
            Command put = new Command.Put(ShardMap.KEY, map.encode(), null, Value.NEVER, unchanged, false);
            return cluster.execute(GroupContext.HOME, Transaction.of(put));
        }
    }

    /**
     * Has a shard give slots to a new one, which its members then make of their data. Where the cluster has gone on
     * without nodes that were lost, a shard may have forgotten it, though the map has not.
     *
     * @param voters of the shard, who are to vote in the new one too
     * @param learners likewise
     * @param inherits as in {@link Command.Divide}
     */
    record Give(int from, int into, Slots slots, List<PeerId> voters, List<PeerId> learners, boolean inherits)
            implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            List<String> names =
                    List.of(new Configuration(voters, learners).toString().split(","));
            return cluster.execute(from, Transaction.of(new Command.Divide(into, slots, names, inherits)))
                    .thenAccept(outcome -> {
                        if (!outcome.result().done()) {
                            throw new ServiceException(
                                    Reason.UNAVAILABLE, "shard " + from + " does not have the slots " + slots);
                        }
                    });
        }
    }

    /** Does one thing when another one is done. */
    record Both(Step first, Step then) implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return first.take(cluster).thenCompose(done -> then.take(cluster));
        }
    }

    /** Lets a shard forget one that was made of its data. */
    record Forget(int parent, int made) implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.execute(parent, Transaction.of(new Command.Delete(Offspring.key(made))));
        }
    }

    /** Has a node begin with an empty replica. */
    record Host(Endpoint node, int shard) implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return new Ask(node, ReplicaProtocol.HOST, shard, cluster.newName(node)).take(cluster);
        }

        @Override
        public String message() {
            return "shard " + shard + " gets a replica on " + node;
        }
    }

    /** Sends a node one of the requests of {@link ReplicaProtocol}. */
    record Ask(Endpoint node, ControlRpc<ReplicaChange, ?> what, int shard, PeerId replica) implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.ask(node, what, new ReplicaChange(shard, replica, false));
        }

        @Override
        public String message() {
            return what.equals(ReplicaProtocol.REMOVE)
                    ? "the replica of shard " + shard + " on " + replica.getEndpoint() + " is given up"
                    : "";
        }
    }

    /** Has the leader of a shard send the data to a replica, which does not vote. */
    record Feed(Endpoint leader, int shard, PeerId replica) implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.ask(leader, ReplicaProtocol.ADD, new ReplicaChange(shard, replica, true));
        }
    }

    /** Has a group go on with one member, which has the most; the others get its data, and do not vote yet. */
    record GoOn(int shard, PeerId member, List<PeerId> others) implements ShardStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.ask(
                    member.getEndpoint(), RecoveryProtocol.LEAD_ALONE, new LeadAlone(shard, NodeFile.names(others)));
        }

        @Override
        public String message() {
            return GroupContext.title(shard) + " goes on with what " + member.getEndpoint() + " has";
        }
    }
}
