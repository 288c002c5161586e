package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** The {@link ClusterOperations} implementation for a running node. */
record LiveClusterOperations(Shards shards, ControlPlane control) implements ClusterOperations {

    private RaftMember home() {
        return shards.home().member();
    }

    @Override
    public CompletableFuture<Outcome> execute(int group, ServiceTransaction transaction) {
        CompletableFuture<Outcome> done = shards.shard(group).execute(transaction, Consistency.QUORUM);
        return group != GroupContext.HOME
                ? done
                : done.whenComplete((outcome, failure) -> {
                    var unused = shards.refresh(); // The shard map may have changed.
                });
    }

    @Override
    public CompletableFuture<Struct> ask(Endpoint node, String what, Struct request) {
        return control.ask(node, what, request);
    }

    @Override
    public CompletableFuture<?> prepareSplit(int shard, List<PeerId> replicas) {
        return SplitPreparation.run(control, shard, replicas);
    }

    @Override
    public PeerId newPeerId(Endpoint node) {
        return new PeerId(node, ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE));
    }

    @Override
    public List<PeerId> members() {
        return home().members();
    }

    @Override
    public Regions regions() {
        return Regions.read(home().replica());
    }

    @Override
    public CompletableFuture<@Nullable Void> add(PeerId node) {
        return home().add(node);
    }

    @Override
    public CompletableFuture<@Nullable Void> addLearner(PeerId node) {
        return home().addLearner(node);
    }

    @Override
    public CompletableFuture<@Nullable Void> remove(PeerId node) {
        return home().remove(node);
    }

    @Override
    public void transferLeadership(PeerId next) {
        shards.home().resign(() -> home().transferLeadership(next, "it will no longer be a voter"), true);
    }
}
