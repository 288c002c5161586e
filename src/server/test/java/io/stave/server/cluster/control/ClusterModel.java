package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.EntryId;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.members.CatchUpTracker;
import io.stave.server.cluster.members.NodeReport;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.cluster.route.ShardState;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.Slots;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** An in-memory cluster for planner tests. It applies steps as real nodes would. */
final class ClusterModel {

    private static final class Replica {
        private final PeerId name;
        private long applied;
        private long received;
        private boolean stopped;

        Replica(PeerId name, long applied) {
            this.name = name;
            this.applied = applied;
        }
    }

    /** A shard's Raft group. The first reachable voter is the leader. */
    private static final class Group {
        private final List<PeerId> voters = new ArrayList<>();
        private final List<PeerId> learners = new ArrayList<>();
        private PeerId leader;
        private long written = 100;
    }

    PeerId self = node(1);
    final List<PeerId> voters = new ArrayList<>();
    final List<PeerId> learners = new ArrayList<>();
    final Set<PeerId> down = new HashSet<>();
    final Set<PeerId> ready = new HashSet<>();
    final Map<PeerId, Joining> joining = new HashMap<>();
    final Map<PeerId, String> nodeRegions = new HashMap<>();
    Regions regions = Regions.NONE;
    ShardMap map = new ShardMap(
            0,
            GroupContext.HOME + 1,
            0,
            List.of(new Part(GroupContext.HOME, Slots.ALL, List.of(), List.of(), 0, 0, 0)),
            List.of());
    Epochs epochs = Epochs.NONE;
    int featureVersion = FeatureVersions.LATEST;

    /** The nodes that run the first release. */
    final Set<PeerId> old = new HashSet<>();

    /** Whether transfers to empty replicas complete. */
    boolean copies = true;

    /** Nodes whose replicas apply nothing, with the bytes that each receives per second. */
    final Map<Endpoint, Long> stuck = new HashMap<>();

    long bytes;
    long writes;

    private final Map<Integer, Group> groups = new TreeMap<>();
    private final Map<Endpoint, Map<Integer, Replica>> replicas = new HashMap<>();
    private Map<ShardCondition, Integer> conditionTicks = Map.of();
    private ShardView earlier = new ShardView(List.of(), List.of(), Map.of());
    private final CatchUpTracker catchUp = new CatchUpTracker();
    private int names = 100;

    /** Creates a cluster in which all nodes are voters. */
    ClusterModel(int nodes) {
        IntStream.rangeClosed(1, nodes).mapToObj(ClusterModel::node).forEach(node -> {
            voters.add(node);
            ready.add(node);
        });
    }

    static PeerId node(int number) {
        return new PeerId("10.0.0." + number, 7380, number);
    }

    private List<PeerId> members() {
        return Stream.concat(voters.stream(), learners.stream()).toList();
    }

    private NodeReport report(PeerId node) {
        Struct reported = Fields.of(
                "name",
                node.toString(),
                "region",
                nodeRegions.getOrDefault(node, ""),
                "weight",
                1,
                "forms",
                FeatureVersions.FIRST);
        return NodeReport.decode(
                old.contains(node)
                        ? reported
                        : Fields.concat(FeatureVersions.encode(FeatureVersions.LATEST), reported));
    }

    private ShardState state(int number, Replica replica) {
        Group group = groups.get(number);
        boolean leads = group != null && replica.name.equals(group.leader);
        boolean isIn = group != null && (group.voters.contains(replica.name) || group.learners.contains(replica.name));
        return new ShardState(
                number,
                replica.name,
                leads,
                1,
                isIn ? List.copyOf(group.voters) : List.of(),
                isIn ? List.copyOf(group.learners) : List.of(),
                group == null || group.leader != null ? EntryId.NONE : new EntryId(replica.applied, 1),
                0,
                replica.applied,
                0,
                bytes,
                "",
                replica.stopped,
                new Result(0, ""),
                replica.received,
                true,
                Rebuild.NONE);
    }

    private ShardView view() {
        Map<Endpoint, List<ShardState>> reported = new HashMap<>();
        members().stream().filter(node -> !down.contains(node)).forEach(node -> {
            Map<Integer, Replica> here = replicas.getOrDefault(node.getEndpoint(), Map.of());
            reported.put(
                    node.getEndpoint(),
                    here.entrySet().stream()
                            .map(one -> state(one.getKey(), one.getValue()))
                            .toList());
        });
        return new ShardView(List.copyOf(voters), List.copyOf(learners), reported);
    }

    private boolean isReachable(PeerId replica) {
        return members().stream()
                .anyMatch(node -> node.getEndpoint().equals(replica.getEndpoint()) && !down.contains(node));
    }

    /** Advances one second: elects leaders and lets replicas catch up. */
    void tick() {
        groups.forEach((number, group) -> {
            group.written += writes;
            long reachable = group.voters.stream().filter(this::isReachable).count();
            if (reachable <= group.voters.size() / 2) {
                group.leader = null;
            } else if (group.leader == null || !isReachable(group.leader) || !group.voters.contains(group.leader)) {
                group.leader = group.voters.stream()
                        .filter(this::isReachable)
                        .findFirst()
                        .orElseThrow();
            }
            Stream.concat(group.voters.stream(), group.learners.stream())
                    .filter(member -> group.leader != null && isReachable(member))
                    .map(member -> replicas.get(member.getEndpoint()).get(number))
                    .filter(replica -> replica != null)
                    .forEach(replica -> {
                        Long rate = stuck.get(replica.name.getEndpoint());
                        if (!copies && replica.applied == 0) {
                            replica.received += 1 << 20;
                        } else if (rate == null) {
                            replica.applied = group.written;
                        } else {
                            replica.received += rate;
                        }
                    });
        });
        ShardView now = view();
        catchUp.observe(now);
        conditionTicks = ShardCondition.count(map, now, epochs, conditionTicks, earlier, catchUp);
        earlier = now;
    }

    ClusterState state() {
        Map<PeerId, NodeReport> reports = new HashMap<>();
        members().forEach(node -> reports.put(node, report(node)));
        return new ClusterState(
                self,
                nodeRegions.getOrDefault(self, ""),
                view(),
                reports,
                Set.copyOf(down),
                Set.copyOf(ready),
                Map.copyOf(joining),
                regions,
                epochs,
                featureVersion,
                map,
                conditionTicks);
    }

    /**
     * Executes a planner's steps until it has been idle for a while.
     *
     * @param check called after each step
     * @return the executed steps
     */
    List<Step> settle(Planner planner, Consumer<Step> check) {
        List<Step> steps = new ArrayList<>();
        for (int idle = 0; idle < 2 * ReplicaPlanner.NEW_REPLICA_TICKS; ) {
            tick();
            Step step = planner.next(state());
            if (step == null) {
                idle++;
                continue;
            }
            idle = 0;
            apply(step);
            steps.add(step);
            check.accept(step);
            if (steps.size() > 1_000) {
                throw new AssertionError("the planner does not converge: " + steps.subList(990, 1_000));
            }
        }
        return steps;
    }

    List<Step> settle(Planner planner) {
        return settle(planner, step -> {});
    }

    void apply(Step step) {
        if (step instanceof ShardStep.Sequence both) {
            apply(both.first());
            apply(both.then());
        } else if (step instanceof NodeStep nodes) {
            apply(nodes);
        } else if (step instanceof ShardStep.SaveMap save) {
            ShardMap next = save.map();
            map = new ShardMap(next.version() + 1, next.next(), next.wanted(), next.parts(), next.leaving());
        } else if (step instanceof ShardStep.Split split) {
            Group made = new Group();
            groups.put(split.into(), made);
            make(split, split.voters(), made.voters);
            make(split, split.learners(), made.learners);
        } else if (step instanceof ShardStep.CreateReplica host) {
            host(host.shard(), new PeerId(host.node(), names++), 0);
        } else if (step instanceof ShardStep.AddLearner feed) {
            groups.get(feed.shard()).learners.add(feed.replica());
        } else if (step instanceof ShardStep.ReplicaRequest ask) {
            apply(ask);
        } else if (step instanceof ShardStep.ForceSingleVoter alone) {
            Group group = groups.get(alone.shard());
            group.voters.clear();
            group.learners.clear();
            group.voters.add(alone.member());
            group.learners.addAll(alone.others());
        }
    }

    private void make(ShardStep.Split split, List<PeerId> members, List<PeerId> into) {
        members.forEach(member -> {
            host(split.into(), member, 100);
            into.add(member);
        });
    }

    private void host(int shard, PeerId name, long applied) {
        replicas.computeIfAbsent(name.getEndpoint(), unused -> new TreeMap<>()).put(shard, new Replica(name, applied));
    }

    private void apply(ShardStep.ReplicaRequest ask) {
        Group group = groups.get(ask.shard());
        switch (ask.what().name()) {
            case "add-replica" -> group.voters.add(ask.replica());
            case "remove-replica" -> {
                group.voters.remove(ask.replica());
                group.learners.remove(ask.replica());
            }
            case "lead" -> group.leader = ask.replica();
            case "drop" -> lose(ask.replica(), ask.shard());
            default -> throw new IllegalArgumentException(ask.what().name());
        }
    }

    /** Marks a replica as corrupt. */
    void damage(PeerId replica, int shard) {
        replicas.get(replica.getEndpoint()).get(shard).stopped = true;
    }

    /** Deletes a replica from its node. */
    void lose(PeerId replica, int shard) {
        replicas.get(replica.getEndpoint()).remove(shard);
    }

    private void apply(NodeStep step) {
        if (step instanceof NodeStep.Add add) {
            learners.add(add.member());
        } else if (step instanceof NodeStep.Remove remove) {
            voters.remove(remove.member());
            learners.remove(remove.member());
        } else if (step instanceof NodeStep.ChangeRole change) {
            apply(new NodeStep.Remove(change.member(), ""));
            (change.votes() ? voters : learners).add(change.member());
        } else if (step instanceof NodeStep.FinishRoleChange back) {
            (back.votes() ? voters : learners).add(back.member());
            apply(new NodeStep.SaveRegions(regions.changing("")));
        } else if (step instanceof NodeStep.SaveRegions save) {
            Regions next = save.regions();
            regions = new Regions(next.version() + 1, next.primary(), next.changing(), next.nodes());
        } else if (step instanceof NodeStep.TransferLeadership next) {
            self = next.next();
        }
    }

    List<PeerId> voters(int shard) {
        return List.copyOf(groups.get(shard).voters);
    }

    List<PeerId> learners(int shard) {
        return List.copyOf(groups.get(shard).learners);
    }

    /** Whether a shard is writable and all its voters have data. */
    boolean isSound(int shard) {
        List<PeerId> group = groups.get(shard).voters;
        return group.stream().filter(this::isReachable).count() > group.size() / 2
                && group.stream()
                        .map(member -> replicas.get(member.getEndpoint()).get(shard))
                        .allMatch(replica -> replica == null || replica.applied > 0);
    }

    boolean isLed(int shard) {
        Group group = groups.get(shard);
        return group != null && group.leader != null;
    }

    /** The node that hosts a replica. */
    PeerId member(PeerId replica) {
        return members().stream()
                .filter(node -> node.getEndpoint().equals(replica.getEndpoint()))
                .findFirst()
                .orElseThrow();
    }

    /** How many shards each node leads. */
    Map<Endpoint, Integer> leads() {
        Map<Endpoint, Integer> leads = new HashMap<>();
        groups.values().stream()
                .filter(group -> group.leader != null)
                .forEach(group -> leads.merge(group.leader.getEndpoint(), 1, Integer::sum));
        return leads;
    }

    /** The number of nodes that host replicas. */
    long used() {
        return replicas.values().stream().filter(here -> !here.isEmpty()).count();
    }
}
