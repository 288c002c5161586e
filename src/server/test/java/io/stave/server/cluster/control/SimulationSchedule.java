package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.Simulation.Violation;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.simulation.Shrinker;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The faults and operator requests of one {@link Simulation} run. */
record SimulationSchedule(long seed, List<Event> events) {

    /** After this many fault-free virtual seconds, the goal state must be reached and the controller idle. */
    static final int SECONDS_TO_SETTLE = 900;

    /** A controller counts as idle after this long without a step. */
    static final int SECONDS_IDLE = 10;

    private static final int FIRST_FAULT_MILLIS = 3_000;
    private static final int FAULTS_MILLIS = 120_000;
    private static final int STRIKE_MILLIS = 30_000;

    /** The maximum delay before an operator request takes effect. */
    private static final int LATE_MILLIS = 60_000;

    private static final List<String> REGIONS = List.of("us", "eu");

    /** The event types. */
    enum Kind {
        KILL,
        PAUSE,
        CUT_OFF,
        SLOW_NETWORK,
        EMPTY_DISK,
        LOST_DISK,
        DAMAGE,
        FILL_DISK,
        ADD,
        REMOVE,
        REPLACE,
        DIVIDE,
        MAKE_PRIMARY,
        LOSE_MAJORITY,
        UPGRADE,
        HEAVY_WRITES,
        GROW,
        /** For a while, injects events whenever a step starts. */
        STRIKE
    }

    /**
     * A scheduled event.
     *
     * @param who selects a node or another target
     * @param millis the duration, if the event ends by itself
     */
    record Event(long time, Kind kind, int who, int millis) {
        @Override
        public String toString() {
            return String.format("%7.2f s  %s %d for %.1f s", time / 1_000.0, kind, who, millis / 1_000.0);
        }
    }

    /** Generates a random schedule. */
    static SimulationSchedule of(long seed) {
        Random random = new Random(seed);
        List<Event> events = new ArrayList<>();
        int count = 1 + random.nextInt(20);
        // Some schedules use only a few event types, so that these coincide more often.
        List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
        if (random.nextBoolean()) {
            Collections.shuffle(kinds, random);
            kinds = kinds.subList(0, 4);
        }
        if (random.nextInt(4) > 0) {
            events.add(new Event(100, Kind.DIVIDE, random.nextInt(4), 0));
        }
        for (int i = 0; i < count; i++) {
            Kind kind = kinds.get(random.nextInt(kinds.size()));
            if (kind != Kind.LOSE_MAJORITY || random.nextInt(3) == 0) {
                events.add(
                        new Event(FIRST_FAULT_MILLIS + random.nextInt(FAULTS_MILLIS), kind, random.nextInt(100), (int)
                                Math.exp(Math.log(200) + random.nextDouble() * Math.log(300))));
            }
        }
        events.sort(Comparator.comparingLong(Event::time));
        return new SimulationSchedule(seed, events);
    }

    /** Runs the schedule. Fails if the cluster violates an invariant or does not converge. */
    Simulation run(boolean recordsTrace) {
        Simulation simulation = new Simulation(seed, recordsTrace);
        try {
            new Run(simulation).run();
            return simulation;
        } catch (Violation e) {
            e.eventLog = simulation.eventLog();
            throw e;
        }
    }

    private @Nullable Violation failure() {
        try {
            Simulation unused = run(false);
            return null;
        } catch (Violation e) {
            return e;
        }
    }

    /** Shrinks the schedule to the events needed for its failure. */
    SimulationSchedule shortened() {
        return new SimulationSchedule(
                seed, Shrinker.shrink(events, fewer -> new SimulationSchedule(seed, fewer).failure() != null));
    }

    private final class Run {
        private final Simulation simulation;
        private final Random random = new Random(seed + 1);
        private final List<SimulatedNode> nodes = new ArrayList<>();

        /** The nodes that are to be removed but are still members. */
        private final Set<SimulatedNode> unwanted = new HashSet<>();

        /** Nodes that stay down until the cluster has recovered without them. */
        private final Set<SimulatedNode> lost = new HashSet<>();

        private int writes = 3;
        private long strikeUntil;
        private long requestPendingUntil;

        Run(Simulation simulation) {
            this.simulation = simulation;
        }

        void run() {
            int count = 1 + random.nextInt(5);
            boolean hasRegions = random.nextInt(3) == 0;
            boolean hasZones = random.nextInt(4) == 0;
            int old = random.nextInt(4) == 0 ? 1 + Math.floorMod(seed, count) : 0; // An upgrade may be in progress.
            for (int i = 0; i < count; i++) {
                SimulatedNode node = newNode(hasRegions, hasZones);
                node.featureVersion = i < old ? FeatureVersions.FIRST : FeatureVersions.LATEST;
            }
            simulation.bootstrap(nodes);
            simulation.after(500, this::write);
            simulation.watcher = this::strike;
            events.forEach(event -> simulation.after(event.time, () -> happen(event)));
            simulation.run(FIRST_FAULT_MILLIS + FAULTS_MILLIS + 5_000);
            endFaults();
            long end = simulation.now() + 1_000L * SECONDS_TO_SETTLE;
            String left = "";
            while (simulation.now() < end) {
                simulation.run(simulation.now() + 1_000);
                left = SimulationGoal.missing(simulation, unwanted);
                if (left.isEmpty() && simulation.now() - simulation.lastStep > 1_000L * SECONDS_IDLE) {
                    return;
                }
            }
            throw new Violation("the cluster does not converge: "
                    + (left.isEmpty() ? "the controller keeps executing steps" : left));
        }

        private SimulatedNode newNode(boolean hasRegion, boolean hasZone) {
            SimulatedNode node = new SimulatedNode(simulation, nodes.size() + 1);
            node.region = hasRegion ? REGIONS.get(nodes.size() / 2 % 2) : "";
            node.zone = hasZone ? "zone" + nodes.size() % 2 : "";
            node.weight = random.nextInt(5) == 0 ? 2 : 1;
            nodes.add(node);
            return node;
        }

        /** The new node runs the same release, which the cluster may be about to stop supporting. */
        private SimulatedNode newNodeLike(SimulatedNode other) {
            SimulatedNode node = newNode(!other.region.isEmpty(), !other.zone.isEmpty());
            node.featureVersion = other.featureVersion;
            return node;
        }

        private void write() {
            simulation.after(1_000, this::write);
            for (int group : simulation.groups()) {
                SimulatedReplica leader = simulation.leader(group);
                if (leader != null) {
                    leader.write(writes);
                }
            }
        }

        private void endFaults() {
            simulation.log("all", "faults end");
            simulation.faultsEnded = true;
            writes = 3;
            for (SimulatedNode node : nodes) {
                node.cutOff(0);
                node.isShortOfSpace = false;
                start(node);
            }
        }

        private SimulatedNode node(Event event) {
            return nodes.get(event.who % nodes.size());
        }

        private void happen(Event event) {
            simulation.log(event.kind, node(event) + " for " + event.millis + " ms");
            SimulatedNode node = node(event);
            switch (event.kind) {
                case KILL -> {
                    node.stop();
                    simulation.after(event.millis, () -> start(node));
                }
                case PAUSE -> node.pause(event.millis);
                case CUT_OFF -> {
                    node.cutOff(1);
                    simulation.after(event.millis, () -> node.cutOff(0));
                }
                case SLOW_NETWORK -> simulation.slowUntil = simulation.now() + event.millis;
                case EMPTY_DISK -> {
                    if (survives(node, 0) && node.state != null && !node.state.isOut()) {
                        node.join(others(node), null);
                    }
                }
                case LOST_DISK -> {
                    if (nodes.size() < 8 && survives(node, 0) && others(null).contains(node.name)) {
                        node.lose();
                        if (event.who % 2 == 0) {
                            newNode(!node.region.isEmpty(), !node.zone.isEmpty())
                                    .join(others(null), node.name);
                        }
                        simulation.after(event.millis + 20_000, () -> {
                            if (others(null).contains(node.name)) {
                                remove(node);
                            }
                        });
                    }
                }
                case STRIKE -> strikeUntil = simulation.now() + STRIKE_MILLIS;
                case DAMAGE ->
                    node.shards.values().stream()
                            .filter(replica -> survives(node, replica.group))
                            .findFirst()
                            .ifPresent(SimulatedReplica::damage);
                case FILL_DISK -> {
                    node.isShortOfSpace = true;
                    simulation.after(event.millis, () -> node.isShortOfSpace = false);
                }
                case ADD -> {
                    if (nodes.size() < 8) {
                        newNodeLike(node).join(others(null), null);
                    }
                }
                case REMOVE -> {
                    if (node.state == State.MEMBER) {
                        remove(node);
                    }
                }
                case REPLACE -> {
                    if (nodes.size() < 8 && others(node).contains(node.name)) {
                        newNodeLike(node).join(others(null), node.name);
                    }
                }
                case DIVIDE -> split(1 + event.who % 4);
                case MAKE_PRIMARY -> {
                    String region = REGIONS.get(event.who % 2);
                    simulation.checks.promised((String) null);
                    boolean isAlone = simulation.now()
                            > requestPendingUntil; // otherwise an earlier request may still take effect
                    requestPendingUntil = simulation.now() + LATE_MILLIS;
                    repeat(
                            controller -> controller.makePrimary(region).thenApply(done -> {
                                if (isAlone && simulation.now() < requestPendingUntil) {
                                    simulation.checks.promised(region);
                                }
                                return done;
                            }),
                            3);
                }
                case LOSE_MAJORITY -> loseMajority();
                case UPGRADE -> {
                    node.stop();
                    node.featureVersion = FeatureVersions.LATEST;
                    simulation.after(event.millis, () -> start(node));
                }
                case HEAVY_WRITES -> {
                    writes = (int) ShardCondition.BUSY_WRITES_PER_SECOND + 100;
                    simulation.after(event.millis, () -> writes = 3);
                }
                case GROW -> {
                    int shard = 2 + event.who % 4;
                    simulation.checks.grow(shard, ShardPlanner.MAX_SHARD_BYTES + 1);
                    simulation.after(event.millis, () -> simulation.checks.grow(shard, 0));
                }
            }
        }

        private void split(int shards) {
            repeat(
                    controller -> controller.split(shards).thenApply(done -> {
                        simulation.checks.promised(shards);
                        return true;
                    }),
                    10);
        }

        /** When a node starts a step, injects a fault into it or another node, or a further operator request. */
        private void strike(SimulatedNode taker) {
            int who = simulation.random(100, 6, taker.number);
            if (simulation.faultsEnded || simulation.now() > strikeUntil || who % 3 > 0) {
                return;
            }
            SimulatedNode struck = who % 2 == 0 ? taker : nodes.get(who % nodes.size());
            int millis = 300 + simulation.random(10_000, 7, taker.number);
            simulation.after(simulation.random(1_200, 8, taker.number), () -> {
                simulation.log("STRIKE", struck + " for " + millis + " ms");
                switch (who % 5) {
                    case 0 -> {
                        struck.stop();
                        simulation.after(millis, () -> start(struck));
                    }
                    case 1 -> struck.pause(millis);
                    case 2 -> split(1 + who % 4);
                    default -> {
                        struck.cutOff(1);
                        simulation.after(millis, () -> struck.cutOff(0));
                    }
                }
            });
        }

        /** Whether losing a disk loses no data. False while the number of replicas is being reduced. */
        private boolean survives(SimulatedNode node, int group) {
            SimulatedEntry home = simulation.checks.acknowledged(GroupContext.HOME);
            return lost.isEmpty()
                    && unwanted.isEmpty()
                    && home.records.regions().changing().isEmpty()
                    && simulation.checks.survives(node, group);
        }

        private void start(SimulatedNode node) {
            if (!lost.contains(node)) {
                node.start();
            }
        }

        /** All members except one. */
        private List<PeerId> others(@Nullable SimulatedNode one) {
            return simulation.checks.acknowledged(GroupContext.HOME).members.all().stream()
                    .filter(member -> one == null || !member.getEndpoint().equals(one.endpoint))
                    .collect(Collectors.toList());
        }

        /** Retries an operator request on random nodes until it succeeds or the attempts are used up. */
        private void repeat(Function<SimulatedController, CompletableFuture<?>> request, int times) {
            SimulatedNode node = nodes.get(random.nextInt(nodes.size()));
            if (node.isRunning() && node.home.applied != null) {
                var unused = request.apply(node.controller).whenComplete((done, failure) -> {
                    if (failure != null && times > 0) {
                        simulation.after(3_000, () -> repeat(request, times - 1));
                    }
                });
            } else if (times > 0) {
                simulation.after(1_000, () -> repeat(request, times - 1));
            }
        }

        private void remove(SimulatedNode node) {
            PeerId name = node.name;
            unwanted.add(node);
            simulation.after(4_000, () -> {
                boolean isIn = others(null).contains(name);
                if (unwanted.contains(node) && isIn) {
                    remove(node);
                } else if (!isIn) {
                    unwanted.remove(node);
                }
            });
            repeat(
                    controller -> controller.remove(node.endpoint).whenComplete((done, failure) -> {
                        if (failure != null && simulation.faultsEnded && !node.state.isOut()) {
                            unwanted.remove(node); // The node is still needed, and the operator does not retry.
                        }
                    }),
                    0);
        }

        /** Loses a majority of the voters and starts a quorum recovery. */
        private void loseMajority() {
            List<PeerId> voters =
                    simulation.checks.acknowledged(GroupContext.HOME).members.voters();
            if (nodes.size() == 1 || !lost.isEmpty()) {
                return;
            }
            List<SimulatedNode> majority = voters.subList(0, voters.size() / 2 + 1).stream()
                    .map(voter -> simulation.nodes.get(voter.getEndpoint()))
                    .toList();
            if (simulation.checks.isLeftWithout(majority)) {
                lost.addAll(majority);
                majority.forEach(SimulatedNode::stop);
                simulation.after(8_000, this::recover);
            }
        }

        /** Retries the recovery until it succeeds. Only then do the lost nodes return. */
        private void recover() {
            if (simulation.leader(GroupContext.HOME) != null) {
                lost.clear();
                nodes.forEach(this::start);
            } else {
                simulation.after(6_000, this::recover);
                SimulatedEntry last = simulation.checks.acknowledged(GroupContext.HOME);
                String changing = last.records.regions().changing();
                List<PeerId> left = nodes.stream()
                        .filter(node -> !lost.contains(node) && !node.state.isOut())
                        .map(node -> node.name)
                        .filter(name -> last.members.all().contains(name) || changing.equals(name.toString()))
                        .toList();
                if (left.isEmpty()) {
                    return;
                }
                SimulatedNode node = simulation.nodes.get(
                        left.get(random.nextInt(left.size())).getEndpoint());
                if (node.isRunning()) {
                    var unused = new SimulatedRecovery(node).recover(left);
                }
            }
        }
    }
}
