package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.members.Report;
import io.stave.server.cluster.route.Regions;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides who is in the group of all nodes, and who votes there. A node comes in as one that only gets the data. When
 * it has all, it begins to vote as {@link Succession} says, if it is in the primary region: so no write waits for an
 * answer from far away.
 */
final class VotePlanner implements Planner {

    @Override
    public @Nullable Step next(ClusterState state) {
        Regions now = regions(state);
        if (!now.equals(state.regions())) {
            return new NodeStep.Save(now); // before a node comes in that would vote, wherever it is
        }
        PeerId changing = PeerId.parsePeer(now.changing());
        if (changing != null) {
            return new NodeStep.Return(changing, false);
        }
        return state.joining().entrySet().stream()
                .filter(wish -> wish.getValue().forms() >= state.forms()) // It may have asked just before an agreement.
                .map(Map.Entry::getKey)
                .filter(node -> !state.members().contains(node))
                .findFirst()
                .<Step>map(NodeStep.Add::new)
                .orElseGet(() -> change(state));
    }

    private static @Nullable Step change(ClusterState state) {
        Set<PeerId> replaced = state.joining().entrySet().stream()
                .filter(node -> state.ready().contains(node.getKey()))
                .map(node -> node.getValue().replaced())
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
        List<PeerId> wanted = state.members().stream()
                .filter(member -> state.regions().votes(member) && !replaced.contains(member))
                .toList();
        List<PeerId> lost =
                state.members().stream().filter(member -> isLost(state, member)).toList();
        Succession.Step step = Succession.next(state.voters(), wanted, lost, state.ready());
        PeerId member = step != null
                ? step.member()
                : state.members().stream()
                        .filter(one -> replaced.contains(one) && !state.voters().contains(one))
                        .findFirst()
                        .orElse(null);
        if (member == null) {
            return null;
        }
        if (member.equals(state.self())) {
            return state.voters().stream()
                    .filter(one -> wanted.contains(one) && !lost.contains(one))
                    .findFirst()
                    .map(NodeStep.HandOver::new)
                    .orElse(null);
        }
        return replaced.contains(member)
                ? new NodeStep.Remove(member, " leaves the cluster, for another node has taken its place")
                : new NodeStep.Change(member, step != null && step.begins());
    }

    /** Whether a member does not answer, or cannot do its work. */
    private static boolean isLost(ClusterState state, PeerId member) {
        Report said = state.reports().get(member);
        return !member.equals(state.self())
                && (state.silent().contains(member)
                        || said != null
                                && (!said.isOf(member)
                                        || !said.state().problem().isEmpty()));
    }

    /** Where the nodes are by now, and which region is the primary one. */
    private static Regions regions(ClusterState state) {
        Regions noted = state.regions();
        Map<String, String> nodes = new TreeMap<>();
        Stream.concat(state.members().stream(), state.joining().keySet().stream())
                .forEach(node -> {
                    String region = region(state, node);
                    if (!region.isEmpty()) {
                        nodes.put(node.toString(), region);
                    }
                });
        if (noted.nodes().containsKey(noted.changing())) {
            nodes.putIfAbsent(noted.changing(), noted.nodes().get(noted.changing()));
        }
        Regions now = nodes.equals(noted.nodes()) ? noted : noted.with(nodes);
        boolean isLost = state.members().stream().noneMatch(now::votes);
        if (nodes.isEmpty() || !now.primary().isEmpty() && !isLost) {
            return now;
        }
        return now.withPrimary(state.members().stream()
                .map(now::of)
                .filter(region -> state.region().isEmpty() ? !region.isEmpty() : region.equals(state.region()))
                .findFirst()
                .orElse(""));
    }

    /** Where a node is as it has said last, else where it was. */
    private static String region(ClusterState state, PeerId node) {
        Report said = state.reports().get(node);
        Joining joining = state.joining().get(node);
        return said != null
                ? said.state().region()
                : joining != null && !joining.region().isEmpty()
                        ? joining.region()
                        : state.regions().of(node);
    }
}
