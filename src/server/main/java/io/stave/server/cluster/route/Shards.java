package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.LeaderTracker;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.node.RemoteLogPositions;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ShardInfo;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * This node's registry of shards: the {@linkplain LocalShards local replicas}, proxies for the remote shards, and the
 * cached shard map.
 */
public final class Shards implements ShardSource, AutoCloseable {

    /** A node counts as responding for three seconds, and its report may have taken one more to arrive. */
    private static final long MAX_REPORT_AGE_MILLIS = 4_000;

    private final Endpoint self;
    private final PeerNetwork network;
    private final Runnable check;
    private final LocalShards here;
    private final LocalShard home;
    private final Messenger messenger;
    private final ConcurrentMap<Integer, RemoteShard> remoteShards = new ConcurrentHashMap<>();

    /** The leaders of remote shards, as reported by peers. */
    private final ConcurrentMap<Integer, LeaderTracker> leaderships = new ConcurrentHashMap<>();

    private volatile ShardMap map = ShardMap.UNSHARDED;

    /** The peers in this node's region. */
    private volatile Set<Endpoint> near = Set.of();

    /** The latest replica states of each responding node. */
    private volatile Map<Endpoint, List<ShardState>> replicas = Map.of();

    /** The responding peers. */
    private volatile List<Endpoint> others = List.of();

    private final RemoteLogPositions logs = new RemoteLogPositions();

    /**
     * Starts the home group, and the local shard replicas in the background.
     *
     * @param root the node's cluster directory
     * @param check throws if this node must not serve requests
     * @param disconnect closes the inbound peer connections
     */
    public Shards(Path root, PeerId self, NodeContext node, PeerNetwork network, Runnable check, Runnable disconnect) {
        this.self = self.getEndpoint();
        this.network = network;
        this.check = check;
        this.here = new LocalShards(
                root,
                self,
                node,
                network,
                check,
                disconnect,
                number -> leadership(number).leader() != null);
        this.home = here.home();
        this.messenger = new Messenger(new ShardClient(network::call, GroupContext.HOME), () -> others);
        refresh();
        here.startAll();
    }

    @Override
    public LocalShard home() {
        return home;
    }

    @Override
    public ShardMap map() {
        return map;
    }

    @Override
    public ShardMap refresh() {
        try {
            map = map.refreshed(home.member().replica());
        } catch (ServiceException e) {
            // The store is being reopened.
        }
        return map;
    }

    @Override
    public ShardHandle shard(int number) {
        LocalShard local = local(number);
        if (local != null && local.isMember() && !local.isRestoring()) {
            return local;
        }
        check.run();
        return remote(number);
    }

    @Override
    public @Nullable ShardHandle peers(int number) {
        return nodes(number).isEmpty() ? null : remote(number);
    }

    @Override
    public @Nullable LocalShard local(int number) {
        LocalShard local = number == GroupContext.HOME ? home : here.get(number);
        return local == null || (local.supervisor().isStopped() && number != GroupContext.HOME) ? null : local;
    }

    private RemoteShard remote(int number) {
        return remoteShards.computeIfAbsent(
                number,
                unused -> new RemoteShard(
                        new ShardClient(network::call, number),
                        home.context().node(),
                        () -> leader(number),
                        () -> nodes(number),
                        () -> voters(number)));
    }

    private int voters(int number) {
        if (number == GroupContext.HOME) {
            return home.member().voters().size();
        }
        Part part = map.part(number);
        return part == null ? 0 : part.members().size();
    }

    private LeaderTracker leadership(int number) {
        return leaderships.computeIfAbsent(number, unused -> new LeaderTracker(new PeerId(self, 0), number));
    }

    private List<Endpoint> nodes(int number) {
        Part part = map.part(number);
        List<PeerId> all =
                number == GroupContext.HOME ? home.member().members() : part == null ? List.of() : part.all();
        return all.stream()
                .map(PeerId::getEndpoint)
                .filter(node -> !node.equals(self))
                .sorted(Comparator.comparing(node -> !near.contains(node)))
                .toList();
    }

    public Messenger messenger() {
        return messenger;
    }

    /** Sets the peers in this node's region, which stale reads try first. */
    public void near(Set<Endpoint> nodes) {
        near = nodes;
    }

    /** Records the replica states that the responding nodes have reported. */
    public void replicas(Map<Endpoint, List<ShardState>> report) {
        replicas = report;
        others = report.keySet().stream().filter(node -> !node.equals(self)).toList();
        for (LocalShard shard : here.all()) {
            // JRaft reports a lost leader only once, and only to voters.
            if (!shard.member().isVoter() || !shard.member().hasLeader()) {
                forgetLostLeader(shard.context().number(), shard.context().leadership(), report);
            }
        }
        NodeContext node = home.context().node();
        report.values().stream()
                .flatMap(List::stream)
                .filter(replica -> replica.leads()
                        && (replica.logTime() != 0 || node.clock().isKnown()))
                .filter(leader -> !hasUnmappedSplit(leader))
                .forEach(leader -> logs.update(
                        leader.number(),
                        // The first release reports no log time, since there it equals the wall clock.
                        leader.logTime() != 0 ? leader.logTime() : node.clock().millis() - MAX_REPORT_AGE_MILLIS,
                        node.epoch().get(),
                        leader.applied(),
                        node.handOffs().contact(leader.number()).isInDoubt()));
    }

    /**
     * Whether a shard has split but this node's map does not show it yet. Its position then says nothing about the
     * split-off keys, whose versions continue in another log.
     */
    private boolean hasUnmappedSplit(ShardState replica) {
        Part part = map().part(replica.number());
        return part != null
                && replica.slots() != 0
                && replica.slots() < part.slots().count();
    }

    /** Otherwise the shard would appear to have a leader forever, and could never be recovered. */
    private static void forgetLostLeader(int number, LeaderTracker known, Map<Endpoint, List<ShardState>> report) {
        long term = known.term();
        PeerId leader = known.leader();
        if (leader != null
                && report.getOrDefault(leader.getEndpoint(), List.of()).stream()
                        .noneMatch(
                                replica -> replica.number() == number && (replica.leads() || replica.term() < term))) {
            known.onLeaderLost(term);
        }
    }

    @Override
    public long logTime(int number) {
        LocalShard local = local(number);
        if (local != null && local.isMember()) {
            return local.context().clock().entryTime();
        }
        return logs.time(number);
    }

    @Override
    public long version(int number) {
        return logs.version(number);
    }

    /** The shards and their placement. */
    public List<ShardInfo> list() {
        ShardView view = ShardView.of(home.member(), replicas);
        return map.shards().stream().map(part -> describe(part, view)).toList();
    }

    private ShardInfo describe(Part part, ShardView view) {
        LocalShard local = part.number() == GroupContext.HOME ? home : here.get(part.number());
        // A replica that was removed, or has no data yet, does not know the leader.
        return view.describe(
                part,
                local != null && (local == home || local.isMember())
                        ? local.member().leader()
                        : null);
    }

    private @Nullable PeerId leader(int number) {
        LocalShard local = number == GroupContext.HOME ? home : here.get(number);
        return local == null ? leadership(number).leader() : local.member().leader();
    }

    /** The local replicas, excluding the home group's. */
    public Collection<LocalShard> here() {
        return here.all();
    }

    /** The highest staleness of any local replica, in milliseconds. */
    public long lag() {
        return map.shards().stream()
                .map(part -> local(part.number())) // Peers serve the shards whose local data cannot be trusted.
                .filter(shard -> shard != null && shard.isMember())
                .mapToLong(shard -> shard.freshness().lag())
                .max()
                .orElse(0);
    }

    /** Records a shard's leader as reported by a peer. */
    public void onLeaderReported(int number, PeerId leader, long term) {
        LocalShard local = here.get(number);
        (local == null ? leadership(number) : local.context().leadership()).onLeaderElected(leader, term);
    }

    /**
     * Why this node is not ready after startup; null if it is. Until it has all its replicas, losing another node might
     * be unsafe.
     */
    public @Nullable String notReadyReason() {
        if (!home.freshness().hasCaughtUp(home.member())) {
            return "this node has not caught up with the leader yet";
        }
        ShardMap now = refresh();
        if (!now.isSharded()) {
            return null;
        }
        String problem = here.problem();
        if (problem != null) {
            return problem;
        }
        ShardView view = ShardView.of(home.member(), replicas);
        int wanted = Math.min(ShardMap.REPLICAS, possibleVoters(view));
        long incomplete = now.shards().stream()
                .filter(part -> view.respondingVoters(part.number()) < wanted
                        || (part.all().stream()
                                        .anyMatch(member -> member.getEndpoint().equals(self))
                                && !isComplete(here.get(part.number()))))
                .count();
        return incomplete == 0
                ? null
                : "this node is waiting for the replicas of " + incomplete + (incomplete == 1 ? " shard" : " shards");
    }

    /**
     * The number of responding nodes, including this one, that may be shard voters. A lost voter can be replaced by
     * one.
     */
    private int possibleVoters(ShardView view) {
        Regions regions = Regions.read(home.member().replica());
        return (int) home.member().members().stream()
                .filter(member -> regions.votes(member) && view.responds(member.getEndpoint()))
                .count();
    }

    private static boolean isComplete(@Nullable LocalShard shard) {
        return shard != null
                && shard.member().hasLeader()
                && !shard.isRestoring()
                && shard.member().members().contains(shard.context().self());
    }

    /** The local replicas, including the home group's. */
    public Stream<LocalShard> allLocal() {
        return Stream.concat(Stream.of(home), here.all().stream());
    }

    /** Makes all groups forget their leader, and fences off leaders of earlier epochs. */
    public void beginEpoch() {
        leaderships.values().forEach(LeaderTracker::forget);
        allLocal().forEach(shard -> {
            shard.context().leadership().forget();
            shard.member().epoch().begin();
        });
    }

    /** Stops this node's participation in all groups. */
    public void leave() {
        allLocal().forEach(shard -> shard.supervisor().leave());
    }

    /** Called once per second. */
    public void tick() {
        here.tick(refresh().isSharded());
        remoteShards.values().forEach(RemoteShard::tick);
    }

    /** The state of every replica here, for this node's report. */
    public List<ShardState> states() {
        return here.states();
    }

    /** Registers the handlers of {@link ReplicaProtocol}. */
    public void serve(ControlPlane control) {
        here.serve(control);
    }

    @Override
    public void close() {
        here.close();
    }
}
