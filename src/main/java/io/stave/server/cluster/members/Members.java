package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.members.StateProtocol.MemberStates;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.members.StateProtocol.StateResponse;
import io.stave.server.cluster.node.MemoryExchange;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.PeerMemory;
import io.stave.server.cluster.node.Run;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.route.Supervisor;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Network;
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
 * What this node knows of the other members, whom it asks once a second how they are, and what it tells them of itself.
 * Never waits for a disk: else a node whose disk hangs would notice nothing any more.
 */
public final class Members implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int SECONDS_BETWEEN_FIGURES = 10;
    private static final long PAUSED_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long ASKER_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final GroupContext context;
    private final PeerId self;
    private final Control control;
    private final Membership membership;
    private final Shards shards;
    private final Supervisor supervisor;
    private final OwnGroups groups;
    private final OwnProgress progress;
    private final OwnReport report;
    private final MemberList list;
    private final Network network;
    private final PeerMemory memory;
    private final ConcurrentMap<PeerId, Peer> peers = new ConcurrentHashMap<>();

    /** When each has asked last. */
    private final ConcurrentMap<PeerId, Long> askers = new ConcurrentHashMap<>();

    /** What this node has said of itself a second ago; null before that. */
    private volatile @Nullable Report own;

    /** Who votes, as it was a second ago. */
    private volatile List<PeerId> voters = List.of();

    // For the thread.
    private List<String> logged = List.of();
    private int looks;
    private long checked = System.nanoTime();

    /**
     * Creates it.
     *
     * @param run the start of this node
     * @throws IOException if it cannot be read what this node remembers of the others
     */
    public Members(Shards shards, Control control, Membership membership, Network network, Run run) throws IOException {
        this.shards = shards;
        this.membership = membership;
        this.context = shards.home().context();
        this.self = context.self();
        this.control = control;
        this.supervisor = shards.home().supervisor();
        this.groups = new OwnGroups(shards);
        this.progress = new OwnProgress(self.getEndpoint());
        this.report = new OwnReport(shards, membership, network, progress);
        this.list = new MemberList(context, this::votes);
        this.network = network;
        this.memory = new PeerMemory(context.root(), self.toString(), run, this::logs);
        // Anonymous, so that the peer does not mistake it for the comparison of memories that precedes votes.
        network.refusals().onConnect(peer -> control.ask(peer, StateProtocol.STATE, StateRequest.ANONYMOUS)
                .thenAccept(response -> network.refusals().set(peer, refusal(response.report()))));
        control.serve(StateProtocol.STATE, request -> CompletableFuture.completedFuture(respond(request)));
        control.serve(StateProtocol.MEMBERS, request -> CompletableFuture.completedFuture(new MemberStates(list())));
    }

    private StateResponse respond(StateRequest request) {
        boolean unused = membership.meets(request.sender());
        String name = request.sender().name();
        requireAccepted(name, request.featureVersion());
        compareMemories(name, request.memory());
        noteAsker(name);
        return new StateResponse(here(), memory.tell(name));
    }

    private String refusal(Report said) {
        return context.node().forms().refusal(said.state().release(), said.forms());
    }

    /** A refused node must not learn who leads, or it would forward requests. */
    private void requireAccepted(String name, int featureVersion) {
        PeerId peer = PeerId.parsePeer(name);
        String refusal = peer == null ? "" : network.refusals().reason(peer.getEndpoint());
        // A node that was upgraded again says so, since it may ask before it listens.
        if (!refusal.isEmpty() && context.node().forms().has(featureVersion + 1)) {
            throw new ServiceException(Reason.UNAVAILABLE, name + " " + refusal);
        }
    }

    private void noteAsker(String name) {
        PeerId asker = PeerId.parsePeer(name);
        if (asker != null) {
            askers.put(asker, System.nanoTime());
        }
    }

    /** The nodes that have asked lately how this one is, and so take it for a member, whether it knows them or not. */
    public Set<PeerId> askers() {
        return Set.copyOf(askers.keySet());
    }

    /** Says where this node serves clients, what may fail together with it, and how much it is to have. */
    public void announce(@Nullable String http, @Nullable String redis, String zone, int weight) {
        report.announce(http, redis, zone, weight);
    }

    public long now() {
        return context.node().clock().millis();
    }

    private boolean votes(PeerId member) {
        return voters.isEmpty() || voters.contains(member);
    }

    /** Asks them, and acts on what they have said before. To be called once a second, by one thread. */
    public void look() {
        Member member = supervisor.member();
        member.resignIfHeldUp();
        List<PeerId> all = member.members();
        peers.keySet().retainAll(all);
        askers.values().removeIf(asked -> System.nanoTime() - asked > ASKER_NANOS);
        voters = member.voters();
        for (PeerId peer : all) {
            if (!peer.equals(self)) {
                ask(peer, peers.computeIfAbsent(peer, unused -> new Peer()));
            }
        }
        if (looks++ % SECONDS_BETWEEN_FIGURES == 0) {
            report.measure();
        }
        checkClocks(all);
        checkMembers(all);
        groups.look(peers);
        own = here();
        shards.near(near());
        Map<Endpoint, List<ShardState>> replicas = replicas();
        shards.replicas(replicas);
        progress.observe(ShardView.of(member, replicas));
    }

    /** {@return which replica on this node fails to catch up; null if none does} */
    public @Nullable String stall() {
        return progress.stall();
    }

    private void checkClocks(List<PeerId> all) {
        context.node().clock().decide(self, all);
        context.node().clock().check(all);
        context.node()
                .handOffs()
                .othersAreCalm(
                        peers.values().stream().mapToLong(Peer::calmNanos).max().orElse(0));
    }

    private void ask(PeerId peer, Peer known) {
        if (known.underWay) {
            return;
        }
        known.underWay = true;
        long sent = System.nanoTime();
        String name = peer.toString();
        StateRequest request = new StateRequest(membership.introduce(), memory.tell(name), 0);
        var unused = control.ask(peer.getEndpoint(), StateProtocol.STATE, request)
                .whenComplete((response, failure) -> {
                    known.underWay = false;
                    known.refuses = response == null && isRefusal(failure);
                    if (response != null
                            && membership.meets(response.report().node())
                            && accepts(peer, known, response.report())) {
                        known.asked = sent;
                        heard(peer, known, response.report(), TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - sent));
                        if (response.report().isOf(peer)) { // or another node has its address by now
                            network.workers().execute(() -> compareMemories(name, response.memory()));
                        }
                    }
                });
    }

    /** A member that lacks the agreed feature version cannot read the log, and counts as down. */
    private boolean accepts(PeerId peer, Peer known, Report said) {
        String refusal = refusal(said);
        network.refusals().set(peer.getEndpoint(), refusal);
        if (!refusal.isEmpty() && known.refused == null) {
            LOG.log(Level.WARNING, peer.getEndpoint() + " " + refusal);
        }
        known.refused = refusal.isEmpty() ? null : said;
        return refusal.isEmpty();
    }

    /**
     * Compares what this node and a peer remember of each other. Afterwards they exchange votes, unless this node turns
     * out to have lost state, in which case it stops participating.
     */
    private void compareMemories(String name, MemoryExchange said) {
        PeerId peer = PeerId.parsePeer(name);
        if (peer == null) {
            return; // The request was anonymous.
        }
        String forgotten = memory.hear(name, said);
        if (forgotten.isEmpty()) {
            network.introduced(peer.getEndpoint());
        } else if (!supervisor.isStopped()) {
            NodeDirectory.forget(context.root());
            supervisor.distrust(forgotten);
            shards.here().forEach(shard -> shard.supervisor().distrust(forgotten));
        }
    }

    /** How far the logs on this node are, by the names that {@link PeerMemory} knows the replicas by. */
    private Map<String, PeerMemory.Log> logs() {
        Map<String, PeerMemory.Log> logs = new HashMap<>();
        shards.allHere().forEach(shard -> {
            Member member = shard.member();
            long last = member.lastEntry();
            logs.put(
                    shard.context().number() + "/" + member.self(),
                    new PeerMemory.Log(Math.min(last, member.applied()), last));
        });
        return logs;
    }

    /** Whether there is nobody at the other end: what only takes long may still come. */
    private static boolean isRefusal(Throwable failure) {
        Throwable cause = failure;
        while (cause != null && !(cause instanceof ConnectException)) {
            cause = cause.getCause();
        }
        return cause != null;
    }

    private void heard(PeerId peer, Peer known, Report said, long tookMillis) {
        Member here = supervisor.member();
        known.entriesAhead = said.state().applied() - here.applied();
        known.millisAhead = said.time() - here.replica().time();
        known.said = said;
        known.heard = System.nanoTime();
        context.node().clock().heard(peer, said.clock(), tookMillis);
        if (said.state().leads()) {
            context.leadership().begins(peer, said.state().term());
            context.heard(peer, said.logTime());
        }
        for (ShardState replica : known.replicas()) {
            LocalShard own = replica.leads() ? shards.local(replica.number()) : null;
            if (own != null) {
                own.context().heard(replica.name(), replica.logTime());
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
            if (known.isMissed != known.isMissing()) {
                known.isMissed = !known.isMissed;
                LOG.log(
                        known.refused != null ? Level.DEBUG : known.isMissed ? Level.WARNING : Level.INFO,
                        peer.getEndpoint() + (known.isMissed ? " does not answer" : " answers again"));
                if (known.isMissed) {
                    control.giveUp(peer.getEndpoint());
                }
            }
        });
    }

    /** What each node has said last of its replicas of shards, this one included; without those that do not answer. */
    public Map<Endpoint, List<ShardState>> replicas() {
        Map<Endpoint, List<ShardState>> replicas = new HashMap<>();
        Report here = own;
        replicas.put(self.getEndpoint(), here == null ? List.of() : here.replicas());
        peers.forEach((peer, known) -> {
            if (known.hasAnswered() && known.answers()) {
                replicas.put(peer.getEndpoint(), known.replicas());
            }
        });
        return replicas;
    }

    /** What the members have said of themselves last, this one included; nothing of those that have not yet. */
    public Map<PeerId, Report> reports() {
        Map<PeerId, Report> reports = new HashMap<>();
        Report here = own;
        reports.put(self, here == null ? here() : here);
        peers.forEach((peer, known) -> {
            Report said = known.said;
            if (said != null) {
                reports.put(peer, said);
            }
        });
        return reports;
    }

    /** The other nodes in the region of this one. */
    private Set<Endpoint> near() {
        String region = context.node().region();
        return region.isEmpty()
                ? Set.of()
                : peers.entrySet().stream()
                        .filter(peer -> peer.getValue().region().equals(region))
                        .map(peer -> peer.getKey().getEndpoint())
                        .collect(Collectors.toSet());
    }

    /** The other members that answer. */
    public List<Endpoint> answering() {
        return peers.entrySet().stream()
                .filter(peer -> peer.getValue().hasAnswered() && peer.getValue().answers())
                .map(peer -> peer.getKey().getEndpoint())
                .toList();
    }

    /** The members that do not answer. */
    public Set<PeerId> silent() {
        return peers.entrySet().stream()
                .filter(peer -> !peer.getValue().answers())
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    /** For how many milliseconds none of some members has answered. */
    public long silentMillis(Collection<PeerId> silent) {
        return silent.stream()
                .map(peers::get)
                .filter(Objects::nonNull)
                .mapToLong(peer -> TimeUnit.NANOSECONDS.toMillis(peer.silentNanos()))
                .min()
                .orElse(0);
    }

    /** What a member says; null if it does not answer, or another one is at its address by now. */
    public @Nullable Report answer(PeerId member) {
        Peer known = peers.get(member);
        Report said = known == null || !known.answers() ? null : known.said;
        return said != null && said.isOf(member) ? said : null;
    }

    /** How many members there were a second ago. The engine is not asked, for it may be busy with an election. */
    public int count() {
        return peers.size() + 1;
    }

    /** How many of them voted. */
    public int voterCount() {
        return Math.max(1, voters.size());
    }

    /** Forgets what the others have said, for some of them may be lost. */
    public void forget() {
        peers.clear();
        voters = List.of();
    }

    /** Has another member lead before this one stops; returns whether there is one that can. */
    public boolean handOver() {
        return groups.handOver(peers);
    }

    /** Has all members compare their data; completes when those that are well have done so. */
    public CompletableFuture<List<MemberState>> compare() {
        return groups.compare().thenApply(done -> list());
    }

    /** How all members are, this one first. */
    public List<MemberState> list() {
        return list.of(here(), peers);
    }

    private Report here() {
        return report.build(votes(self));
    }

    /** Ends what waits for the others. */
    @Override
    public void close() {
        groups.close();
    }
}
