package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.Comparison.Result;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.GroupWatch.Other;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.Shards;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * Looks after the groups that this node has a replica of, by what the others in them have said: each has a
 * {@link GroupWatch}.
 */
final class OwnGroups {

    /** A member of a shard of which nothing is known. */
    private static final Other SILENT = new Other(false, false, false, false, false, 0, 0, new Result(0, ""));

    /** Somebody who waits for a comparison after that at this index. */
    private record Waiting(long after, CompletableFuture<@Nullable Void> done) {}

    private final Shards shards;
    private final GroupContext context;
    private final GroupWatch home;

    /** For the thread that looks. */
    private final Map<Integer, GroupWatch> watches = new HashMap<>();

    private final Queue<Waiting> waiting = new ConcurrentLinkedQueue<>();

    OwnGroups(Shards shards) {
        this.shards = shards;
        this.context = shards.home().context();
        this.home = new GroupWatch(shards.home());
    }

    /** To be called once a second, by one thread, with what is known of the other nodes. */
    void look(Map<PeerId, Peer> peers) {
        if (shards.home().member().members().contains(context.self())) {
            context.leadership().check();
        }
        Map<PeerId, Other> others = others(peers);
        home.look(others);
        checkWaiting(others);
        Map<Integer, Map<PeerId, Other>> ofShards = ofShards(peers);
        watches.values().removeIf(watch -> !shards.here().contains(watch.shard()));
        for (LocalShard shard : shards.here()) {
            shard.context().leadership().check();
            int number = shard.context().number();
            Map<PeerId, Other> members = ofShards.getOrDefault(number, new HashMap<>());
            List<PeerId> all = shard.member().members();
            members.keySet().retainAll(all);
            all.stream()
                    .filter(peer -> !peer.equals(shard.context().self()))
                    .forEach(peer -> members.putIfAbsent(peer, SILENT));
            watches.computeIfAbsent(number, unused -> new GroupWatch(shard)).look(members);
        }
    }

    private static Map<PeerId, Other> others(Map<PeerId, Peer> peers) {
        Map<PeerId, Other> others = new HashMap<>();
        peers.forEach((peer, known) -> others.put(peer, known.asMember()));
        return others;
    }

    /** What is known of the other replicas of the shards that are here. Takes note of who leads any. */
    private Map<Integer, Map<PeerId, Other>> ofShards(Map<PeerId, Peer> peers) {
        Map<Integer, Map<PeerId, Other>> others = new HashMap<>();
        peers.values().forEach(known -> {
            for (ShardState replica : known.replicas()) {
                if (replica.leads() && known.answers()) {
                    shards.leads(replica.number(), replica.name(), replica.term());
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

    /** Has another node lead the cluster; returns whether there is one that can. */
    boolean handOver(Map<PeerId, Peer> peers) {
        return home.handOver(others(peers), other -> true, "it is being stopped");
    }

    /** By the same that was judged: what has come since may not be. */
    private void checkWaiting(Map<PeerId, Other> others) {
        long index = context.comparison().last().index();
        boolean complete = others.values().stream()
                .allMatch(other -> !other.isWell() || other.compared().index() >= index);
        waiting.removeIf(one -> complete && index > one.after && one.done.complete(null));
    }

    /** Has all nodes compare their data; completes when those that are well have done so. */
    CompletableFuture<@Nullable Void> compare() {
        Waiting one = new Waiting(context.comparison().last().index(), new CompletableFuture<>());
        return context.comparison().ask(shards.home().leader()::execute).thenCompose(asked -> {
            waiting.add(one);
            return one.done;
        });
    }

    /** Ends what waits for the others. */
    void close() {
        waiting.forEach(one -> one.done.cancel(false));
    }
}
