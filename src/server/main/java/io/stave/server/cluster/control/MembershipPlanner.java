package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.members.NodeReport;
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
 * Plans changes to the cluster's membership, which is that of the home group (the Raft group of all nodes). A node
 * joins as a learner. Once it has caught up it is promoted to voter, in the order that {@link VoterSequencer} chooses.
 * Only nodes in the primary region are promoted, so that no write waits for a distant node.
 */
final class MembershipPlanner implements Planner {

    @Override
    public @Nullable Step next(ClusterState state) {
        Regions now = regions(state);
        if (!now.equals(state.regions())) {
            return new NodeStep.SaveRegions(
                    now); // first, or a joining node would become a voter regardless of its region
        }
        PeerId changing = PeerId.parsePeer(now.changing());
        if (changing != null) {
            return new NodeStep.FinishRoleChange(changing, false);
        }
        return state.joining().entrySet().stream()
                .filter(request -> request.getValue().featureVersion()
                        >= state.featureVersion()) // It may have asked just before the version was raised.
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
        List<PeerId> lost = state.members().stream()
                .filter(member -> isUnavailable(state, member))
                .toList();
        VoterSequencer.VoterChange step = VoterSequencer.next(state.voters(), wanted, lost, state.ready());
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
                    .map(NodeStep.TransferLeadership::new)
                    .orElse(null);
        }
        return replaced.contains(member)
                ? new NodeStep.Remove(member, " leaves the cluster because another node has replaced it")
                : new NodeStep.ChangeRole(member, step != null && step.begins());
    }

    /** Whether a member does not respond, or reports a problem. */
    private static boolean isUnavailable(ClusterState state, PeerId member) {
        NodeReport report = state.reports().get(member);
        return !member.equals(state.self())
                && (state.silent().contains(member)
                        || (report != null
                                && (!report.isFrom(member)
                                        || !report.state().problem().isEmpty())));
    }

    /** The regions record, updated from the current reports. */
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
        if (nodes.isEmpty() || (!now.primary().isEmpty() && !isLost)) {
            return now;
        }
        return now.withPrimary(state.members().stream()
                .map(now::of)
                .filter(region -> state.region().isEmpty() ? !region.isEmpty() : region.equals(state.region()))
                .findFirst()
                .orElse(""));
    }

    /** A node's region as last reported, or else as stored. */
    private static String region(ClusterState state, PeerId node) {
        NodeReport report = state.reports().get(node);
        Joining joining = state.joining().get(node);
        return report != null
                ? report.state().region()
                : joining != null && !joining.region().isEmpty()
                        ? joining.region()
                        : state.regions().of(node);
    }
}
