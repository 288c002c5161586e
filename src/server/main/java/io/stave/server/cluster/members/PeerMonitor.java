package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.members.StateProtocol.MemberStates;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.members.StateProtocol.StateResponse;
import io.stave.server.cluster.node.MemoryExchange;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.PeerMemory;
import io.stave.server.cluster.node.StartHistory;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.MemberSupervisor;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.ConnectException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The failure detector: polls every peer once per second, keeps their reports, and serves this node's own. It never
 * blocks on disk I/O, so that a node with a hung disk still notices failures.
 */
public final class PeerMonitor implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int MEASURE_INTERVAL_SECONDS = 10;
    private static final long PAUSED_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long POLLER_TTL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final GroupContext context;
    private final PeerId self;
    private final ControlPlane control;
    private final LocalMembership membership;
    private final Shards shards;
    private final MemberSupervisor supervisor;
    private final GroupMonitors groups;
    private final LocalStallDetector progress;
    private final ReportBuilder report;
    private final ClusterStatus list;
    private final PeerNetwork network;
    private final PeerMemory memory;
    private final ConcurrentMap<PeerId, PeerState> peers = new ConcurrentHashMap<>();

    /** When each peer last polled this node. */
    private final ConcurrentMap<PeerId, Long> pollers = new ConcurrentHashMap<>();

    /** This node's report as of the last tick; null before the first. */
    private volatile @Nullable NodeReport own;

    /** The voters as of the last tick. */
    private volatile List<PeerId> voters = List.of();

    // Confined to the polling thread.
    private List<String> logged = List.of();
    private int ticks;
    private long checked = System.nanoTime();

    /**
     * Creates the monitor.
     *
     * @param run this node's start history
     * @throws IOException if the saved {@link PeerMemory} cannot be read
     */
    public PeerMonitor(
            Shards shards, ControlPlane control, LocalMembership membership, PeerNetwork network, StartHistory run)
            throws IOException {
        this.shards = shards;
        this.membership = membership;
        this.context = shards.home().context();
        this.self = context.self();
        this.control = control;
        this.supervisor = shards.home().supervisor();
        this.groups = new GroupMonitors(shards, control);
        this.progress = new LocalStallDetector(self.getEndpoint());
        this.report = new ReportBuilder(shards, membership, network, progress);
        this.list = new ClusterStatus(context, this::votes);
        this.network = network;
        this.memory = new PeerMemory(context.root(), self.toString(), run, this::logs);
        // Anonymous, so that the peer does not mistake it for the comparison of memories that precedes votes.
        network.refusals()
                .onConnect(peer -> control.ask(peer, StateProtocol.STATE, StateRequest.ANONYMOUS)
                        .thenAccept(response -> network.refusals().set(peer, refusal(response.report()))));
        control.serve(StateProtocol.STATE, request -> CompletableFuture.completedFuture(respond(request)));
        control.serve(StateProtocol.MEMBERS, request -> CompletableFuture.completedFuture(new MemberStates(list())));
    }

    private StateResponse respond(StateRequest request) {
        boolean unused = membership.checkEpoch(request.sender());
        String name = request.sender().name();
        requireAccepted(name, request.featureVersion());
        compareMemories(name, request.memory());
        recordPoller(name);
        return new StateResponse(localReport(), memory.messageFor(name));
    }

    private String refusal(NodeReport reported) {
        return context.node().featureVersions().refusal(reported.state().release(), reported.maxFeatureVersion());
    }

    /** A refused node must not learn who the leader is, or it would forward requests. */
    private void requireAccepted(String name, int featureVersion) {
        PeerId peer = PeerId.parsePeer(name);
        String refusal = peer == null ? "" : network.refusals().reason(peer.getEndpoint());
        // A node that has since been upgraded says so in its request, because it may poll before it listens.
        if (!refusal.isEmpty() && context.node().featureVersions().has(featureVersion + 1)) {
            throw new ServiceException(Reason.UNAVAILABLE, name + " " + refusal);
        }
    }

    private void recordPoller(String name) {
        PeerId asker = PeerId.parsePeer(name);
        if (asker != null) {
            pollers.put(asker, System.nanoTime());
        }
    }

    /** The nodes that have recently polled this one and so consider it a member, whether or not it knows them. */
    public Set<PeerId> pollers() {
        return Set.copyOf(pollers.keySet());
    }

    /** Sets the client addresses, failure domain and weight that this node reports. */
    public void announce(@Nullable String http, @Nullable String redis, String zone, int weight) {
        report.announce(http, redis, zone, weight);
    }

    public long now() {
        return context.node().clock().millis();
    }

    private boolean votes(PeerId member) {
        return voters.isEmpty() || voters.contains(member);
    }

    /** Polls the peers and acts on their earlier reports. Called once per second, by one thread. */
    public void tick() {
        RaftMember member = supervisor.member();
        member.stepDownIfStalled();
        List<PeerId> all = member.members();
        peers.keySet().retainAll(all);
        pollers.values().removeIf(asked -> System.nanoTime() - asked > POLLER_TTL_NANOS);
        voters = member.voters();
        for (PeerId peer : all) {
            if (!peer.equals(self)) {
                poll(peer, peers.computeIfAbsent(peer, unused -> new PeerState()));
            }
        }
        if (ticks++ % MEASURE_INTERVAL_SECONDS == 0) {
            report.measure();
        }
        checkClocks(all);
        checkMembers(all);
        groups.tick(peers);
        own = localReport();
        shards.near(peersInRegion());
        Map<Endpoint, List<ShardState>> replicas = replicas();
        shards.replicas(replicas);
        progress.observe(ShardView.of(member, replicas));
    }

    /** {@return which replica on this node fails to catch up; null if none does} */
    public @Nullable String stall() {
        return progress.stall();
    }

    private void checkClocks(List<PeerId> all) {
        context.node().clock().update(self, all);
        context.node().clock().warnAboutSkew(all);
        context.node()
                .handOffs()
                .onPeerReports(peers.values().stream()
                        .mapToLong(PeerState::quietReportAgeNanos)
                        .max()
                        .orElse(0));
    }

    private void poll(PeerId peer, PeerState known) {
        if (known.pollInFlight) {
            return;
        }
        known.pollInFlight = true;
        long sent = System.nanoTime();
        String name = peer.toString();
        StateRequest request = new StateRequest(membership.introduce(), memory.messageFor(name), 0);
        var unused = control.ask(peer.getEndpoint(), StateProtocol.STATE, request)
                .whenComplete((response, failure) -> {
                    known.pollInFlight = false;
                    known.connectionRefused = response == null && isConnectionRefused(failure);
                    if (response != null
                            && membership.checkEpoch(response.report().node())
                            && accepts(peer, known, response.report())) {
                        known.polledAt = sent;
                        onReport(
                                peer,
                                known,
                                response.report(),
                                TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - sent));
                        if (response.report().isFrom(peer)) { // otherwise another node has taken its address
                            network.workers().execute(() -> compareMemories(name, response.memory()));
                        }
                    }
                });
    }

    /** A member that lacks the agreed feature version cannot read the log, and counts as down. */
    private boolean accepts(PeerId peer, PeerState known, NodeReport reported) {
        String refusal = refusal(reported);
        network.refusals().set(peer.getEndpoint(), refusal);
        if (!refusal.isEmpty() && known.refused == null) {
            LOG.log(Level.WARNING, peer.getEndpoint() + " " + refusal);
        }
        known.refused = refusal.isEmpty() ? null : reported;
        return refusal.isEmpty();
    }

    /**
     * Compares what this node and a peer remember of each other. Afterwards they exchange votes, unless this node turns
     * out to have lost state, in which case it stops participating.
     */
    private void compareMemories(String name, MemoryExchange reported) {
        PeerId peer = PeerId.parsePeer(name);
        if (peer == null) {
            return; // The request was anonymous.
        }
        String forgotten = memory.receive(name, reported);
        if (forgotten.isEmpty()) {
            network.introduced(peer.getEndpoint());
        } else if (!supervisor.isStopped()) {
            NodeDirectory.markStateLost(context.root());
            supervisor.quarantine(forgotten);
            shards.here().forEach(shard -> shard.supervisor().quarantine(forgotten));
        }
    }

    /** The local log positions, keyed by the replica ids that {@link PeerMemory} uses. */
    private Map<String, PeerMemory.Log> logs() {
        Map<String, PeerMemory.Log> logs = new HashMap<>();
        shards.allLocal().forEach(shard -> {
            RaftMember member = shard.member();
            long last = member.lastEntry();
            logs.put(
                    shard.context().number() + "/" + member.self(),
                    new PeerMemory.Log(Math.min(last, member.applied()), last));
        });
        return logs;
    }

    /** Whether the connection failed outright. After a mere timeout, the peer may still respond. */
    private static boolean isConnectionRefused(Throwable failure) {
        Throwable cause = failure;
        while (cause != null && !(cause instanceof ConnectException)) {
            cause = cause.getCause();
        }
        return cause != null;
    }

    private void onReport(PeerId peer, PeerState known, NodeReport reported, long tookMillis) {
        RaftMember here = supervisor.member();
        known.entriesAhead = reported.state().applied() - here.applied();
        known.millisAhead = reported.time() - here.replica().time();
        known.report = reported;
        known.respondedAt = System.nanoTime();
        context.node().clock().recordSample(peer, reported.clock(), tookMillis);
        if (reported.state().leads()) {
            context.leadership().onLeaderElected(peer, reported.state().term());
            context.onLeaderTime(peer, reported.logTime());
        }
        for (ShardState replica : known.replicas()) {
            LocalShard own = replica.leads() ? shards.local(replica.number()) : null;
            if (own != null) {
                own.context().onLeaderTime(replica.name(), replica.logTime());
            }
        }
    }

    private void checkMembers(List<PeerId> all) {
        List<String> names = all.stream()
                .map(member -> member.getEndpoint().toString())
                .sorted()
                .toList();
        if (!names.equals(logged)) {
            logged = names;
            LOG.log(Level.INFO, "the members of the cluster are " + String.join(", ", names));
        }
        long before = checked;
        checked = System.nanoTime();
        if (checked - before > PAUSED_NANOS) {
            return; // This node was paused, not its peers. Disconnecting would discard replies that have arrived.
        }
        peers.forEach((peer, known) -> {
            if (known.loggedAsMissing != known.isMissing()) {
                known.loggedAsMissing = !known.loggedAsMissing;
                LOG.log(
                        known.refused != null ? Level.DEBUG : known.loggedAsMissing ? Level.WARNING : Level.INFO,
                        peer.getEndpoint() + (known.loggedAsMissing ? " does not answer" : " answers again"));
                if (known.loggedAsMissing) {
                    control.disconnect(peer.getEndpoint());
                }
            }
        });
    }

    /** The latest shard replica states of this node and of every responding peer. */
    public Map<Endpoint, List<ShardState>> replicas() {
        Map<Endpoint, List<ShardState>> replicas = new HashMap<>();
        NodeReport here = own;
        replicas.put(self.getEndpoint(), here == null ? List.of() : here.replicas());
        peers.forEach((peer, known) -> {
            if (known.hasResponded() && known.responds()) {
                replicas.put(peer.getEndpoint(), known.replicas());
            }
        });
        return replicas;
    }

    /** The latest report of this node and of every peer that has sent one. */
    public Map<PeerId, NodeReport> reports() {
        Map<PeerId, NodeReport> reports = new HashMap<>();
        NodeReport here = own;
        reports.put(self, here == null ? localReport() : here);
        peers.forEach((peer, known) -> {
            NodeReport reported = known.report;
            if (reported != null) {
                reports.put(peer, reported);
            }
        });
        return reports;
    }

    private Set<Endpoint> peersInRegion() {
        String region = context.node().region();
        return region.isEmpty()
                ? Set.of()
                : peers.entrySet().stream()
                        .filter(peer -> peer.getValue().region().equals(region))
                        .map(peer -> peer.getKey().getEndpoint())
                        .collect(Collectors.toSet());
    }

    /** The peers that currently respond. */
    public List<Endpoint> responding() {
        return peers.entrySet().stream()
                .filter(peer ->
                        peer.getValue().hasResponded() && peer.getValue().responds())
                .map(peer -> peer.getKey().getEndpoint())
                .toList();
    }

    /** The peers that do not respond. */
    public Set<PeerId> unresponsive() {
        return peers.entrySet().stream()
                .filter(peer -> !peer.getValue().responds())
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    /** Milliseconds since any of these members last responded. */
    public long silentMillis(Collection<PeerId> silent) {
        return silent.stream()
                .map(peers::get)
                .filter(Objects::nonNull)
                .mapToLong(peer -> TimeUnit.NANOSECONDS.toMillis(peer.silentNanos()))
                .min()
                .orElse(0);
    }

    /** A member's report; null if it does not respond, or another node has taken its address. */
    public @Nullable NodeReport reportOf(PeerId member) {
        PeerState known = peers.get(member);
        NodeReport reported = known == null || !known.responds() ? null : known.report;
        return reported != null && reported.isFrom(member) ? reported : null;
    }

    /** The number of members as of the last tick. Avoids JRaft, which may be busy with an election. */
    public int count() {
        return peers.size() + 1;
    }

    /** The number of voters as of the last tick. */
    public int voterCount() {
        return Math.max(1, voters.size());
    }

    /** Discards the peers' reports, because a recovery may have dropped some of them. */
    public void reset() {
        peers.clear();
        voters = List.of();
    }

    /** Transfers leadership before a shutdown; returns whether there is an eligible target. */
    public boolean transferLeadership() {
        return groups.transferLeadership(peers);
    }

    /** Triggers a replica comparison, and completes when all healthy members have finished it. */
    public CompletableFuture<List<MemberState>> compare() {
        return groups.compare().thenApply(done -> list());
    }

    /** The states of all members, this node first. */
    public List<MemberState> list() {
        return list.of(localReport(), peers);
    }

    private NodeReport localReport() {
        return report.build(votes(self));
    }

    /** Cancels pending waits for peers. */
    @Override
    public void close() {
        groups.close();
    }
}
