package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.ReplicaDigestCheck.Verdict;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Participation;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/** Builds the member list shown to operators, from each member's own report and what only its peers can observe. */
final class ClusterStatus {

    private static final NodeReport EMPTY = NodeReport.decode(Struct.getDefaultInstance());

    private final GroupContext context;
    private final Predicate<PeerId> votes;

    ClusterStatus(GroupContext context, Predicate<PeerId> votes) {
        this.context = context;
        this.votes = votes;
    }

    /** The states of all members, this node first. */
    List<MemberState> of(NodeReport own, Map<PeerId, PeerState> peers) {
        long entries = maxAhead(peers.values(), peer -> peer.entriesAhead);
        long millis = maxAhead(peers.values(), peer -> peer.millisAhead);
        List<MemberState> all = new ArrayList<>();
        all.add(describe(context.self(), own, true, entries, millis));
        peers.entrySet().stream()
                .sorted(Comparator.comparing(peer -> peer.getKey().toString()))
                .forEach(peer -> {
                    PeerState known = peer.getValue();
                    NodeReport refused = known.refused;
                    NodeReport reported = refused == null ? known.report : refused;
                    all.add(describe(
                            peer.getKey(),
                            reported == null ? EMPTY : reported,
                            refused == null && known.hasResponded() && known.responds(),
                            entries - known.entriesAhead,
                            millis - known.millisAhead));
                });
        return all;
    }

    /** How far the most advanced peer is ahead of this node. */
    private static long maxAhead(Collection<PeerState> peers, ToLongFunction<PeerState> ahead) {
        return Math.max(
                0,
                peers.stream()
                        .filter(PeerState::hasResponded)
                        .mapToLong(ahead)
                        .max()
                        .orElse(0));
    }

    private MemberState describe(
            PeerId member, NodeReport report, boolean isResponding, long behind, long behindMillis) {
        Verdict verdict = context.comparison().verdict(member);
        MemberState reported = report.state();
        String refusal = report.name().isEmpty()
                ? ""
                : context.node().featureVersions().refusal(reported.release(), report.maxFeatureVersion());
        return new MemberState(
                member.getEndpoint().toString(),
                isResponding,
                isResponding && reported.leads(),
                reported.term(),
                reported.applied(),
                behind,
                behindMillis,
                context.node().clock().ahead(member),
                reported.usedBytes(),
                reported.freeBytes(),
                reported.shortOfSpace(),
                verdict.data(),
                verdict.time(),
                refusal.isEmpty() ? report.problem() : "this node " + refusal,
                reported.http(),
                reported.redis(),
                reported.release(),
                reported.replicas(),
                isResponding ? reported.ledReplicas() : 0,
                reported.handOffs(),
                reported.refusedHandOffs(),
                reported.region(),
                votes.test(member),
                isResponding ? reported.warning() : "",
                refusal.isEmpty() ? reported.participation() : Participation.REFUSED);
    }
}
