package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.wire.ControlClient;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The cluster as a {@link Step} changes it, on the node that leads the group of all nodes. */
interface Cluster extends ControlClient {

    /** Has a group carry out a transaction; completes when a majority has it. */
    CompletableFuture<Outcome> execute(int group, Transaction transaction);

    /** A name for a replica on a node, which none there has had. */
    PeerId newName(Endpoint node);

    /** Who is in the group of all nodes. */
    List<PeerId> members();

    /** Where the nodes are, as it is noted there. */
    Regions regions();

    /** Takes a node into that group as one that votes, when it has all data. */
    CompletableFuture<@Nullable Void> add(PeerId node);

    /** Takes a node into that group as one that only gets the data. */
    CompletableFuture<@Nullable Void> addLearner(PeerId node);

    /** Takes a node out of that group, whether it votes or not. */
    CompletableFuture<@Nullable Void> remove(PeerId node);

    /** Has another node lead that group, when the writes under way are answered. */
    void handOver(PeerId next);
}
