package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.SimulatedEntry.Members;
import io.stave.server.cluster.control.Simulation.Violation;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardMap.Part;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Slots;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The safety invariants of a {@link Simulation}, checked after every event that could violate them. */
final class SimulationChecks {

    /** How stale a node's view may be when a step takes effect. A step is not blamed for more recent failures. */
    private static final int MAX_STALENESS_MILLIS = 20_000;

    private final Simulation simulation;

    /** The last acknowledged entry of each group. */
    private final Map<Integer, SimulatedEntry> acknowledged = new TreeMap<>();

    /** Maps each pending child shard to its parent. */
    private final Map<Integer, Integer> parents = new HashMap<>();

    private final Map<Integer, Long> bytes = new HashMap<>();

    /** Nodes that were removed or abandoned by a quorum recovery. */
    private final Set<PeerId> gone = new HashSet<>();

    /** The subset abandoned by a quorum recovery. */
    private final Set<PeerId> lost = new HashSet<>();

    /** The number of shards promised to the operator. */
    private int wantedShards;

    /** The primary region confirmed to the operator, or null if it may have changed since. */
    private @Nullable String primary;

    /** The number of quorum recoveries. After one, the data of abandoned nodes may be lost. */
    private long epoch;

    SimulationChecks(Simulation simulation) {
        this.simulation = simulation;
    }

    private static void fail(String message) {
        throw new Violation(message);
    }

    @Nullable
    SimulatedEntry acknowledged(int group) {
        return acknowledged.get(group);
    }

    /** The groups that have acknowledged an entry. */
    Set<Integer> groups() {
        return acknowledged.keySet();
    }

    long bytes(int group) {
        return bytes.getOrDefault(group, 0L);
    }

    void grow(int group, long to) {
        bytes.put(group, to);
    }

    private boolean isOld(SimulatedReplica replica) {
        return replica.node.epochs.number() < epoch;
    }

    /** Called when a replica becomes leader. */
    void elected(SimulatedReplica leader) {
        SimulatedEntry last = acknowledged.get(leader.group);
        if (last != null && !isOld(leader) && !leader.last.has(last)) {
            fail(leader.name + " became leader of group " + leader.group + " without all acknowledged entries");
        }
    }

    /** Called when a replica adopts its leader's log. */
    void replaces(SimulatedReplica replica, SimulatedReplica leader) {
        if (replica.applied != null && !leader.last.has(replica.applied) && epoch == 0) {
            fail(replica.name + " of group " + replica.group + " applied an entry that its leader lacks");
        }
    }

    /** Called when a majority has the leader's log. */
    void committed(SimulatedReplica leader) {
        if (isOld(leader)) {
            return;
        }
        int group = leader.group;
        SimulatedEntry now = leader.applied;
        SimulatedEntry before = acknowledged.get(group);
        if (before == now) {
            return; // Most leader messages carry no new entry.
        }
        if (before != null && !now.has(before)) {
            fail("group " + group + " lost acknowledged entries");
        }
        if (before == null || before.members == now.members) {
            acknowledged.put(group, now);
        } else {
            around(
                    "group " + group + " changes its configuration to " + now.members,
                    () -> acknowledged.put(group, now));
        }
        if (before == null || before.records != now.records) {
            recordChildShards(group, now);
            checkSlots();
        }
        if (group == GroupContext.HOME && before != null) {
            if (before.members != now.members) {
                checkRemoved(before.members, now);
            }
            checkOperatorRequests(before, now);
        }
    }

    private void recordChildShards(int group, SimulatedEntry now) {
        now.records.children().forEach(made -> parents.putIfAbsent(made.group(), group));
    }

    /** Called when a replica is created from its parent's data. */
    void made(SimulatedReplica replica, ChildShard children) {
        if (replica.last != null && !isOld(replica)) {
            acknowledged.putIfAbsent(children.group(), replica.last);
        }
    }

    /** Checks that each slot belongs to exactly one shard, either an existing one or a pending child. */
    private void checkSlots() {
        if (epoch > 0) {
            return; // After a recovery, a shard may have lost its split until the step is repeated.
        }
        List<Slots> owned = new ArrayList<>();
        acknowledged.forEach((group, entry) -> {
            owned.add(entry.records.slots());
            entry.records.children().stream()
                    .filter(made -> !acknowledged.containsKey(made.group()))
                    .forEach(made -> owned.add(made.slots()));
        });
        checkWhole(owned, "shards");
        ShardMap map = acknowledged.get(GroupContext.HOME).records.map();
        checkWhole(map.parts().stream().map(Part::slots).toList(), "map");
    }

    private static void checkWhole(List<Slots> all, String where) {
        int next = 0;
        List<Slots> sorted = all.stream()
                .filter(slots -> slots.count() > 0)
                .sorted(Comparator.comparingInt(Slots::from))
                .toList();
        for (Slots slots : sorted) {
            if (slots.from() != next) {
                fail("slots have no owner or two owners in the " + where + ": " + sorted);
            }
            next = slots.to();
        }
        if (next != Slots.COUNT) {
            fail("the last slots have no owner in the " + where + ": " + sorted);
        }
    }

    /** Records that a request for this many shards was acknowledged. */
    void promised(int shards) {
        wantedShards = Math.max(wantedShards, shards);
    }

    /** Records the acknowledged primary region, or null while a change is being requested. */
    void promised(@Nullable String region) {
        primary = region;
    }

    /** The expected primary region, or null if it is unknown. */
    @Nullable
    String primary() {
        return epoch == 0 ? primary : null;
    }

    private void checkOperatorRequests(SimulatedEntry before, SimulatedEntry now) {
        ShardMap map = now.records.map();
        if (epoch == 0 && map.wanted() < wantedShards) {
            fail("the cluster lost the request for " + wantedShards + " shards");
        }
        List<String> leaving = map.leaving();
        if (leaving.size() > before.records.map().leaving().size()
                && now.members.voters().stream().allMatch(node -> leaving.contains(node.toString()))) {
            fail("all voters are marked as leaving: " + leaving);
        }
        if (now.members.all().stream()
                .noneMatch(node -> now.records.regions().of(node).equals(primary))) {
            primary = null; // No node is left in that region.
        }
        for (PeerId member : now.members.all()) {
            SimulatedNode node = simulation.nodes.get(member.getEndpoint());
            if (node.name.equals(member) && node.featureVersion < now.records.featureVersion()) {
                fail(node + " does not support the cluster's feature version");
            }
        }
    }

    private void checkRemoved(Members before, SimulatedEntry now) {
        String changing = now.records.regions().changing();
        gone.removeIf(node -> now.members.all().contains(node) && !lost.contains(node));
        for (PeerId node : before.all()) {
            if (!now.members.all().contains(node) && !node.toString().equals(changing) && !gone.contains(node)) {
                around(node + " leaves the cluster", () -> gone.add(node));
            }
        }
    }

    /** Called when the operator recovers the cluster without these nodes. */
    void lost(List<PeerId> nodes) {
        epoch++;
        lost.addAll(nodes);
        gone.addAll(nodes);
    }

    /** Called when a group is recovered from a single replica. */
    void recoveredAlone(SimulatedReplica left) {
        SimulatedEntry last = acknowledged.get(left.group);
        if (last != null && last.members.voters().equals(List.of(left.name))) {
            return; // A duplicate request.
        }
        if (left.group != GroupContext.HOME && last != null && isAlive(left.group) && !isOneOfTwo(left, last)) {
            fail("group " + left.group + " was recovered from one replica although a majority is alive");
        }
        acknowledged.put(left.group, left.last);
        // Its child shards are recreated if only the lost nodes have them.
        parents.forEach((group, parent) -> {
            if (parent == left.group
                    && simulation.replicas(group).stream()
                            .allMatch(replica -> replica.last == null || replica(replica.name, group) == null)) {
                acknowledged.remove(group);
            }
        });
    }

    /** Whether a replica has all acknowledged entries, followed by a change to two voters of which one is lost. */
    private boolean isOneOfTwo(SimulatedReplica left, SimulatedEntry last) {
        List<PeerId> voters = left.last.members.voters();
        return left.last.has(last)
                && voters.size() == 2
                && voters.stream().anyMatch(voter -> isGone(voter.getEndpoint()));
    }

    /** Runs a change and checks that it costs no group its data. */
    void around(String what, Runnable change) {
        List<Integer> alive =
                acknowledged.keySet().stream().filter(this::isAlive).toList();
        List<Integer> pendingChildren = parents.keySet().stream()
                .filter(group -> !acknowledged.containsKey(group) && canBeCreated(group))
                .toList();
        change.run();
        for (int group : alive) {
            if (!isAlive(group)) {
                fail("group " + group + " loses its majority: " + what);
            }
        }
        for (int group : pendingChildren) {
            if (!canBeCreated(group)) {
                fail("group " + group + " can no longer be created: " + what);
            }
        }
    }

    private boolean isGone(Endpoint node) {
        return gone.stream()
                .anyMatch(one -> one.getEndpoint().equals(node)
                        && simulation.nodes.get(node).name.equals(one));
    }

    private @Nullable SimulatedReplica replica(PeerId name, int group) {
        SimulatedReplica there = simulation.nodes.get(name.getEndpoint()).replica(group);
        return there == null || !there.name.equals(name) || there.stopped || isGone(name.getEndpoint()) ? null : there;
    }

    /** Whether a majority of a group's voters have data, and one has all acknowledged entries. */
    boolean isAlive(int group) {
        SimulatedEntry last = acknowledged.get(group);
        List<PeerId> voters = last.members.voters();
        int having = 0;
        boolean hasAll = false;
        for (PeerId voter : voters) {
            SimulatedReplica there = replica(voter, group);
            having += there != null && there.last != null || mayBeCreated(voter, group) ? 1 : 0;
            hasAll |= there != null && there.last != null && there.last.has(last);
        }
        return hasAll && 2 * having > voters.size();
    }

    /** Whether a replica can still be created from its parent's data, and its node will learn that it must. */
    private boolean mayBeCreated(PeerId voter, int group) {
        Integer parent = parents.get(group);
        SimulatedReplica from =
                parent == null || !simulation.nodes.get(voter.getEndpoint()).mayCreate(group)
                        ? null
                        : replica(voter, parent);
        return from != null
                && from.last != null
                && (acknowledged.get(parent).members.all().contains(voter)
                        || from.applied.records.children().stream().anyMatch(made -> made.group() == group));
    }

    /** Whether all groups keep their data if a node loses its replica of one group, or all its replicas. */
    boolean survives(SimulatedNode node, int group) {
        Set<PeerId> before = Set.copyOf(gone);
        List<Integer> alive =
                acknowledged.keySet().stream().filter(this::isAlive).toList();
        if (alive.size() < acknowledged.size()) {
            return false;
        }
        gone.add(node.name);
        boolean all = acknowledged.keySet().stream()
                        .filter(one -> group == 0 || one == group)
                        .allMatch(one -> isAlive(one) && areLeft(one))
                && parents.keySet().stream().allMatch(one -> acknowledged.containsKey(one) || canBeCreated(one));
        gone.clear();
        gone.addAll(before);
        return all;
    }

    /** Whether no pending or abandoned membership change depends on a lost node. */
    private boolean areLeft(int group) {
        return simulation.replicas(group).stream()
                .filter(replica -> replica.last != null && replica(replica.name, group) != null)
                .map(replica -> replica.members().voters())
                .allMatch(voters -> 2
                                * voters.stream()
                                        .filter(voter -> replica(voter, group) != null)
                                        .count()
                        > voters.size());
    }

    /** Whether every group has some data outside these nodes. */
    boolean isLeftWithout(List<SimulatedNode> nodes) {
        return acknowledged.keySet().stream()
                .allMatch(group -> simulation.replicas(group).stream()
                        .anyMatch(replica -> replica.last != null
                                && replica(replica.name, group) != null
                                && acknowledged.get(group).members.all().contains(replica.name)
                                && !nodes.contains(replica.node)));
    }

    private boolean canBeCreated(int group) {
        int parent = parents.get(group);
        SimulatedEntry last = acknowledged.get(parent);
        ChildShard made = last.records.children().stream()
                .filter(one -> one.group() == group)
                .findFirst()
                .orElse(null);
        if (made == null) {
            return false;
        }
        List<PeerId> voters = simulation.firstEntryOf(made).members.voters();
        return 2 * voters.stream().filter(voter -> mayBeCreated(voter, group)).count() > voters.size();
    }

    /** Called on a membership change. The remaining voters must be able to make progress. */
    void changes(SimulatedReplica leader, Members next) {
        if (isOld(leader)) {
            return;
        }
        List<PeerId> before = leader.members().voters();
        List<PeerId> after = next.voters();
        if (hasReachableMajority(leader, before, before) && !hasReachableMajority(leader, after, after)) {
            fail("group " + leader.group + " of " + before + " would depend on a lost voter after changing to "
                    + after);
        }
        // Two voters depend on each other, but there is no other way from one to three.
        if (before.size() > 1
                && hasReachableMajority(leader, before, before)
                && !hasReachableMajority(leader, before, after)) {
            fail("group " + leader.group + " of " + before + " would depend on a new voter after changing to " + after);
        }
    }

    /** Whether the possibly reachable nodes among {@code some} form a majority of the voters. */
    private boolean hasReachableMajority(SimulatedReplica leader, List<PeerId> some, List<PeerId> voters) {
        long count = voters.stream()
                .filter(voter -> some.contains(voter) && mayRespond(leader, voter))
                .count();
        return 2 * count > voters.size();
    }

    private boolean mayRespond(SimulatedReplica leader, PeerId voter) {
        SimulatedNode node = simulation.nodes.get(voter.getEndpoint());
        boolean changedRecently = simulation.now() - Math.max(node.changed, leader.node.changed) < MAX_STALENESS_MILLIS;
        return changedRecently || replica(voter, leader.group) != null && simulation.connects(leader.node, node);
    }
}
