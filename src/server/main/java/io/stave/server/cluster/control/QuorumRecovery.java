package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.RecoveryProtocol.BeginEpoch;
import io.stave.server.cluster.control.RecoveryProtocol.LeadAlone;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.cluster.control.RecoveryProtocol.RecoverRequest;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.LocalMembership;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ReplicaProtocol.LastEntry;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/**
 * Forced recovery from a permanent loss of quorum ({@code stave cluster recover}), comparable to etcd's
 * {@code --force-new-cluster}. It drops the lost nodes and fences them off if they return.
 *
 * <p>Each recovery starts a new <i>epoch</i>, a generation of the cluster that consists of the nodes that respond. Each
 * of them persists the epoch, puts it in its certificate, and stops accepting entries from other epochs, which freezes
 * its log. The node with the most up-to-date log then becomes the only voter, and the others its learners.
 * {@link MembershipPlanner} promotes them, and {@link RecoveryPlanner} recovers the shards. If a node fails midway, the
 * recovery must be repeated in yet another epoch.
 *
 * <p>If only shards have lost their quorum, the surviving nodes elect a leader as usual, and it removes the lost ones.
 */
public final class QuorumRecovery {

    private static final Logger LOG = System.getLogger("io.stave");

    /**
     * If a quorum responds but elects no leader for this long, it never will: a voter may have lost the state it needs
     * to vote. One of the surviving logs still has every acknowledged write.
     */
    private static final int ELECTION_WAIT_MILLIS = 30_000;

    private final CertificateAuthority authority;
    private final PeerNetwork network;
    private final LocalMembership membership;
    private final Shards shards;
    private final LocalShard home;
    private final PeerMonitor members;
    private final ControlPlane control;

    public QuorumRecovery(
            CertificateAuthority authority,
            PeerNetwork network,
            LocalMembership membership,
            Shards shards,
            PeerMonitor members,
            ControlPlane control) {
        this.authority = authority;
        this.network = network;
        this.membership = membership;
        this.shards = shards;
        this.home = shards.home();
        this.members = members;
        this.control = control;
    }

    /** Registers the handlers of {@link RecoveryProtocol}. */
    public void serve() {
        membership.follow(other -> {
            LastEntry unused = enterEpoch(new BeginEpoch(other.members(), other.epoch()));
        });
        control.serve(RecoveryProtocol.RECOVER, this::recover);
        control.serve(RecoveryProtocol.BEGIN_EPOCH, request -> CompletableFuture.completedFuture(enterEpoch(request)));
        control.serve(
                RecoveryProtocol.LEAD_ALONE, request -> CompletableFuture.completedFuture(forceSingleVoter(request)));
    }

    private static ServiceException rejection(String message) {
        return new ServiceException(Reason.UNAVAILABLE, message);
    }

    private CompletableFuture<Loss> recover(RecoverRequest request) {
        membership.requireNotRemoved();
        boolean isLed = !home.contact().isSilent();
        if (isLed && !hasLostShard()) {
            throw rejection("the cluster has a leader, or had one seconds ago: it needs no recovery");
        }
        List<PeerId> all = allMembers();
        Set<PeerId> asked = new HashSet<>(all);
        asked.addAll(members.pollers());
        return reports(asked).thenCompose(replies -> {
            Map<PeerId, NodeReport> found = new HashMap<>(replies);
            found.keySet().retainAll(all);
            requireNewest(found, replies);
            List<PeerId> lost =
                    all.stream().filter(node -> !found.containsKey(node)).toList();
            long voters =
                    home.member().voters().stream().filter(found::containsKey).count();
            boolean hasMajority = voters > home.member().voters().size() / 2;
            if (isLed && !hasMajority) {
                throw rejection("the cluster has only just lost its quorum; try again in a few seconds");
            }
            if (!isLed
                    && hasMajority
                    && home.contact().silentMillis() < ELECTION_WAIT_MILLIS
                    && found.values().stream().allMatch(reported -> epoch(reported) == membership.epoch())) {
                throw rejection(
                        "a majority of the voters responds and will elect a leader in a few seconds. If there is "
                                + "none after half a minute, try again");
            }
            Loss loss = loss(found, lost);
            return request.confirmed()
                    ? startEpoch(found, lost, isLed).thenApply(done -> loss)
                    : CompletableFuture.completedFuture(loss);
        });
    }

    /** The reports of the nodes that respond under their own name and are still members. */
    private CompletableFuture<Map<PeerId, NodeReport>> reports(Set<PeerId> nodes) {
        return ask(nodes, StateProtocol.STATE, StateRequest.from(membership.introduce()))
                .thenApply(responses -> {
                    Map<PeerId, NodeReport> reports = new HashMap<>();
                    responses.forEach((node, response) -> {
                        NodeReport report = response.report();
                        if (report.isFrom(node) && !report.node().out()) {
                            reports.put(node, report);
                        }
                    });
                    return reports;
                });
    }

    /** Refuses to drop an unknown node that is ahead of all known ones. It joined while this node was down. */
    private void requireNewest(Map<PeerId, NodeReport> known, Map<PeerId, NodeReport> all) {
        long newest = maxOf(known.values(), QuorumRecovery::applied);
        all.forEach((node, reported) -> {
            if (epoch(reported) == membership.epoch() && applied(reported) > newest) {
                throw rejection(node.getEndpoint()
                        + " joined while this node was down and has newer data; run the command there");
            }
        });
    }

    /** Whether some shard has surviving replicas but no responding quorum. */
    private boolean hasLostShard() {
        ShardView view = ShardView.of(home.member(), members.replicas());
        return shards.map().shards().stream().anyMatch(part -> {
            List<ShardState> left = view.survivors(part.number());
            return !left.isEmpty() && view.hasLostQuorum(part, left.get(0), Set.of());
        });
    }

    /** All members, including one that {@link NodeStep.ChangeRole} has briefly removed from the group. */
    private List<PeerId> allMembers() {
        List<PeerId> all = new ArrayList<>(home.member().members());
        PeerId changing = PeerId.parsePeer(Regions.read(home.member().replica()).changing());
        if (changing != null && !all.contains(changing)) {
            all.add(changing);
        }
        return all;
    }

    /** Sends a request to several nodes, and collects the responses that arrive. */
    private <Q extends ControlMessage, R extends ControlMessage> CompletableFuture<Map<PeerId, R>> ask(
            Collection<PeerId> nodes, ControlRpc<Q, R> rpc, Q request) {
        Map<PeerId, CompletableFuture<R>> asked = new HashMap<>();
        nodes.forEach(node -> asked.put(node, control.ask(node.getEndpoint(), rpc, request)));
        return CompletableFuture.allOf(asked.values().toArray(CompletableFuture<?>[]::new))
                .handle((all, failure) -> {
                    Map<PeerId, R> responses = new HashMap<>();
                    asked.forEach((node, response) -> {
                        if (!response.isCompletedExceptionally()) {
                            responses.put(node, response.join());
                        }
                    });
                    return responses;
                });
    }

    private static List<String> addresses(Collection<PeerId> nodes) {
        return nodes.stream()
                .map(node -> node.getEndpoint().toString())
                .sorted()
                .toList();
    }

    private static <T> long maxOf(Collection<T> reported, ToLongFunction<T> number) {
        return reported.stream().mapToLong(number).max().orElse(0);
    }

    private static long epoch(NodeReport reported) {
        return reported.node().epoch().number();
    }

    private static long applied(NodeReport reported) {
        return reported.state().applied();
    }

    private Loss loss(Map<PeerId, NodeReport> found, List<PeerId> lost) {
        Collection<NodeReport> reports = found.values();
        List<Integer> left = reports.stream()
                .flatMap(reported -> reported.replicas().stream())
                .filter(replica -> replica.applied() > 0 && !replica.stopped())
                .map(ShardState::number)
                .toList();
        Map<PeerId, NodeReport> known = members.reports();
        List<NodeReport> others =
                lost.stream().map(known::get).filter(Objects::nonNull).toList();
        return new Loss(
                addresses(found.keySet()),
                addresses(lost),
                maxOf(reports, NodeReport::latest),
                Math.max(0, maxOf(others, QuorumRecovery::applied) - maxOf(reports, QuorumRecovery::applied)),
                Math.max(home.contact().silentMillis(), members.silentMillis(lost)),
                shards.map().shards().stream()
                        .map(Part::number)
                        .filter(number -> number != GroupContext.HOME && !left.contains(number))
                        .map(String::valueOf)
                        .toList());
    }

    /**
     * Starts a new epoch.
     *
     * @param hasMajority whether the survivors are a quorum of the home group, and so elect a leader themselves
     */
    private CompletableFuture<?> startEpoch(Map<PeerId, NodeReport> found, List<PeerId> lost, boolean hasMajority) {
        Epochs own = membership.epochs();
        Epochs next = Epochs.latest(Stream.concat(
                        Stream.of(own),
                        found.values().stream()
                                .map(reported -> own.fromPeer(reported.node().epoch()))))
                .with(1 + Math.max(own.number(), maxOf(found.values(), QuorumRecovery::epoch)), NodeFile.names(lost));
        BeginEpoch begin = new BeginEpoch(NodeFile.names(List.copyOf(found.keySet())), next.info());
        return ask(found.keySet(), RecoveryProtocol.BEGIN_EPOCH, begin).thenCompose(begun -> {
            if (begun.size() < found.size()) {
                throw rejection("a node has just failed; try again");
            }
            if (hasMajority) {
                return CompletableFuture.completedFuture(new Empty());
            }
            PeerId furthest = begun.entrySet().stream()
                    .max(Comparator.comparing(
                            node -> Objects.requireNonNullElse(node.getValue().id(), EntryId.NONE)))
                    .orElseThrow()
                    .getKey();
            List<PeerId> others = found.keySet().stream()
                    .filter(node -> !node.equals(furthest))
                    .toList();
            ShardStep.ForceSingleVoter step = new ShardStep.ForceSingleVoter(GroupContext.HOME, furthest, others);
            LOG.log(Level.WARNING, step.message());
            return step.execute(new LiveClusterOperations(shards, control)).thenApply(done -> new Empty());
        });
    }

    /** Moves this node to the next epoch, and returns the end of the home group's log. */
    private LastEntry enterEpoch(BeginEpoch request) {
        Epochs next = membership.epochs().fromPeer(request.epoch());
        long epoch = next.number();
        membership.requireNotRemoved();
        if (epoch <= membership.epoch()) {
            throw rejection("this node is already part of that recovery or a later one; try again");
        }
        try {
            membership.enterEpoch(next, NodeFile.peers(request.members()));
            network.renew(authority.issue(home.context().self().getIp(), epoch));
        } catch (IOException e) {
            throw rejection("this node cannot join the recovered cluster: " + e.getMessage());
        }
        home.context().node().epoch().set(epoch);
        home.context().node().handOffs().expectLeaders();
        members.reset();
        shards.beginEpoch();
        EntryId last = home.supervisor().isStopped()
                ? EntryId.NONE
                : home.member().epoch().last();
        return new LastEntry(last);
    }

    private Empty forceSingleVoter(LeadAlone request) {
        LocalShard shard = Objects.requireNonNull(shards.local(request.group()));
        shard.member().epoch().forceSingleVoter(NodeFile.peers(request.learners()));
        if (shard == home) {
            members.reset(); // A poll since the epoch began may have cached the former voters again.
        }
        shard.member().campaign();
        return new Empty();
    }
}
