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

/**
 * Judges what people want of the cluster, by its state alone: names the step that does it, or says why it cannot be.
 */
final class Wishes {

    private Wishes() {}

    private static ServiceException refusal(String message) {
        return new ServiceException(Reason.UNAVAILABLE, message);
    }

    private static String addresses(Collection<PeerId> nodes) {
        return nodes.stream().map(node -> node.getEndpoint().toString()).collect(Collectors.joining(", "));
    }

    /**
     * Checks that a member may leave the cluster.
     *
     * @throws ServiceException if it has the only copy of the data, or no majority of the others answers
     */
    static void requireOthers(ClusterState state, PeerId leaving) {
        if (state.members().size() == 1) {
            throw refusal(leaving.getEndpoint() + " is the only node, and has the only copy of the data");
        }
        if (state.voters().equals(List.of(leaving))) {
            throw refusal(leaving.getEndpoint()
                    + " is the only node that votes; wait until another one has the data, or make another region the "
                    + "primary one with 'stave cluster primary'");
        }
        if (!state.canSpare(leaving)) {
            throw refusal("without " + leaving.getEndpoint() + " all writes would wait for "
                    + addresses(state.silent(state.without(leaving)))
                    + ", which does not answer: start that first, or remove it first");
        }
    }

    /**
     * Takes a member out of the cluster, also one that is out of the group for the moment in which it is changed. If it
     * leads, another one has to lead first and do it: of two nodes the other one would decide alone about this, and if
     * it failed right then, neither could lead any more.
     */
    static Step remove(ClusterState state, PeerId member, String why) {
        if (state.regions().changing().equals(member.toString())) {
            return new NodeStep.Save(state.regions().changing(""));
        }
        if (state.members().contains(member)) {
            requireOthers(state, member); // Another one may have left while this one waited for its turn.
        }
        return Stream.of(member)
                .filter(one -> one.equals(state.self()))
                .flatMap(self -> state.without(self).stream())
                .filter(other -> !state.silent().contains(other))
                .min(Comparator.comparing(other -> state.map().leaving().contains(other.toString())))
                .<Step>map(NodeStep.HandOver::new)
                .orElseGet(() -> new NodeStep.Remove(member, why));
    }

    /**
     * Says which nodes are to be emptied if another one is to leave, too.
     *
     * @param leaving the names of those that are being emptied
     * @throws ServiceException if none would be left that votes
     */
    static List<String> emptied(List<String> leaving, PeerId member, Collection<PeerId> voters) {
        if (leaving.contains(member.toString())) {
            return leaving;
        }
        List<String> all = new ArrayList<>(leaving);
        all.add(member.toString());
        if (voters.stream().allMatch(one -> all.contains(one.toString()))) {
            throw refusal(
                    "all other nodes that vote are being removed, and nobody would have the data; add a node first");
        }
        return all;
    }

    /**
     * Makes another region the primary one; null if it is already.
     *
     * @throws ServiceException if no node is there that stays, or most of them do not answer
     */
    static @Nullable Step makePrimary(ClusterState state, String region) {
        Collection<String> known = state.regions().nodes().values();
        if (!known.contains(region)) {
            throw refusal(
                    known.isEmpty()
                            ? "no node has named a region; start them with --region"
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
            throw refusal("all nodes in '" + region + "' are being removed; add one there first");
        }
        if (!state.mostAnswer(there)) {
            throw refusal("most nodes in '" + region + "' have to answer before they can vote, and "
                    + addresses(state.silent(there)) + " does not: start that first, or remove it");
        }
        return new NodeStep.Save(state.regions().withPrimary(region));
    }
}
