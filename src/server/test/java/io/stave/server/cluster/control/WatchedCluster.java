package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.Simulation.Moment;
import io.stave.server.cluster.route.Regions;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A view of the cluster for one step. Reports a {@link Moment} before the step's first action and after each action, so
 * that a step with several actions can be interrupted between them.
 */
final class WatchedCluster implements ClusterOperations {

    private final SimulatedNode node;
    private final ClusterOperations cluster;
    private final Step step;
    private boolean hasBegun;

    WatchedCluster(SimulatedNode node, Step step) {
        this.node = node;
        this.cluster = node.controller;
        this.step = step;
    }

    /** Runs one action on a node. A kill or pause at one of its moments stops it there. */
    static <T> CompletableFuture<T> act(
            SimulatedNode node, Object what, boolean isFirst, Supplier<CompletableFuture<T>> action) {
        if (isFirst) {
            node.simulation.interrupter.accept(new Moment(node, what, false));
        }
        CompletableFuture<T> done = new CompletableFuture<>();
        node.whenRunning(() -> {
            var unused = action.get().whenComplete((value, failure) -> {
                node.simulation.interrupter.accept(new Moment(node, what, true));
                node.whenRunning(() -> {
                    boolean isTransfer = failure == null ? done.complete(value) : done.completeExceptionally(failure);
                });
            });
        });
        return done;
    }

    private <T> CompletableFuture<T> act(Supplier<CompletableFuture<T>> action) {
        boolean isFirst = !hasBegun;
        hasBegun = true;
        return act(node, step, isFirst, action);
    }

    @Override
    public CompletableFuture<Outcome> execute(int group, ServiceTransaction transaction) {
        return act(() -> cluster.execute(group, transaction));
    }

    @Override
    public CompletableFuture<Struct> ask(Endpoint to, String what, Struct request) {
        return act(() -> cluster.ask(to, what, request));
    }

    @Override
    public CompletableFuture<@Nullable Void> add(PeerId peer) {
        return act(() -> cluster.add(peer));
    }

    @Override
    public CompletableFuture<@Nullable Void> addLearner(PeerId peer) {
        return act(() -> cluster.addLearner(peer));
    }

    @Override
    public CompletableFuture<@Nullable Void> remove(PeerId peer) {
        return act(() -> cluster.remove(peer));
    }

    @Override
    public void transferLeadership(PeerId next) {
        var unused = act(() -> {
            cluster.transferLeadership(next);
            return CompletableFuture.completedFuture(true);
        });
    }

    @Override
    public CompletableFuture<?> prepareSplit(int shard, List<PeerId> replicas) {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public PeerId newPeerId(Endpoint at) {
        return cluster.newPeerId(at);
    }

    @Override
    public List<PeerId> members() {
        return cluster.members();
    }

    @Override
    public Regions regions() {
        return cluster.regions();
    }
}
