package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.Regions;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import io.stave.server.service.Value;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** What can be done about the nodes of the cluster: the group of all nodes has them as members. This node leads it. */
sealed interface NodeStep extends Step {

    /** Has a node get all data. It does not vote yet, so that nobody waits for it, whatever happens to it. */
    record Add(PeerId member) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.addLearner(member);
        }

        @Override
        public String message() {
            return "adding " + member.getEndpoint() + " to the cluster";
        }
    }

    /**
     * Takes a node out of the cluster for good.
     *
     * @param why continues a sentence that begins with its address
     */
    record Remove(PeerId member, String why) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.remove(member);
        }

        @Override
        public String message() {
            return member.getEndpoint() + why;
        }
    }

    /**
     * Has a member begin or end to vote. The engine knows no such change: it leaves the group, and comes back as the
     * other. {@link Regions#changing} keeps it from taking that for its removal, and has the next leader go on.
     */
    record Change(PeerId member, boolean votes) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return new Save(cluster.regions().changing(member.toString()))
                    .take(cluster)
                    .thenCompose(noted -> cluster.remove(member))
                    .thenCompose(removed -> new Return(member, votes).take(cluster));
        }

        @Override
        public String message() {
            return member.getEndpoint()
                    + (votes
                            ? " has the data, and votes from now on"
                            : " has the data and does not vote, for it is not in the primary region");
        }
    }

    /** Has a member come back that was taken out of the group to change it. One that is lost by now does not vote. */
    record Return(PeerId member, boolean votes) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            CompletableFuture<@Nullable Void> in = cluster.members().contains(member)
                    ? CompletableFuture.completedFuture(null)
                    : votes
                            ? cluster.add(member).exceptionallyCompose(failure -> cluster.addLearner(member))
                            : cluster.addLearner(member);
            return in.thenCompose(added -> new Save(cluster.regions().changing("")).take(cluster));
        }
    }

    /** Notes where the nodes are, and which region is the primary one. */
    record Save(Regions regions) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            Condition unchanged = regions.version() == 0 ? Condition.ABSENT : Condition.version(regions.version());
            Put put = new Put(Regions.KEY, regions.encode(), null, Value.NEVER, unchanged, false);
            return cluster.execute(GroupContext.HOME, Transaction.of(put)).thenAccept(outcome -> {
                if (!outcome.result().done()) {
                    throw new ServiceException(
                            Reason.BUSY, "the regions are being changed by somebody else; try again");
                }
            });
        }
    }

    /** Has another node lead, for this one is to vote no more. Waits until the writes under way are answered. */
    record HandOver(PeerId next) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            cluster.handOver(next);
            return CompletableFuture.completedFuture(null);
        }
    }

    /** Notes that all nodes can read the {@link Forms} up to a number. */
    record Agree(int forms) implements NodeStep {
        @Override
        public CompletableFuture<?> take(Cluster cluster) {
            return cluster.execute(GroupContext.HOME, FormAgreement.note(forms));
        }
    }
}
