package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Leadership;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.node.KnownLogs;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Network;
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
 * The shards of the cluster as this node reaches them: those whose replicas are {@linkplain LocalShards here}, and the
 * others.
 */
public final class Shards implements ShardSource, AutoCloseable {

    /** A node counts as answering for three seconds, and its answer may have taken one more. */
    private static final long OLDEST_REPORT_MILLIS = 4_000;

    private final Endpoint self;
    private final Network network;
    private final Runnable check;
    private final LocalShards here;
    private final LocalShard home;
    private final Messenger messenger;
    private final ConcurrentMap<Integer, RemoteShard> elsewhere = new ConcurrentHashMap<>();

    /** Who leads the others, as their nodes have said. */
    private final ConcurrentMap<Integer, Leadership> leaderships = new ConcurrentHashMap<>();

    private volatile ShardMap map = ShardMap.WHOLE;

    /** The other nodes in the region of this one. */
    private volatile Set<Endpoint> near = Set.of();

    /** What each node that answers has said last of its replicas. */
    private volatile Map<Endpoint, List<ShardState>> replicas = Map.of();

    /** The other nodes that answer. */
    private volatile List<Endpoint> others = List.of();

    private final KnownLogs logs = new KnownLogs();

    /**
     * Starts the group of all nodes, and in the background the others.
     *
     * @param root the directory of this node's part of the cluster
     * @param check throws where this node must not answer anybody
     * @param disconnect ends the connections from other nodes
     */
    public Shards(Path root, PeerId self, NodeContext node, Network network, Runnable check, Runnable disconnect) {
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
            map = map.newest(home.member().replica());
        } catch (ServiceException e) {
            // The store is being opened again.
        }
        return map;
    }

    @Override
    public Shard shard(int number) {
        LocalShard local = local(number);
        if (local != null && local.isMember()) {
            return local;
        }
        check.run();
        return remote(number);
    }

    @Override
    public @Nullable LocalShard local(int number) {
        LocalShard local = number == GroupContext.HOME ? home : here.get(number);
        return local == null || local.supervisor().isStopped() && number != GroupContext.HOME ? null : local;
    }

    private RemoteShard remote(int number) {
        return elsewhere.computeIfAbsent(
                number,
                unused -> new RemoteShard(
                        new ShardClient(network::call, number),
                        home.context().node(),
                        () -> leader(number),
                        () -> nodes(number),
                        () -> voters(number)));
    }

    private int voters(int number) {
        Part part = map.part(number);
        return part == null ? 0 : part.members().size();
    }

    private Leadership leadership(int number) {
        return leaderships.computeIfAbsent(number, unused -> new Leadership(new PeerId(self, 0), number));
    }

    private List<Endpoint> nodes(int number) {
        Part part = map.part(number);
        return part == null
                ? List.of()
                : part.all().stream()
                        .map(PeerId::getEndpoint)
                        .filter(node -> !node.equals(self))
                        .sorted(Comparator.comparing(node -> !near.contains(node)))
                        .toList();
    }

    /** {@return the way to those who listen on other nodes} */
    public Messenger messenger() {
        return messenger;
    }

    /** Says which other nodes are in the region of this one, to be asked first for what may be old. */
    public void near(Set<Endpoint> nodes) {
        near = nodes;
    }

    /** Takes note of what the nodes that answer have said of their replicas. */
    public void replicas(Map<Endpoint, List<ShardState>> said) {
        replicas = said;
        others = said.keySet().stream().filter(node -> !node.equals(self)).toList();
        for (LocalShard shard : here.all()) {
            // The engine says when a leader is lost, but only once, and only to who votes.
            if (!shard.member().votes() || !shard.member().isLed()) {
                forgetLostLeader(shard.context().number(), shard.context().leadership(), said);
            }
        }
        NodeContext node = home.context().node();
        said.values().stream()
                .flatMap(List::stream)
                .filter(replica -> replica.leads()
                        && (replica.logTime() != 0 || node.clock().isKnown()))
                .filter(leader -> !hasGivenSlots(leader))
                .forEach(leader -> logs.heard(
                        leader.number(),
                        // The first release does not say it, for there it is the time of day of the report.
                        leader.logTime() != 0 ? leader.logTime() : node.clock().millis() - OLDEST_REPORT_MILLIS,
                        node.epoch().get(),
                        leader.applied(),
                        node.handOffs().contact(leader.number()).isInDoubt()));
    }

    /**
     * Whether a shard was divided of which this node's map does not say so yet. What it has written since says nothing
     * of the keys that it gave away: their versions go on in another log.
     */
    private boolean hasGivenSlots(ShardState replica) {
        Part part = map().part(replica.number());
        return part != null
                && replica.slots() != 0
                && replica.slots() < part.slots().count();
    }

    /** Else the shard would count as led for ever, and nobody could have it go on without the nodes that are lost. */
    private static void forgetLostLeader(int number, Leadership known, Map<Endpoint, List<ShardState>> said) {
        long term = known.term();
        PeerId leader = known.leader();
        if (leader != null
                && said.getOrDefault(leader.getEndpoint(), List.of()).stream()
                        .noneMatch(
                                replica -> replica.number() == number && (replica.leads() || replica.term() < term))) {
            known.ends(term);
        }
    }

    @Override
    public long logTime(int number) {
        LocalShard local = local(number);
        if (local != null && local.isMember()) {
            return local.context().clock().ofEntry();
        }
        return logs.time(number);
    }

    @Override
    public long version(int number) {
        return logs.version(number);
    }

    /** Which shards there are, and where. */
    public List<ShardInfo> list() {
        ShardView view = ShardView.of(home.member(), replicas);
        return map.shards().stream().map(part -> describe(part, view)).toList();
    }

    private ShardInfo describe(Part part, ShardView view) {
        LocalShard local = part.number() == GroupContext.HOME ? home : here.get(part.number());
        // One that was given up, or has no data yet, does not know.
        return view.describe(
                part,
                local != null && (local == home || local.isMember())
                        ? local.member().leader()
                        : null);
    }

    private @Nullable PeerId leader(int number) {
        LocalShard local = here.get(number);
        return local == null ? leadership(number).leader() : local.member().leader();
    }

    /** The replicas on this node, but for that of the group of all nodes. */
    public Collection<LocalShard> here() {
        return here.all();
    }

    /** For how many milliseconds the replicas that are here may have missed writes. */
    public long lag() {
        return map.shards().stream()
                .map(part -> local(part.number())) // Others answer for those whose data is not to be trusted.
                .filter(shard -> shard != null && shard.isMember())
                .mapToLong(shard -> shard.freshness().lag())
                .max()
                .orElse(0);
    }

    /** Takes note of who leads a shard. */
    public void leads(int number, PeerId leader, long term) {
        LocalShard local = here.get(number);
        (local == null ? leadership(number) : local.context().leadership()).begins(leader, term);
    }

    /**
     * Why this node should not be relied on yet after its start, for what is lost with another one might not be here;
     * null if it can be.
     */
    public @Nullable String missing() {
        if (!home.freshness().hasBeenCurrent(home.member())) {
            return "this node does not know yet what has happened lately";
        }
        ShardMap now = refresh();
        if (!now.isDivided()) {
            return null;
        }
        String problem = here.problem();
        if (problem != null) {
            return problem;
        }
        ShardView view = ShardView.of(home.member(), replicas);
        int wanted = Math.min(ShardMap.REPLICAS, possibleVoters(view));
        long incomplete = now.shards().stream()
                .filter(part -> view.answeringVoters(part.number()) < wanted
                        || part.all().stream()
                                        .anyMatch(member -> member.getEndpoint().equals(self))
                                && !isComplete(here.get(part.number())))
                .count();
        return incomplete == 0
                ? null
                : "this node is getting its part of " + incomplete + (incomplete == 1 ? " shard" : " shards");
    }

    /**
     * How many nodes there are now that may vote in a shard, this one included if it is to: a lost one may be replaced.
     */
    private int possibleVoters(ShardView view) {
        Regions regions = Regions.read(home.member().replica());
        return (int) home.member().members().stream()
                .filter(member -> regions.votes(member) && view.answers(member.getEndpoint()))
                .count();
    }

    private static boolean isComplete(@Nullable LocalShard shard) {
        return shard != null
                && shard.member().isLed()
                && shard.member().members().contains(shard.context().self());
    }

    /** All replicas on this node. */
    public Stream<LocalShard> allHere() {
        return Stream.concat(Stream.of(home), here.all().stream());
    }

    /** Has all groups on this node forget who led them, and listen to nobody of an earlier epoch. */
    public void begin() {
        leaderships.values().forEach(Leadership::forget);
        allHere().forEach(shard -> {
            shard.context().leadership().forget();
            shard.member().epoch().begin();
        });
    }

    /** Has this node take no part any more. */
    public void leave() {
        allHere().forEach(shard -> shard.supervisor().leave());
    }

    /** To be called once a second. */
    public void watch() {
        here.watch(refresh().isDivided());
        elsewhere.values().forEach(RemoteShard::watch);
    }

    /** The state of every replica here, for this node's report. */
    public List<ShardState> states() {
        return here.states();
    }

    /** Registers the handlers of {@link ReplicaProtocol}. */
    public void serve(Control control) {
        here.serve(control);
    }

    @Override
    public void close() {
        here.close();
    }
}
