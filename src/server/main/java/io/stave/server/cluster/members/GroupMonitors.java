package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.members.GroupMonitor.PeerStatus;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlClient;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/** Runs a {@link GroupMonitor} for each group that has a local replica, and feeds it the peers' reports. */
final class GroupMonitors {

    /** A shard member that has not reported. */
    private static final PeerStatus SILENT =
            new PeerStatus(false, false, false, false, false, 0, 0, new Result(0, ""), Rebuild.NONE);

    /** A caller waiting for a comparison later than the one at this index. */
    private record Waiting(long after, CompletableFuture<@Nullable Void> done) {}

    private final Shards shards;
    private final ControlClient control;
    private final GroupContext context;
    private final GroupMonitor home;

    /** Confined to the polling thread. */
    private final Map<Integer, GroupMonitor> watches = new HashMap<>();

    private final Queue<Waiting> waiting = new ConcurrentLinkedQueue<>();

    GroupMonitors(Shards shards, ControlClient control) {
        this.control = control;
        this.shards = shards;
        this.context = shards.home().context();
        this.home = new GroupMonitor(shards.home(), control);
    }

    /** Called once per second, by one thread. */
    void tick(Map<PeerId, PeerState> peers) {
        if (shards.home().member().members().contains(context.self())) {
            context.leadership().warnIfLeaderless();
        }
        Map<PeerId, PeerStatus> others = others(peers);
        home.tick(others);
        checkWaiting(others);
        Map<Integer, Map<PeerId, PeerStatus>> ofShards = ofShards(peers);
        watches.values().removeIf(watch -> !shards.here().contains(watch.shard()));
        for (LocalShard shard : shards.here()) {
            shard.context().leadership().warnIfLeaderless();
            int number = shard.context().number();
            Map<PeerId, PeerStatus> members = ofShards.getOrDefault(number, new HashMap<>());
            List<PeerId> all = shard.member().members();
            members.keySet().retainAll(all);
            all.stream()
                    .filter(peer -> !peer.equals(shard.context().self()))
                    .forEach(peer -> members.putIfAbsent(peer, SILENT));
            watches.computeIfAbsent(number, unused -> new GroupMonitor(shard, control))
                    .tick(members);
        }
    }

    private static Map<PeerId, PeerStatus> others(Map<PeerId, PeerState> peers) {
        Map<PeerId, PeerStatus> others = new HashMap<>();
        peers.forEach((peer, known) -> others.put(peer, known.asMember()));
        return others;
    }

    /** The peers' replicas of the local shards. Also records the reported leader of every shard. */
    private Map<Integer, Map<PeerId, PeerStatus>> ofShards(Map<PeerId, PeerState> peers) {
        Map<Integer, Map<PeerId, PeerStatus>> others = new HashMap<>();
        peers.values().forEach(known -> {
            for (ShardState replica : known.replicas()) {
                if (replica.leads() && known.responds()) {
                    shards.onLeaderReported(replica.number(), replica.name(), replica.term());
                }
                LocalShard here = shards.local(replica.number());
                if (here != null) {
                    others.computeIfAbsent(replica.number(), unused -> new HashMap<>())
                            .put(
                                    replica.name(),
                                    known.asMember(replica, here.member().applied()));
                }
            }
        });
        return others;
    }

    /** Transfers leadership of the home group; returns whether there is an eligible target. */
    boolean transferLeadership(Map<PeerId, PeerState> peers) {
        return home.transferLeadership(others(peers), other -> true, "it is being stopped");
    }

    /** Uses the reports that were just evaluated; newer ones may not have a verdict yet. */
    private void checkWaiting(Map<PeerId, PeerStatus> others) {
        long index = context.comparison().last().index();
        boolean complete = others.values().stream()
                .allMatch(other -> !other.isWell() || other.compared().index() >= index);
        waiting.removeIf(one -> complete && index > one.after && one.done.complete(null));
    }

    /** Triggers a replica comparison, and completes when all healthy members have finished it. */
    CompletableFuture<@Nullable Void> compare() {
        Waiting one = new Waiting(context.comparison().last().index(), new CompletableFuture<>());
        return context.comparison().propose(shards.home().leader()::execute).thenCompose(asked -> {
            waiting.add(one);
            return one.done;
        });
    }

    /** Cancels pending waits for peers. */
    void close() {
        waiting.forEach(one -> one.done.cancel(false));
    }
}
