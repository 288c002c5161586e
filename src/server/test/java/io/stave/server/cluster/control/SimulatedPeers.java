package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.service.MemberState;
import io.stave.server.service.MemberState.Data;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The simulated counterpart of {@link PeerMonitor}: polls the status of peers and reports this node's own. */
final class SimulatedPeers {

    /** A member counts as lost after not responding for this long. */
    static final int SILENT_MILLIS = 3_000;

    private static final Result NOTHING = new Result(0, "");

    /** The known state of another member. */
    private static final class Peer {
        private long lastResponse;
        private boolean hasResponded;
        private boolean pollInFlight;
        private @Nullable NodeReport reported;
    }

    private final SimulatedNode node;
    private final Map<PeerId, Peer> peers = new LinkedHashMap<>();

    SimulatedPeers(SimulatedNode node) {
        this.node = node;
    }

    void forget() {
        peers.clear();
    }

    /** Polls all peers. Call once per second. */
    void ask() {
        List<PeerId> all = node.home.members().all();
        peers.keySet().retainAll(all);
        for (PeerId peer : all) {
            if (!peer.equals(node.name)) {
                ask(peer, peers.computeIfAbsent(peer, unused -> {
                    Peer begun = new Peer();
                    begun.lastResponse = node.simulation.now();
                    return begun;
                }));
            }
        }
    }

    private void ask(PeerId peer, Peer known) {
        if (known.pollInFlight) {
            return;
        }
        known.pollInFlight = true;
        var unused = node.introduceTo(peer).whenComplete((reported, failure) -> {
            known.pollInFlight = false;
            if (reported != null && reported.epochs().number() == node.epochs.number()) {
                known.lastResponse = node.simulation.now();
                known.hasResponded = true;
                known.reported = reported.report();
            }
        });
    }

    /** The replica states reported by each reachable node. */
    Map<Endpoint, List<ShardState>> replicas() {
        Map<Endpoint, List<ShardState>> replicas = new LinkedHashMap<>();
        replicas.put(node.endpoint, states());
        peers.forEach((peer, known) -> {
            if (known.hasResponded && isResponding(known)) {
                replicas.put(peer.getEndpoint(), known.reported.replicas());
            }
        });
        return replicas;
    }

    Map<PeerId, NodeReport> reports() {
        Map<PeerId, NodeReport> reports = new LinkedHashMap<>();
        reports.put(node.name, ownReport());
        peers.forEach((peer, known) -> {
            if (known.reported != null) {
                reports.put(peer, known.reported);
            }
        });
        return reports;
    }

    Set<PeerId> silent() {
        Set<PeerId> silent = new HashSet<>();
        peers.forEach((peer, known) -> {
            if (!isResponding(known)) {
                silent.add(peer);
            }
        });
        return silent;
    }

    private boolean isResponding(Peer known) {
        return node.simulation.now() - known.lastResponse < SILENT_MILLIS;
    }

    private List<ShardState> states() {
        List<ShardState> states = new ArrayList<>(node.shards.size());
        for (SimulatedReplica replica : node.shards.values()) {
            boolean isUnled = !replica.isLed() && replica.last != null;
            states.add(new ShardState(
                    replica.group,
                    replica.name,
                    replica.leads,
                    replica.term,
                    replica.members().voters(),
                    replica.members().learners(),
                    isUnled ? new EntryId(replica.last.index, replica.last.term) : EntryId.NONE,
                    0,
                    replica.applied == null ? 0 : replica.applied.index,
                    0,
                    node.simulation.checks.bytes(replica.group),
                    "",
                    replica.stopped,
                    NOTHING,
                    0,
                    true,
                    Rebuild.NONE));
        }
        return states;
    }

    NodeReport ownReport() {
        MemberState own = new MemberState(
                node.endpoint.toString(),
                true,
                node.home.leads,
                node.home.term,
                node.home.applied == null ? 0 : node.home.applied.index,
                0,
                0,
                0,
                0,
                0,
                node.isShortOfSpace,
                Data.EQUAL,
                0,
                "",
                "",
                "",
                "",
                node.shards.size(),
                0,
                0,
                0,
                node.region,
                true,
                "",
                MemberState.Participation.ACTIVE);
        return new NodeReport(
                new Introduction(node.name.toString(), List.of(), false, Epochs.NONE.info()),
                own,
                0,
                0,
                0,
                0,
                NOTHING,
                node.zone,
                node.weight,
                states(),
                true,
                0,
                node.featureVersion,
                Rebuild.NONE);
    }
}
