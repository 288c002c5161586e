package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Validates operator requests against the cluster state, and returns the step that implements each. */
final class OperatorRequests {

    private OperatorRequests() {}

    private static ServiceException rejection(String message) {
        return new ServiceException(Reason.UNAVAILABLE, message);
    }

    private static String addresses(Collection<PeerId> nodes) {
        return nodes.stream().map(node -> node.getEndpoint().toString()).collect(Collectors.joining(", "));
    }

    /**
     * Checks that a member can be removed.
     *
     * @throws ServiceException if it has the only copy of the data, or the remaining voters have no responding quorum
     */
    static void requireRemovable(ClusterState state, PeerId leaving) {
        if (state.members().size() == 1) {
            throw rejection(leaving.getEndpoint() + " is the only node, and has the only copy of the data");
        }
        if (state.voters().equals(List.of(leaving))) {
            throw rejection(leaving.getEndpoint()
                    + " is the only node that votes; wait until another one has the data, or make another region the "
                    + "primary one with 'stave cluster primary'");
        }
        if (!state.canSpare(leaving)) {
            throw rejection("without " + leaving.getEndpoint() + " all writes would wait for "
                    + addresses(state.silent(state.votersWithout(leaving)))
                    + ", which does not answer: start that first, or remove it first");
        }
    }

    /**
     * Removes a member, even one that is briefly out of the group for a role change. A leader transfers leadership
     * first: with two nodes, the other one would commit the removal alone, and if it failed just then, neither could be
     * elected.
     */
    static Step remove(ClusterState state, PeerId member, String why) {
        if (state.regions().changing().equals(member.toString())) {
            return new NodeStep.SaveRegions(state.regions().changing(""));
        }
        if (state.members().contains(member)) {
            requireRemovable(state, member); // Another member may have left while this request was queued.
        }
        return Stream.of(member)
                .filter(one -> one.equals(state.self()))
                .flatMap(self -> state.votersWithout(self).stream())
                .filter(other -> !state.silent().contains(other))
                .min(Comparator.comparing(other -> state.map().leaving().contains(other.toString())))
                .<Step>map(NodeStep.TransferLeadership::new)
                .orElseGet(() -> new NodeStep.Remove(member, why));
    }

    /**
     * Adds a member to the nodes being drained.
     *
     * @param leaving the ids of the nodes already being drained
     * @throws ServiceException if no voter would remain
     */
    static List<String> addDraining(List<String> leaving, PeerId member, Collection<PeerId> voters) {
        if (leaving.contains(member.toString())) {
            return leaving;
        }
        List<String> all = new ArrayList<>(leaving);
        all.add(member.toString());
        if (voters.stream().allMatch(one -> all.contains(one.toString()))) {
            throw rejection("all other voters are being removed, so no node would have the data; add a node first");
        }
        return all;
    }

    /**
     * The step that changes the primary region; null if it is already the primary.
     *
     * @throws ServiceException if the region has no remaining nodes, or no majority of them responds
     */
    static @Nullable Step makePrimary(ClusterState state, String region) {
        Collection<String> known = state.regions().nodes().values();
        if (!known.contains(region)) {
            throw rejection(
                    known.isEmpty()
                            ? "no node has a region; start the nodes with --region"
                            : "no node is in '" + region + "'; there are nodes in "
                                    + String.join(", ", new TreeSet<>(known)));
        }
        if (state.regions().primary().equals(region)) {
            return null;
        }
        List<PeerId> there = state.members().stream()
                .filter(member -> state.regions().of(member).equals(region)
                        && !state.map().leaving().contains(member.toString()))
                .toList();
        if (there.isEmpty()) {
            throw rejection("all nodes in '" + region + "' are being removed; add one there first");
        }
        if (!state.majorityResponds(there)) {
            throw rejection("a majority of the nodes in '" + region + "' must respond before they can vote, and "
                    + addresses(state.silent(there)) + " does not: start that first, or remove it");
        }
        return new NodeStep.SaveRegions(state.regions().withPrimary(region));
    }
}
