package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.StaveException;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.simulation.RaftStorage.Snapshot;
import io.stave.server.cluster.simulation.SimulatedHost.Files;
import io.stave.server.replica.Replica;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Command;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Slots;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The simulated nodes and the network between them. */
final class Cluster {

    /** The wall-clock time at which the simulation starts. */
    static final long EPOCH_MILLIS = 1_800_000_000_000L;

    private static final int RETRY_MILLIS = 20;

    /** How long a connection keeps retransmitting. */
    private static final int KEPT_MILLIS = 15_000;

    /** The maximum number of groups with data. */
    private static final int MAX_GROUPS = 4;

    /** The initial state of every node. */
    private static final Snapshot INITIAL_SNAPSHOT = createInitialSnapshot();

    private record Route(PeerId from, PeerId to) {}

    private record Lost(PeerId place, long time) {}

    final World world;
    final List<PeerId> members = new ArrayList<>();
    private final List<SimulatedHost> hosts = new ArrayList<>();
    /** The number of active cuts on each route. */
    private final Map<Route, Integer> cut = new HashMap<>();

    private final List<Lost> lostDisks = new ArrayList<>();

    /** The wall-clock error of the majority of nodes in milliseconds, keyed by the time it began. */
    private final TreeMap<Long, Long> wrong = new TreeMap<>(Map.of(0L, 0L));

    /** The nodes that have lost their disk and not started since. They are new members, whose clock no peer knows. */
    private final Set<Integer> withoutClock = new HashSet<>();

    private final Set<PeerId> slow = new HashSet<>();

    /** How often each node has rejoined without its data. */
    private final Map<PeerId, Integer> lives = new HashMap<>();

    private final TreeMap<Integer, GroupLog> logs = new TreeMap<>();

    /** The nodes that host each group. */
    private final Map<Integer, List<PeerId>> groups = new HashMap<>();

    private ShardMap map = ShardMap.UNSHARDED;

    /** Whether a split is in progress. */
    private boolean isSplitting;

    /** The minimum message latency. */
    private final int latencyMillis;

    /** The maximum additional latency. */
    int slowestMillis = 2;

    Cluster(World world, int nodes, int latencyMillis) {
        this.world = world;
        this.latencyMillis = latencyMillis;
        logs.put(GroupContext.HOME, new GroupLog(INITIAL_SNAPSHOT, null));
        groups.put(GroupContext.HOME, members);
        for (int i = 0; i < nodes; i++) {
            members.add(new PeerId("10.0.0." + (i + 1), 7380));
            SimulatedHost simulatedHost = new SimulatedHost(world);
            simulatedHost.files.put(GroupContext.HOME, new Files(members, INITIAL_SNAPSHOT));
            hosts.add(simulatedHost);
        }
        for (int i = 0; i < nodes; i++) {
            start(i);
        }
    }

    private static Snapshot createInitialSnapshot() {
        SimulatedDirectory data = new SimulatedDirectory();
        byte[] entry = TransactionCodec.encode(new ServiceTransaction(List.of(), List.of(), false, null));
        TransactionCodec.stamp(entry, EPOCH_MILLIS);
        try (Replica replica = Process.replica(data, unused -> new CompletableFuture<>())) {
            Attempt<Outcome> unused = replica.apply(1, ByteBuffer.wrap(entry));
            replica.commit();
        }
        return new Snapshot(new LogId(1, 1), data);
    }

    GroupLog log(int group) {
        return Objects.requireNonNull(logs.get(group));
    }

    TreeMap<Integer, GroupLog> logs() {
        return logs;
    }

    SimulatedHost simulatedHost(int node) {
        return hosts.get(node);
    }

    // ---- processes

    void start(int node) {
        if (simulatedHost(node).process() == null) {
            simulatedHost(node).files.values().forEach(files -> files.data.heal()); // An operator would just retry.
            var unused = new Process(this, simulatedHost(node), members.get(node));
            if (withoutClock.remove(node)) {
                recordClockError();
            }
        }
    }

    @Nullable
    Process process(Endpoint at) {
        return process(index(at));
    }

    @Nullable
    Process process(int node) {
        return simulatedHost(node).process();
    }

    private int index(Endpoint at) {
        for (int i = 0; i < members.size(); i++) {
            if (members.get(i).getEndpoint().equals(at)) {
                return i;
            }
        }
        throw new IllegalArgumentException(at.toString());
    }

    /**
     * Kills a node's process.
     *
     * @param power whether unsynced data is lost too
     */
    void end(int node, boolean power) {
        Process process = process(node);
        if (process == null) {
            return;
        }
        SimulatedHost simulatedHost = simulatedHost(node);
        simulatedHost.files.forEach((group, files) -> {
            files.data.heal();
            files.data = files.data.crash(power ? CrashState.random(world.random.nextLong()) : CrashState.everything());
            try {
                if (process.has(group)) {
                    process.replica(group).close();
                }
            } catch (StaveException e) {
                // Its disk rejects all writes.
            }
        });
        simulatedHost.handOffs = simulatedHost.handOffs.crash(
                power ? CrashState.random(world.random.nextLong()) : CrashState.everything());
        process.end();
        if (power) {
            simulatedHost.reboot();
        }
    }

    /** A node's member id, which changes when it rejoins without its data. */
    PeerId name(PeerId place) {
        int life = lives.getOrDefault(place, 0);
        return life == 0 ? place : new PeerId(place.getEndpoint(), life);
    }

    /**
     * Loses a node's disk if the cluster can tolerate that. The node rejoins and catches up before it votes.
     *
     * @return whether the cluster can tolerate it
     */
    boolean loseDisk(int node) {
        PeerId place = members.get(node);
        SimulatedHost simulatedHost = simulatedHost(node);
        Map<Integer, Files> next = new TreeMap<>();
        for (int group : simulatedHost.files.keySet()) {
            Process leader = members(group).stream()
                    .map(member -> process(member.getEndpoint()))
                    .filter(one ->
                            one != null && one.has(group) && one.raft(group).isLeader())
                    .max(Comparator.comparingLong(one -> one.raft(group).term()))
                    .orElse(null);
            if (isSplitting || leader == null || leader.place.equals(place)) {
                return false;
            }
            if (leader.raft(group).isBusy()) {
                return false; // The latest entries may depend on this disk for their majority.
            }
            Files empty = new Files(members(group), leader.raft(group).snapshotNow());
            empty.log.term = hosts.stream()
                    .map(one -> one.files.get(group))
                    .filter(Objects::nonNull)
                    .mapToLong(files -> files.log.term)
                    .max()
                    .orElseThrow();
            empty.log.vote = leader.place;
            next.put(group, empty);
        }
        end(node, false);
        lives.merge(place, 1, Integer::sum);
        simulatedHost.loseDisk(next);
        lostDisks.add(new Lost(place, world.now()));
        withoutClock.add(node);
        recordClockError();
        return true;
    }

    /** Whether a node has lost its disk since the given time. */
    boolean hasLostDisk(PeerId place, long since) {
        return lostDisks.stream().anyMatch(lost -> lost.place.equals(place) && lost.time >= since);
    }

    /** Whether any node has lost its disk since the given time. */
    boolean hasLostDisk(long since) {
        return lostDisks.stream().anyMatch(lost -> lost.time >= since);
    }

    // ---- clocks

    /** Steps the wall clock on some nodes. */
    void setClocks(Set<Integer> nodes, long millis) {
        nodes.forEach(node -> {
            simulatedHost(node).clockErrorMillis += millis;
            simulatedHost(node).wasSet = true;
        });
        recordClockError();
    }

    /** A peer may still count the last sample of a replaced member, so the worse of both medians applies. */
    private void recordClockError() {
        long ofAll = medianClockError(Set.of());
        long ofKnown = medianClockError(withoutClock);
        wrong.put(world.now(), Math.abs(ofAll) > Math.abs(ofKnown) ? ofAll : ofKnown);
    }

    private long medianClockError(Set<Integer> without) {
        long[] errors = IntStream.range(0, hosts.size())
                .filter(node -> !without.contains(node))
                .mapToLong(node -> simulatedHost(node).clockErrorMillis)
                .sorted()
                .toArray();
        return errors[(errors.length - 1) / 2];
    }

    /** Whether a leader had to reject puts within an interval, because its disk or most disks were full. */
    boolean lackedSpace(PeerId leader, long from, long to) {
        long full = hosts.stream().filter(host -> host.wasFull(from, to)).count();
        return simulatedHost(index(leader.getEndpoint())).wasFull(from, to) || 2 * full > hosts.size();
    }

    /** Whether a node's wall clock was ever stepped. */
    boolean wereClocksSet(PeerId place) {
        return simulatedHost(index(place.getEndpoint())).wasSet;
    }

    /** Whether a majority of the clocks were correct throughout an interval. */
    boolean areClocksRight(long from, long to) {
        return wrong
                .subMap(wrong.floorKey(Math.max(0, from)), true, Math.max(0, Math.max(from, to)), true)
                .values()
                .stream()
                .allMatch(millis -> Math.abs(millis) < 100);
    }

    // ---- shards

    /** Checks a write that was acknowledged as being on all replicas. */
    void requireEverywhere(NamespacedKey key, long version) {
        if (isSplitting) {
            return; // During a split, two groups assign versions.
        }
        int group = map.parts().stream()
                .filter(part -> part.slots().has(key))
                .findFirst()
                .orElseThrow()
                .number();
        for (PeerId member : members(group)) {
            Files files = simulatedHost(index(member.getEndpoint())).files.get(group);
            if (files != null && files.log.last() < version) {
                throw new Violation(
                        member + " does not have entry " + version + " although it was acknowledged by all replicas");
            }
        }
    }

    /** The nodes that host a group. */
    List<PeerId> members(int group) {
        return Objects.requireNonNull(groups.get(group));
    }

    /** Called for each replica of a new group. Returns the log that they share. */
    GroupLog createGroup(int group, int parent, Snapshot begin) {
        return logs.computeIfAbsent(group, unused -> new GroupLog(begin, log(parent)));
    }

    /** Splits off the upper half of the largest group. */
    void split(int node) {
        if (isSplitting || map.parts().size() == MAX_GROUPS) {
            return;
        }
        isSplitting = true;
        Part parent = map.parts().stream()
                .max(Comparator.comparingInt(part -> part.slots().count()))
                .orElseThrow();
        int made = map.next();
        Slots given = new Slots(
                (parent.slots().from() + parent.slots().to()) / 2,
                parent.slots().to());
        List<PeerId> all = members(parent.number());
        int first = world.random.nextInt(all.size());
        groups.put(
                made,
                IntStream.range(0, ShardMap.REPLICAS)
                        .mapToObj(place -> all.get((first + place) % all.size()))
                        .toList());
        List<String> names = members(made).stream().map(PeerId::toString).toList();
        map = map.withMinShards(MAX_GROUPS).beginSplit(parent.number(), given.from());
        saveMap(
                node,
                () -> change(node, parent.number(), new Command.SplitShard(made, given, names), () -> {
                    map = map.finishSplit(parent.number(), members(made), List.of());
                    saveMap(node, () -> forget(parent.number(), made));
                }));
    }

    /** Writes the shard map to the home group. */
    private void saveMap(int node, Runnable then) {
        change(node, GroupContext.HOME, new Command.Put(ShardMap.KEY, map.encode()), then);
    }

    /** Makes a parent forget its child once all child replicas exist. */
    private void forget(int parent, int made) {
        world.after(TimeUnit.SECONDS.toNanos(1), () -> {
            if (hosts.stream().filter(one -> one.files.containsKey(made)).count() < ShardMap.REPLICAS) {
                forget(parent, made);
            } else {
                change(0, parent, new Command.Delete(ChildShard.key(made)), () -> isSplitting = false);
            }
        });
    }

    /** Applies a command in a group, retrying until it succeeds. */
    private void change(int node, int group, Command command, Runnable then) {
        Runnable again = () -> world.after(
                TimeUnit.SECONDS.toNanos(1), () -> change((node + 1) % members.size(), group, command, then));
        Process process = process(node);
        if (process == null) {
            again.run();
            return;
        }
        boolean[] completed = new boolean[1];
        var unused = process.execute(group, ServiceTransaction.of(command)).whenComplete((outcome, failure) -> {
            if (!completed[0]) {
                completed[0] = true;
                (failure == null ? then : again).run();
            }
        });
        world.after(TimeUnit.SECONDS.toNanos(12), () -> {
            if (!completed[0]) { // the node has died
                completed[0] = true;
                again.run();
            }
        });
    }

    // ---- the network

    /** Drops all messages from one node to another. */
    void cut(int from, int to) {
        int unused = cut.merge(new Route(members.get(from), members.get(to)), 1, Integer::sum);
    }

    void connect(int from, int to) {
        Integer unused = cut.computeIfPresent(
                new Route(members.get(from), members.get(to)), (way, times) -> times == 1 ? null : times - 1);
    }

    /** Heals all partitions and slowdowns. */
    void heal() {
        cut.clear();
        speedUp();
    }

    void speedUp() {
        slow.clear();
        slowestMillis = 2;
    }

    void slowDown(int node) {
        slow.add(members.get(node));
    }

    /** The maximum duration of a local operation, in microseconds. */
    int slowness(PeerId node) {
        return slow.contains(node) ? 200_000 : 2_000;
    }

    private long way() {
        return TimeUnit.MILLISECONDS.toNanos(latencyMillis) + world.delay(50, 1_000 * slowestMillis);
    }

    /** Sends a message that may be lost; its sender retries. */
    void send(Process from, PeerId to, Consumer<Process> message) {
        Route way = new Route(from.place, to);
        if (cut.containsKey(way) || slowestMillis > 2 && world.chance(20)) {
            return;
        }
        world.after(way(), () -> {
            Process there = process(to.getEndpoint());
            if (there != null && !cut.containsKey(way)) {
                there.after(0, () -> message.accept(there));
            }
        });
    }

    /** Delivers a message over a connection, which retains it while the network is down. */
    void deliver(Process from, Process to, Runnable action) {
        world.after(way(), () -> deliver(new Route(from.place, to.place), to, action, KEPT_MILLIS / RETRY_MILLIS));
    }

    private void deliver(Route way, Process to, Runnable action, int tries) {
        if (!cut.containsKey(way)) {
            to.after(0, action);
        } else if (tries > 0) {
            world.after(TimeUnit.MILLISECONDS.toNanos(RETRY_MILLIS), () -> deliver(way, to, action, tries - 1));
        }
    }
}
