package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.service.ChildShard;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A node of a {@link Simulation}: its persistent state and, while it runs, its view of its peers and its controller.
 */
final class SimulatedNode {

    /** Both the caller's timeout and the lifetime of a request. */
    static final int REQUEST_TIMEOUT_MILLIS = 5_000;

    private static final int SECONDS_ALONE = 5;
    private static final int LATE_MILLIS = 60_000;
    private static final int EPOCH_BITS = 32;

    /** What a node reports about itself. */
    record Introduction(PeerId name, Epochs epochs, List<PeerId> members, NodeReport report) {}

    final Simulation simulation;
    final int number;
    final Endpoint endpoint;
    String region = "";
    String zone = "";
    int weight = 1;
    int featureVersion = FeatureVersions.LATEST;
    boolean isShortOfSpace;

    // Persistent state.
    PeerId name;

    @Nullable
    State state;

    Epochs epochs = Epochs.NONE;
    List<PeerId> known = List.of();

    @Nullable
    PeerId replaced;

    @Nullable
    SimulatedReplica home;

    final TreeMap<Integer, SimulatedReplica> shards = new TreeMap<>();

    /** The shards that this node has ever hosted. */
    private final Set<Integer> everHosted = new HashSet<>();

    // Volatile state.
    private boolean isUp;
    boolean isStopping;
    private int life;
    private long pausedUntil;
    private int secondsAlone;
    private boolean isAsking;
    final SimulatedPeers peers = new SimulatedPeers(this);
    SimulatedController controller = new SimulatedController(this);

    /** The side of a network partition. Only nodes on the same side can communicate. */
    int side;

    /** When the node was last killed, paused, partitioned or restored. */
    long changed;

    SimulatedNode(Simulation simulation, int number) {
        this.simulation = simulation;
        this.number = number;
        this.endpoint = new Endpoint("10.0.0." + number, 7380);
        this.name = new PeerId(endpoint, number);
        simulation.nodes.put(endpoint, this);
    }

    void bootstrap(SimulatedEntry entry) {
        state = State.MEMBER;
        known = entry.members.all();
        home = new SimulatedReplica(this, GroupContext.HOME, name, entry);
        start();
    }

    /** Joins the cluster without any data. */
    void join(List<PeerId> others, @Nullable PeerId leaving) {
        stop();
        name = simulation.newName(endpoint);
        state = State.JOINING;
        known = others;
        replaced = leaving;
        epochs = Epochs.NONE;
        shards.clear();
        everHosted.clear();
        home = new SimulatedReplica(this, GroupContext.HOME, name, null);
        start();
    }

    void start() {
        if (isUp || state == null || state.isOut()) {
            return;
        }
        isUp = true;
        life++;
        changed = simulation.now();
        pausedUntil = 0;
        secondsAlone = SECONDS_ALONE;
        isAsking = false;
        peers.forget();
        controller = new SimulatedController(this);
        home.start();
        shards.values().forEach(SimulatedReplica::start);
        after(simulation.random(1_000, 1, number), this::poll);
        after(simulation.random(SimulatedReplica.TICK_MILLIS, 2, number), this::tick);
    }

    void stop() {
        isUp = false;
        isStopping = false;
        life++;
        changed = simulation.now();
    }

    void pause(long millis) {
        pausedUntil = simulation.now() + millis;
        changed = simulation.now();
        simulation.after(millis, () -> changed = simulation.now());
    }

    void cutOff(int where) {
        side = where;
        changed = simulation.now();
    }

    boolean isUp() {
        return isUp;
    }

    boolean isRunning() {
        return isUp && simulation.now() >= pausedUntil;
    }

    /** Whether the node responds to clients and operators. */
    boolean isReachable() {
        return isRunning() && side == 0 && !state.isOut();
    }

    boolean leadsAny() {
        return home.leads || shards.values().stream().anyMatch(replica -> replica.leads);
    }

    boolean hasData(int group, PeerId member) {
        SimulatedReplica there = replica(group);
        return there != null && there.name.equals(member) && there.last != null && !there.stopped;
    }

    @Nullable
    SimulatedReplica replica(int group) {
        return group == GroupContext.HOME ? home : shards.get(group);
    }

    /** Schedules a task that runs only if this process is still alive. */
    void after(long millis, Runnable work) {
        int of = life;
        simulation.after(millis, () -> run(of, work));
    }

    /** Runs a task now, or after a pause ends, or never if this process was killed. */
    void whenRunning(Runnable work) {
        run(life, work);
    }

    private void run(int of, Runnable work) {
        if (life != of || !isUp) {
            return;
        }
        if (simulation.now() < pausedUntil) {
            simulation.after(pausedUntil - simulation.now(), () -> run(of, work));
        } else {
            work.run();
        }
    }

    <T> void complete(CompletableFuture<T> done, @Nullable T value) {
        after(0, () -> done.complete(value));
    }

    void fail(CompletableFuture<?> done, String why) {
        if (!done.isDone()) { // Most timeouts fire long after the response, and a stack trace is expensive.
            after(0, () -> done.completeExceptionally(new ServiceException(Reason.UNAVAILABLE, why)));
        }
    }

    <T> CompletableFuture<T> failed(String why) {
        return CompletableFuture.failedFuture(new ServiceException(Reason.UNAVAILABLE, why));
    }

    /** Calls another node. Both request and response may be delayed, duplicated or lost. */
    <T> CompletableFuture<T> call(Endpoint to, Supplier<CompletableFuture<T>> service) {
        CompletableFuture<T> response = new CompletableFuture<>();
        after(REQUEST_TIMEOUT_MILLIS, () -> fail(response, to + " did not respond"));
        SimulatedNode other = simulation.nodes.get(to);
        long sent = simulation.now();
        int of = life;
        int copies = !simulation.faultsEnded && simulation.random(50, 3, number) == 0 ? 2 : 1;
        for (int copy = 0; copy < copies; copy++) {
            int way = simulation.delay(endpoint, to, copy);
            if (way >= 0) {
                simulation.after(way, () -> other.serve(this, of, sent, service, response));
            }
        }
        return response;
    }

    private <T> void serve(
            SimulatedNode from,
            int of,
            long sent,
            Supplier<CompletableFuture<T>> service,
            CompletableFuture<T> response) {
        if (!isUp || simulation.now() - sent > REQUEST_TIMEOUT_MILLIS) {
            return;
        }
        if (simulation.now() < pausedUntil) {
            simulation.after(pausedUntil - simulation.now(), () -> serve(from, of, sent, service, response));
            return;
        }
        if (from.side != side) {
            return;
        }
        CompletableFuture<T> done;
        try {
            done = service.get();
        } catch (ServiceException e) {
            done = CompletableFuture.failedFuture(e);
        }
        var unused = done.whenComplete((value, failure) -> {
            int way = simulation.delay(endpoint, from.endpoint, 5);
            if (way >= 0) {
                simulation.after(way, () -> {
                    if (from.side == side) {
                        from.run(of, () -> {
                            boolean isFirst = failure == null
                                    ? response.complete(value)
                                    : response.completeExceptionally(failure);
                        });
                    }
                });
            }
        });
    }

    /** Returns the group's replica with the given id, if it is reachable. */
    @Nullable
    SimulatedReplica reach(PeerId peer, int group) {
        SimulatedNode other = simulation.nodes.get(peer.getEndpoint());
        if (!simulation.connects(this, other) || other.epochs.number() != epochs.number()) {
            return null;
        }
        SimulatedReplica there = other.replica(group);
        return there != null && there.name.equals(peer) && !there.stopped && !other.state.isOut() ? there : null;
    }

    private void tick() {
        after(SimulatedReplica.TICK_MILLIS, this::tick);
        if (!state.isOut()) {
            home.tick();
            for (SimulatedReplica replica : List.copyOf(shards.values())) {
                if (!replica.stopped) {
                    replica.tick();
                }
            }
        }
    }

    private void poll() {
        after(1_000, this::poll);
        if (state.isOut()) {
            return;
        }
        peers.ask();
        checkMembership();
        createChildReplicas(home);
        List.copyOf(shards.values()).forEach(this::createChildReplicas);
        if (!state.isOut()) {
            controller.poll();
        }
    }

    Introduction introduce() {
        return new Introduction(
                name,
                epochs,
                home.members().all().isEmpty() ? known : home.members().all(),
                peers.ownReport());
    }

    /** Whether to accept messages from another node. Stops this node if the cluster has recovered without it. */
    boolean meets(Introduction other) {
        boolean isMember = state == State.MEMBER && other.members.contains(name);
        if (!state.isOut() && epochs.isSupersededBy(other.epochs, isMember)) {
            if (state == State.JOINING
                    && other.epochs.number() > epochs.number()
                    && !other.epochs.allLost().contains(name.toString())) {
                begin(other.epochs, other.members);
            } else {
                simulation.log(this, "is fenced by a newer epoch");
                state = State.LEFT_BEHIND;
            }
        }
        return other.epochs.number() == epochs.number();
    }

    /** Notifies lost nodes, and any that have since joined them, that the cluster has recovered without them. */
    void notifyLostNodes() {
        for (PeerId lost : NodeFile.peers(epochs.allLost())) {
            if (isElsewhere(lost)) {
                var unused = introduceTo(lost)
                        .thenAccept(reported -> reported.members.stream()
                                .filter(this::isElsewhere)
                                .forEach(this::introduceTo));
            }
        }
    }

    private boolean isElsewhere(PeerId other) {
        return home.members().all().stream()
                .noneMatch(member -> member.getEndpoint().equals(other.getEndpoint()));
    }

    CompletableFuture<Introduction> introduceTo(PeerId peer) {
        Introduction own = introduce();
        SimulatedNode other = simulation.nodes.get(peer.getEndpoint());
        return call(peer.getEndpoint(), () -> {
                    boolean isIgnored = other.meets(own);
                    return CompletableFuture.completedFuture(other.introduce());
                })
                .whenComplete((reported, failure) -> {
                    boolean isIgnored = reported == null || meets(reported);
                });
    }

    /** Loses the node and its disk permanently. */
    void lose() {
        stop();
        home.damage();
        shards.values().forEach(SimulatedReplica::damage);
        state = State.REMOVED;
    }

    /** Starts a new epoch without the lost nodes. */
    void begin(Epochs next, List<PeerId> members) {
        epochs = next;
        known = members;
        peers.forget();
        long term = next.number() << EPOCH_BITS;
        home.follow(term);
        shards.values().forEach(replica -> replica.follow(term));
    }

    private void checkMembership() {
        boolean isAlone = !home.isLed();
        secondsAlone = isAlone ? secondsAlone + 1 : 0;
        if (isAsking) {
            return;
        }
        if (state == State.JOINING && home.leads && home.members().all().equals(List.of(name))) {
            state = State.MEMBER;
        } else if (state == State.JOINING) {
            ask(other -> other.controller.join(this), isIn -> {
                if (isIn) {
                    simulation.log(this, "becomes a member");
                    state = State.MEMBER;
                }
            });
        } else if (secondsAlone >= SECONDS_ALONE) {
            secondsAlone = 0;
            PeerId self = name;
            ask(other -> other.controller.isMember(self), isIn -> {
                if (!isIn) {
                    simulation.log(this, "was removed");
                    state = State.REMOVED;
                }
            });
        } else if (!isAlone) {
            known = home.members().all();
            if (epochs.led() < epochs.number() && home.term >> EPOCH_BITS >= epochs.number()) {
                epochs = epochs.withLeader();
            }
        }
    }

    private interface PeerRequest {
        CompletableFuture<Boolean> ask(SimulatedNode other);
    }

    private void ask(PeerRequest request, Consumer<Boolean> then) {
        List<PeerId> others = new ArrayList<>(known);
        others.addAll(home.members().all());
        others.removeIf(other -> other.getEndpoint().equals(endpoint));
        if (others.isEmpty()) {
            return;
        }
        isAsking = true;
        Endpoint next = others.get(simulation.random(others.size(), 4, number)).getEndpoint();
        var unused = call(next, () -> request.ask(simulation.nodes.get(next))).whenComplete((response, failure) -> {
            isAsking = false;
            if (response != null) {
                then.accept(response);
            }
        });
    }

    /** Creates the replicas of a local parent's child shards. */
    private void createChildReplicas(SimulatedReplica parent) {
        if (parent.applied == null || parent.stopped) {
            return;
        }
        for (ChildShard made : parent.applied.records.children()) {
            SimulatedEntry first = simulation.firstEntryOf(made);
            if (first.members.all().contains(parent.name) && !everHosted.contains(made.group())) {
                boolean isLate = simulation.now() - made.time() > LATE_MILLIS;
                boolean isLed = simulation.leader(made.group()) != null;
                SimulatedReplica replica =
                        new SimulatedReplica(this, made.group(), parent.name, isLate && isLed ? null : first);
                replica.term = epochs.number() << EPOCH_BITS;
                everHosted.add(made.group());
                shards.put(made.group(), replica);
                simulation.checks.made(replica, made);
            }
        }
    }

    /** Whether a replica may still be created here from the local data of its parent. */
    boolean mayCreate(int shard) {
        return !everHosted.contains(shard);
    }

    /** Creates an empty replica, unless a working one exists. */
    void host(int shard, PeerId itsName) {
        SimulatedReplica there = shards.get(shard);
        if (there == null || there.stopped) {
            simulation.checks.around("a replica on " + this + " is recreated empty", () -> {
                everHosted.add(shard);
                SimulatedReplica empty = new SimulatedReplica(this, shard, itsName, null);
                empty.term = epochs.number() << EPOCH_BITS;
                shards.put(shard, empty);
            });
        }
    }

    /** Deletes a replica, unless a leader depends on it. */
    void drop(int shard, PeerId itsName) {
        SimulatedReplica there = shards.get(shard);
        if (there != null
                && there.name.equals(itsName)
                && (there.stopped || !there.isLed() || !there.members().all().contains(itsName))) {
            simulation.checks.around("the replica " + itsName + " is deleted", () -> {
                SimulatedReplica unused = shards.remove(shard);
            });
        }
    }

    @Override
    public String toString() {
        return "node " + number;
    }
}
