package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.SimulatedNode.Introduction;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The simulated counterpart of {@link QuorumRecovery}. */
final class SimulatedRecovery {

    /** The action by which the surviving nodes start a new epoch. */
    static final String NEW_EPOCH = "begins an epoch";

    private final SimulatedNode node;
    private final Simulation simulation;

    SimulatedRecovery(SimulatedNode node) {
        this.node = node;
        this.simulation = node.simulation;
    }

    /**
     * Recovers the cluster without the unreachable nodes.
     *
     * @param left the nodes that must respond for the operator to confirm
     */
    CompletableFuture<Boolean> recover(List<PeerId> left) {
        boolean isLed = node.home.isLed();
        if (node.home.applied == null || node.state.isOut() || isLed && !hasLostShard()) {
            return node.failed("no recovery is needed");
        }
        List<PeerId> all = node.controller.all();
        return ask(all, other -> CompletableFuture.completedFuture(other.introduce()))
                .thenCompose(found -> {
                    found.entrySet().removeIf(one -> !one.getValue().name().equals(one.getKey()));
                    List<PeerId> lost =
                            all.stream().filter(one -> !found.containsKey(one)).toList();
                    List<PeerId> voters = node.home.members().voters();
                    boolean hasMajority =
                            2 * voters.stream().filter(found::containsKey).count() > voters.size();
                    boolean isBegun =
                            found.values().stream().anyMatch(one -> one.epochs().number() != node.epochs.number());
                    boolean isRefused = isLed ? !hasMajority : hasMajority && !isBegun;
                    return isRefused || left.stream().anyMatch(lost::contains)
                            ? node.failed("a majority is reachable, or a surviving node just failed")
                            : proceed(found, lost, isLed);
                });
    }

    private boolean hasLostShard() {
        ShardView view = node.controller.view();
        return node.home.applied.records.map().shards().stream().anyMatch(part -> {
            List<ShardState> left = view.survivors(part.number());
            return !left.isEmpty() && view.hasLostQuorum(part, left.get(0), Set.of());
        });
    }

    private <T> CompletableFuture<Map<PeerId, T>> ask(
            Iterable<PeerId> nodes, Function<SimulatedNode, CompletableFuture<T>> request) {
        Map<PeerId, T> responses = new LinkedHashMap<>();
        List<CompletableFuture<?>> all = new ArrayList<>();
        for (PeerId one : nodes) {
            SimulatedNode other = simulation.nodes.get(one.getEndpoint());
            all.add(node.call(one.getEndpoint(), () -> request.apply(other)).handle((response, failure) -> {
                if (failure == null) {
                    responses.put(one, response);
                }
                return null;
            }));
        }
        return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new)).thenApply(done -> responses);
    }

    private CompletableFuture<Boolean> proceed(
            Map<PeerId, Introduction> found, List<PeerId> lost, boolean hasMajority) {
        Epochs latest = Epochs.latest(found.values().stream().map(Introduction::epochs));
        Epochs next = latest.with(1 + latest.number(), NodeFile.names(lost));
        List<PeerId> members = List.copyOf(found.keySet());
        simulation.log(node, "recovers without " + lost);
        return WatchedCluster.act(node, NEW_EPOCH, true, () -> ask(members, one -> begin(one, next, members)))
                .thenCompose(begun -> {
                    if (begun.size() < found.size()) {
                        return node.failed("a node failed during recovery");
                    }
                    simulation.checks.lost(lost);
                    if (hasMajority) {
                        return CompletableFuture.completedFuture(true);
                    }
                    PeerId furthest = begun.entrySet().stream()
                            .max(Map.Entry.comparingByValue())
                            .orElseThrow()
                            .getKey();
                    List<PeerId> others = members.stream()
                            .filter(one -> !one.equals(furthest))
                            .toList();
                    Step step = new ShardStep.ForceSingleVoter(GroupContext.HOME, furthest, others);
                    return step.execute(new WatchedCluster(node, step)).thenApply(done -> true);
                });
    }

    private CompletableFuture<EntryId> begin(SimulatedNode other, Epochs next, List<PeerId> members) {
        if (other.epochs.number() >= next.number()) {
            return node.failed("the node is already in a newer epoch");
        }
        other.begin(next, members);
        SimulatedEntry last = other.home.last;
        return CompletableFuture.completedFuture(last == null ? EntryId.NONE : new EntryId(last.index, last.term));
    }
}
