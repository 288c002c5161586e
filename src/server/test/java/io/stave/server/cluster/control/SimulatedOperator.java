package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.Simulation.Moment;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.route.ShardMap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A simulated operator that follows CLUSTER.md: it repeats a command until the status shows its effect, removes nodes
 * that do not return, and uses {@code recover} only if a majority is permanently lost. The command methods are called
 * once per second and return whether the command has taken effect.
 */
final class SimulatedOperator {

    private static final int REPEAT_MILLIS = 4_000;
    private static final int RESTART_MILLIS = 1_000;

    /** Unreachable nodes delay {@code recover} by two timeouts. */
    private static final int RECOVER_MILLIS = 2 * SimulatedNode.REQUEST_TIMEOUT_MILLIS + 1_000;

    /** The time allowed for shards to recover after {@code recover} succeeds. */
    private static final int RECOVERED_MILLIS = 60_000;

    private final Simulation simulation;
    private final SimulatedClients clients;

    /** The nodes known to be permanently lost, and those of them that are to be removed. */
    private final Set<SimulatedNode> dead = new LinkedHashSet<>();

    private final Set<SimulatedNode> unwanted = new LinkedHashSet<>();

    private final Set<SimulatedNode> restarted = new HashSet<>();

    /** The earliest time at which each command may be repeated. */
    private final Map<String, Long> waits = new HashMap<>();

    private int commands;
    private boolean hasRecovered;

    SimulatedOperator(Simulation simulation, SimulatedClients clients) {
        this.simulation = simulation;
        this.clients = clients;
    }

    SimulatedNode newNode() {
        return new SimulatedNode(simulation, simulation.nodes.size() + 1);
    }

    List<SimulatedNode> nodes() {
        return List.copyOf(simulation.nodes.values());
    }

    SimulatedNode leader(int group) {
        return simulation.leader(group).node;
    }

    SimulatedNode follower(int group) {
        return simulation.replicas(group).stream()
                .filter(replica -> !replica.leads)
                .findFirst()
                .orElseThrow()
                .node;
    }

    private SimulatedEntry status() {
        return simulation.checks.acknowledged(GroupContext.HOME);
    }

    ShardMap map() {
        return status().records.map();
    }

    /** The member id of the node at an address, or null if there is no such member. */
    private @Nullable PeerId member(SimulatedNode node) {
        List<PeerId> all = new ArrayList<>(status().members.all());
        all.add(PeerId.parsePeer(status().records.regions().changing()));
        return all.stream()
                .filter(member -> member != null && member.getEndpoint().equals(node.endpoint))
                .findFirst()
                .orElse(null);
    }

    private boolean mayRepeat(String command, int millis) {
        if (simulation.now() < waits.getOrDefault(command, 0L)) {
            return false;
        }
        waits.put(command, simulation.now() + millis);
        simulation.log("operator", command);
        return true;
    }

    /** Issues a command, rotating through the nodes. */
    private void issue(String command, Function<SimulatedController, CompletableFuture<?>> request) {
        List<SimulatedNode> candidates = nodes().stream()
                .filter(node -> node.isReachable() && node.home.applied != null)
                .toList();
        if (!candidates.isEmpty() && mayRepeat(command, REPEAT_MILLIS)) {
            var unused = request.apply(candidates.get(commands++ % candidates.size()).controller);
        }
    }

    /** Starts a node with an empty directory, and a replacement if that node dies. */
    BooleanSupplier join(SimulatedNode first, @Nullable SimulatedNode replaced) {
        start(first, replaced);
        return new BooleanSupplier() {
            private SimulatedNode node = first;

            @Override
            public boolean getAsBoolean() {
                if (dead.contains(node)) {
                    node = newNode();
                    start(node, replaced);
                } else if (node.state == State.JOINING && node.home.last == null && knowsOnlyDead(node)) {
                    start(node, replaced);
                }
                return node.state == State.MEMBER && (replaced == null || member(replaced) == null);
            }
        };
    }

    private boolean knowsOnlyDead(SimulatedNode node) {
        return hasRecovered
                && node.known.stream().allMatch(one -> dead.contains(simulation.nodes.get(one.getEndpoint())));
    }

    private void start(SimulatedNode node, @Nullable SimulatedNode replaced) {
        simulation.log("operator", "has " + node + " join");
        node.join(status().members.all(), replaced == null ? null : member(replaced));
    }

    boolean remove(SimulatedNode node) {
        PeerId member = member(node);
        if (member != null && !map().leaving().contains(member.toString())) {
            issue("remove " + node, controller -> controller.remove(node.endpoint));
        }
        return member == null;
    }

    boolean split(int shards) {
        if (map().wanted() < shards) {
            issue("shards", controller -> controller.split(shards).thenRun(() -> simulation.checks.promised(shards)));
        }
        return map().wanted() >= shards && map().shards().size() >= shards;
    }

    boolean makePrimary(String region) {
        boolean isDone = status().records.regions().primary().equals(region);
        if (!isDone) {
            issue(
                    "primary",
                    controller -> controller.makePrimary(region).thenRun(() -> simulation.checks.promised(region)));
        }
        return isDone;
    }

    /** Restarts all nodes with the new release. */
    boolean upgrade() {
        restartNext(node -> node.featureVersion < FeatureVersions.LATEST);
        return status().records.featureVersion() == FeatureVersions.LATEST;
    }

    /** Restarts each node once. */
    boolean restart() {
        restartNext(node -> !restarted.contains(node));
        return members().stream().allMatch(node -> restarted.contains(node) && isReady(node));
    }

    private List<SimulatedNode> members() {
        return nodes().stream().filter(node -> member(node) != null).toList();
    }

    /** Restarts one node once all members are ready. Prefers the leader, to exercise leadership transfer. */
    private void restartNext(Predicate<SimulatedNode> isDue) {
        List<SimulatedNode> members = members();
        if (members.stream().allMatch(SimulatedOperator::isReady)) {
            members.stream()
                    .filter(isDue)
                    .max(Comparator.comparing(node -> node.home.leads))
                    .ifPresent(this::restart);
        }
    }

    private static boolean isReady(SimulatedNode node) {
        return node.isReachable()
                && !node.isStopping
                && node.home.isLed()
                && node.shards.values().stream().allMatch(SimulatedReplica::isLed);
    }

    private void restart(SimulatedNode node) {
        simulation.interrupter.accept(new Moment(node, "is restarted", false));
        if (node.isReachable()) {
            simulation.log("operator", "restarts " + node);
            new SimulatedShutdown(node, () -> startAgain(node)).begin();
        }
    }

    private void startAgain(SimulatedNode node) {
        if (node.leadsAny()) {
            clients.expectOutage();
        }
        node.featureVersion = FeatureVersions.LATEST;
        restarted.add(node);
        simulation.after(RESTART_MILLIS, () -> {
            node.start();
            simulation.interrupter.accept(new Moment(node, "is restarted", true));
        });
    }

    /** Loses a node before the procedure that is to remove it begins. */
    void lose(SimulatedNode node) {
        clients.expectOutage();
        node.stop();
        dead.add(node);
    }

    /** Records that a node will not return. */
    void abandon(SimulatedNode node) {
        simulation.log("operator", "abandons " + node);
        dead.add(node);
        unwanted.add(node);
    }

    /** Handles dead nodes, and returns whether all of them have left the cluster. */
    boolean removeDeadNodes() {
        if (dead.isEmpty()) {
            return true;
        }
        if (simulation.checks.groups().stream().anyMatch(this::hasLostMajority)) {
            recover();
            return false;
        }
        for (SimulatedNode node : nodes()) {
            if (dead.contains(node) && member(node) == null) {
                node.stop();
                node.state = State.REMOVED;
            } else if (unwanted.contains(node)) {
                boolean unused = remove(node);
            } else if (node.state == State.LEFT_BEHIND && hasRecovered) {
                start(node, null);
            }
        }
        return dead.stream().allMatch(node -> member(node) == null);
    }

    private long living(int group, List<PeerId> members) {
        return members.stream()
                .filter(member -> {
                    SimulatedNode node = simulation.nodes.get(member.getEndpoint());
                    return !dead.contains(node) && node.hasData(group, member);
                })
                .count();
    }

    private boolean hasLostMajority(int group) {
        return Stream.of(simulation.checks.acknowledged(group).members.voters(), simulation.newestVoters(group))
                .anyMatch(voters -> 2 * living(group, voters) <= voters.size());
    }

    /** Whether only dead nodes have some group's data, so that only a backup could help. */
    boolean hasLostAllCopies() {
        return !dead.isEmpty()
                && simulation.checks.groups().stream()
                        .anyMatch(group -> simulation.replicas(group).stream()
                                .noneMatch(replica -> !dead.contains(replica.node) && replica.last != null));
    }

    /**
     * Runs recovery on the most up-to-date node, which any other node names. Confirms only if all live nodes respond.
     */
    private void recover() {
        List<SimulatedNode> left = nodes().stream()
                .filter(node -> !dead.contains(node) && !node.state.isOut())
                .toList();
        SimulatedNode coordinator = left.stream()
                .filter(node -> node.isReachable() && node.home.applied != null)
                .max(Comparator.comparingLong(node -> node.home.last.index))
                .orElse(null);
        if (coordinator != null && mayRepeat("recover", RECOVER_MILLIS)) {
            var unused = new SimulatedRecovery(coordinator)
                    .recover(left.stream().map(node -> node.name).toList())
                    .thenRun(() -> {
                        hasRecovered = true;
                        waits.put("recover", simulation.now() + RECOVERED_MILLIS);
                    });
        }
    }
}
