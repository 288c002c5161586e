package io.stave.server.cluster.route;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.node.RemoteLogPositions;
import io.stave.server.service.ServiceException;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A simulated node's view of the shards, from the map in its replica of the home group. */
public final class SimulatedShards implements ShardSource {

    private final IntFunction<@Nullable LocalShard> here;
    private final IntFunction<RemoteShard> elsewhere;

    private final RemoteLogPositions logs = new RemoteLogPositions();
    private ShardMap map = ShardMap.UNSHARDED;

    /**
     * Creates a view of the shards from one node.
     *
     * @param here returns this node's replica of a shard, if any
     * @param elsewhere returns the client for the other replicas
     */
    public SimulatedShards(IntFunction<@Nullable LocalShard> here, IntFunction<RemoteShard> elsewhere) {
        this.here = here;
        this.elsewhere = elsewhere;
    }

    /** A shard with replicas on other nodes. */
    public static RemoteShard remote(
            ShardClient client, NodeContext node, Supplier<@Nullable PeerId> leads, Supplier<List<PeerId>> nodes) {
        return new RemoteShard(
                client,
                node,
                leads,
                () -> nodes.get().stream().map(PeerId::getEndpoint).toList(),
                () -> nodes.get().size());
    }

    /** Checks whether a shard is reachable. Call once per second. */
    public static void watch(RemoteShard shard) {
        shard.tick();
    }

    /** Records the log position reported by the leader of a group that has no local replica. */
    public void heard(int number, long time, long applied) {
        NodeContext node = home().context().node();
        logs.update(
                number,
                time,
                node.epoch().get(),
                applied,
                node.handOffs().contact(number).isInDoubt());
    }

    @Override
    public ShardMap map() {
        return map;
    }

    @Override
    public ShardMap refresh() {
        try {
            map = map.refreshed(home().member().replica());
        } catch (ServiceException e) {
            // The store is being reopened.
        }
        return map;
    }

    @Override
    public ShardHandle shard(int number) {
        LocalShard local = local(number);
        return local == null ? elsewhere.apply(number) : local;
    }

    @Override
    public ShardHandle peers(int number) {
        return elsewhere.apply(number);
    }

    @Override
    public LocalShard home() {
        return Objects.requireNonNull(local(1));
    }

    @Override
    public @Nullable LocalShard local(int number) {
        return here.apply(number);
    }

    @Override
    public long logTime(int number) {
        LocalShard local = local(number);
        return local == null ? logs.time(number) : local.context().clock().entryTime();
    }

    @Override
    public long version(int number) {
        return logs.version(number);
    }
}
