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

    /** After so many virtual seconds without faults all is as it was wished, and the controller has nothing to do. */
    static final int SECONDS_TO_SETTLE = 900;

    /** A controller that has taken no step for so long has nothing to do. */
    static final int SECONDS_IDLE = 10;

    private static final int FIRST_FAULT_MILLIS = 3_000;
    private static final int FAULTS_MILLIS = 120_000;
    private static final int STRIKE_MILLIS = 30_000;

    /** A wish may take effect so long after somebody had it. */
    private static final int LATE_MILLIS = 60_000;

    private static final List<String> REGIONS = List.of("us", "eu");

    /** What can happen. */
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
        GO_ON_WITHOUT_MOST,
        UPGRADE,
        WRITE_MUCH,
        GROW,
        /** For some time something happens whenever a step is taken. */
        STRIKE
    }

    /**
     * Something that happens.
     *
     * @param who chooses a node, or something else
     * @param millis how long it lasts, if it ends by itself
     */
    record Event(long time, Kind kind, int who, int millis) {
        @Override
        public String toString() {
            return String.format("%7.2f s  %s %d for %.1f s", time / 1_000.0, kind, who, millis / 1_000.0);
        }
    }

    /** Draws one. */
    static SimulationSchedule of(long seed) {
        Random random = new Random(seed);
        List<Event> events = new ArrayList<>();
        int count = 1 + random.nextInt(20);
        // Some schedules have a few kinds alone, which then meet more often.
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
            if (kind != Kind.GO_ON_WITHOUT_MOST || random.nextInt(3) == 0) {
                events.add(
                        new Event(FIRST_FAULT_MILLIS + random.nextInt(FAULTS_MILLIS), kind, random.nextInt(100), (int)
                                Math.exp(Math.log(200) + random.nextDouble() * Math.log(300))));
            }
        }
        events.sort(Comparator.comparingLong(Event::time));
        return new SimulationSchedule(seed, events);
    }

    /** Lets it happen; fails if the cluster does something that must never be, or does not come to rest. */
    Simulation run(boolean tells) {
        Simulation simulation = new Simulation(seed, tells);
        try {
            new Run(simulation).run();
            return simulation;
        } catch (Violation e) {
            e.story = simulation.story();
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

    /** The same with nothing that its failure does not need. */
    SimulationSchedule shortened() {
        return new SimulationSchedule(
                seed, Shrinker.shrink(events, fewer -> new SimulationSchedule(seed, fewer).failure() != null));
    }

    /** One run. */
    private final class Run {
        private final Simulation simulation;
        private final Random random = new Random(seed + 1);
        private final List<SimulatedNode> nodes = new ArrayList<>();

        /** The nodes that are not to be members any more, as long as they are. */
        private final Set<SimulatedNode> unwanted = new HashSet<>();

        /** Nodes that stay down until the others have gone on without them. */
        private final Set<SimulatedNode> lost = new HashSet<>();

        private int writes = 3;
        private long strikeUntil;
        private long wished;

        Run(Simulation simulation) {
            this.simulation = simulation;
        }

        void run() {
            int count = 1 + random.nextInt(5);
            boolean hasRegions = random.nextInt(3) == 0;
            boolean hasZones = random.nextInt(4) == 0;
            int old = random.nextInt(4) == 0 ? 1 + Math.floorMod(seed, count) : 0; // An upgrade may have begun.
            for (int i = 0; i < count; i++) {
                SimulatedNode node = newNode(hasRegions, hasZones);
                node.forms = i < old ? FeatureVersions.FIRST : FeatureVersions.LATEST;
            }
            simulation.found(nodes);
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
            throw new Violation(
                    "it does not come to rest: " + (left.isEmpty() ? "the controller goes on taking steps" : left));
        }

        private SimulatedNode newNode(boolean hasRegion, boolean hasZone) {
            SimulatedNode node = new SimulatedNode(simulation, nodes.size() + 1);
            node.region = hasRegion ? REGIONS.get(nodes.size() / 2 % 2) : "";
            node.zone = hasZone ? "zone" + nodes.size() % 2 : "";
            node.weight = random.nextInt(5) == 0 ? 2 : 1;
            nodes.add(node);
            return node;
        }

        /** It has the same release, which may be one that the cluster is about to leave behind. */
        private SimulatedNode newNodeLike(SimulatedNode other) {
            SimulatedNode node = newNode(!other.region.isEmpty(), !other.zone.isEmpty());
            node.forms = other.forms;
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
            simulation.tell("all", "faults end");
            simulation.isCalm = true;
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
            simulation.tell(event.kind, node(event) + " for " + event.millis + " ms");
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
                case DIVIDE -> divide(1 + event.who % 4);
                case MAKE_PRIMARY -> {
                    String region = REGIONS.get(event.who % 2);
                    simulation.checks.promised((String) null);
                    boolean isAlone = simulation.now() > wished; // or another wish may still come later
                    wished = simulation.now() + LATE_MILLIS;
                    repeat(
                            controller -> controller.makePrimary(region).thenApply(done -> {
                                if (isAlone && simulation.now() < wished) {
                                    simulation.checks.promised(region);
                                }
                                return done;
                            }),
                            3);
                }
                case GO_ON_WITHOUT_MOST -> loseMost();
                case UPGRADE -> {
                    node.stop();
                    node.forms = FeatureVersions.LATEST;
                    simulation.after(event.millis, () -> start(node));
                }
                case WRITE_MUCH -> {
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

        private void divide(int shards) {
            repeat(
                    controller -> controller.divide(shards).thenApply(done -> {
                        simulation.checks.promised(shards);
                        return true;
                    }),
                    10);
        }

        /** A node has begun a step, and something happens to it or another one right then, or somebody wants more. */
        private void strike(SimulatedNode taker) {
            int who = simulation.random(100, 6, taker.number);
            if (simulation.isCalm || simulation.now() > strikeUntil || who % 3 > 0) {
                return;
            }
            SimulatedNode struck = who % 2 == 0 ? taker : nodes.get(who % nodes.size());
            int millis = 300 + simulation.random(10_000, 7, taker.number);
            simulation.after(simulation.random(1_200, 8, taker.number), () -> {
                simulation.tell("STRIKE", struck + " for " + millis + " ms");
                switch (who % 5) {
                    case 0 -> {
                        struck.stop();
                        simulation.after(millis, () -> start(struck));
                    }
                    case 1 -> struck.pause(millis);
                    case 2 -> divide(1 + who % 4);
                    default -> {
                        struck.cutOff(1);
                        simulation.after(millis, () -> struck.cutOff(0));
                    }
                }
            });
        }

        /** Whether no data is lost with a disk: not while there are just being fewer of them. */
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

        /** Who is in the cluster, beside one. */
        private List<PeerId> others(@Nullable SimulatedNode one) {
            return simulation.checks.acknowledged(GroupContext.HOME).members.all().stream()
                    .filter(member -> one == null || !member.getEndpoint().equals(one.endpoint))
                    .collect(Collectors.toList());
        }

        /** Somebody asks one node after the other until it is done, or he has no patience any more. */
        private void repeat(Function<SimulatedController, CompletableFuture<?>> wish, int times) {
            SimulatedNode node = nodes.get(random.nextInt(nodes.size()));
            if (node.isRunning() && node.home.applied != null) {
                var unused = wish.apply(node.controller).whenComplete((done, failure) -> {
                    if (failure != null && times > 0) {
                        simulation.after(3_000, () -> repeat(wish, times - 1));
                    }
                });
            } else if (times > 0) {
                simulation.after(1_000, () -> repeat(wish, times - 1));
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
                        if (failure != null && simulation.isCalm && !node.state.isOut()) {
                            unwanted.remove(node); // It is needed, and nobody insists.
                        }
                    }),
                    0);
        }

        /** Most of those who vote are lost, and somebody has the others go on. */
        private void loseMost() {
            List<PeerId> voters =
                    simulation.checks.acknowledged(GroupContext.HOME).members.voters();
            if (nodes.size() == 1 || !lost.isEmpty()) {
                return;
            }
            List<SimulatedNode> most = voters.subList(0, voters.size() / 2 + 1).stream()
                    .map(voter -> simulation.nodes.get(voter.getEndpoint()))
                    .toList();
            if (simulation.checks.isLeftWithout(most)) {
                lost.addAll(most);
                most.forEach(SimulatedNode::stop);
                simulation.after(8_000, this::recover);
            }
        }

        /** Who has begun with that repeats it until it is done; only then the others come back. */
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
