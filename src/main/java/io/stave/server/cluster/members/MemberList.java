package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.group.Comparison.Verdict;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Participation;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/** How all members are, for people: what each says of itself, with what only others see. */
final class MemberList {

    private static final Report NOTHING = Report.decode(Struct.getDefaultInstance());

    private final GroupContext context;
    private final Predicate<PeerId> votes;

    MemberList(GroupContext context, Predicate<PeerId> votes) {
        this.context = context;
        this.votes = votes;
    }

    /** This node first. */
    List<MemberState> of(Report own, Map<PeerId, Peer> peers) {
        long entries = most(peers.values(), peer -> peer.entriesAhead);
        long millis = most(peers.values(), peer -> peer.millisAhead);
        List<MemberState> all = new ArrayList<>();
        all.add(seen(context.self(), own, true, entries, millis));
        peers.entrySet().stream()
                .sorted(Comparator.comparing(peer -> peer.getKey().toString()))
                .forEach(peer -> {
                    Peer known = peer.getValue();
                    Report refused = known.refused;
                    Report said = refused == null ? known.said : refused;
                    all.add(seen(
                            peer.getKey(),
                            said == null ? NOTHING : said,
                            refused == null && known.hasAnswered() && known.answers(),
                            entries - known.entriesAhead,
                            millis - known.millisAhead));
                });
        return all;
    }

    /** By how much the one that is furthest is ahead of this node. */
    private static long most(Collection<Peer> peers, ToLongFunction<Peer> ahead) {
        return Math.max(
                0,
                peers.stream().filter(Peer::hasAnswered).mapToLong(ahead).max().orElse(0));
    }

    private MemberState seen(PeerId member, Report report, boolean answers, long behind, long behindMillis) {
        Verdict verdict = context.comparison().verdict(member);
        MemberState said = report.state();
        String refusal = report.name().isEmpty() ? "" : context.node().forms().refusal(said.release(), report.forms());
        return new MemberState(
                member.getEndpoint().toString(),
                answers,
                answers && said.leads(),
                said.term(),
                said.applied(),
                behind,
                behindMillis,
                context.node().clock().ahead(member),
                said.usedBytes(),
                said.freeBytes(),
                said.shortOfSpace(),
                verdict.data(),
                verdict.time(),
                refusal.isEmpty() ? report.problem() : "this node " + refusal,
                said.http(),
                said.redis(),
                said.release(),
                said.replicas(),
                answers ? said.ledReplicas() : 0,
                said.handOffs(),
                said.refusedHandOffs(),
                said.region(),
                votes.test(member),
                answers ? said.warning() : "",
                refusal.isEmpty() ? said.participation() : Participation.REFUSED);
    }
}
