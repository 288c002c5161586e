package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.control.SimulatedEntry.Members;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.simulation.EventQueue;
import io.stave.server.service.ChildShard;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A single-threaded cluster simulation in virtual time. It has nodes that poll each other, Raft groups, a network that
 * delays, drops and duplicates messages, and the real controller's planners and steps on each node. A
 * {@link SimulationSchedule} supplies the faults. Random choices depend on the seed, the time and the nodes involved,
 * so removing one event leaves the rest of the run unchanged.
 */
final class Simulation {

    /** Thrown when an invariant is violated. */
    static final class Violation extends AssertionError {
        private static final long serialVersionUID = 1;

        /** The events leading up to the violation, if they were recorded. */
        transient List<String> eventLog = List.of();

        Violation(String message) {
            super(message);
        }
    }

    /**
     * The instant just before or after an action on the cluster.
     *
     * @param node the node that acts, or that the operator acts on
     * @param what a {@link Step}, or a description of any other action
     */
    record Moment(SimulatedNode node, Object what, boolean isAfter) {
        @Override
        public String toString() {
            return (isAfter ? "after " : "before ") + node + ": " + (what instanceof Step step ? describe(step) : what);
        }
    }

    final long seed;
    final SimulationChecks checks = new SimulationChecks(this);
    final TwoVoterChanges changesToTwo = new TwoVoterChanges();

    final Map<Endpoint, SimulatedNode> nodes = new LinkedHashMap<>();

    /** The step types that have been executed. */
    final Set<Class<?>> steps = new HashSet<>();

    private final EventQueue events = new EventQueue();
    private final Map<String, SimulatedEntry> firstEntries = new HashMap<>();
    private final @Nullable List<String> eventLog;
    private int names = 100;
    private long trace;

    /** Until this time, messages that are not lost take seconds to arrive. */
    long slowUntil;

    /** Whether fault injection has ended. */
    boolean faultsEnded;

    /** When the most recent step started. */
    long lastStep;

    /** Notified when a node starts a step, which is when faults matter most. */
    Consumer<SimulatedNode> watcher = node -> {};

    /** Notified of each {@link Moment}. It may stop any node at that point. */
    Consumer<Moment> interrupter = moment -> {};

    Simulation(long seed, boolean recordsTrace) {
        this.seed = seed;
        this.eventLog = recordsTrace ? new ArrayList<>() : null;
    }

    long now() {
        return events.now();
    }

    /** Returns a pseudo-random number below {@code bound}, derived from the seed, time, purpose and actor. */
    int random(int bound, int purpose, long who) {
        long mixed = seed * 0x9E3779B97F4A7C15L + now();
        mixed = (mixed ^ mixed >>> 30) * 0xBF58476D1CE4E5B9L + purpose;
        mixed = (mixed ^ mixed >>> 27) * 0x94D049BB133111EBL + who;
        mixed = (mixed ^ mixed >>> 31) * 0x9E3779B97F4A7C15L;
        return (int) ((mixed >>> 33) % bound);
    }

    void after(long millis, Runnable work) {
        events.after(millis, work);
    }

    /** Advances simulated time to {@code until}. */
    void run(long until) {
        events.runUntil(until);
    }

    /** A message's delay in milliseconds, or a negative number if it is lost. */
    int delay(Endpoint from, Endpoint to, int purpose) {
        long who = from.hashCode() * 31L + to.hashCode();
        int usual = 1 + random(30, 10 + purpose, who);
        if (faultsEnded || from.equals(to)) {
            return usual;
        }
        int luck = random(100, 20 + purpose, who);
        return now() < slowUntil
                ? luck < 20 ? -1 : usual + random(4_000, 30 + purpose, who)
                : luck < 2 ? -1 : luck < 5 ? usual + random(6_000, 30 + purpose, who) : usual;
    }

    boolean connects(SimulatedNode one, SimulatedNode other) {
        return one.isRunning() && other.isRunning() && one.side == other.side;
    }

    PeerId newName(Endpoint node) {
        return new PeerId(node, names++);
    }

    /** The first entry of a child shard, which is the same on all its members. */
    SimulatedEntry firstEntryOf(ChildShard made) {
        return firstEntries.computeIfAbsent(made.group() + "/" + made.index(), unused -> {
            Configuration members = new Configuration();
            boolean isKnown = members.parse(String.join(",", made.members()));
            if (!isKnown) {
                throw new Violation("cannot parse the members of shard " + made.group());
            }
            Value slots = Value.of(made.slots().encode(), null, made.time(), Value.NEVER, made.index());
            return SimulatedEntry.first(
                    made.index(),
                    new Members(members.listPeers(), members.listLearners()),
                    new HashMap<>(Map.of(Slots.KEY, slots)));
        });
    }

    /** Bootstraps a cluster in which all given nodes are voters. */
    void bootstrap(List<SimulatedNode> first) {
        Members members = new Members(first.stream().map(node -> node.name).toList(), List.of());
        SimulatedEntry entry = SimulatedEntry.first(1, members, new HashMap<>());
        for (SimulatedNode node : first) {
            node.bootstrap(entry);
        }
    }

    /** All replicas of a group that exist on some disk. */
    List<SimulatedReplica> replicas(int group) {
        return nodes.values().stream()
                .map(node -> node.replica(group))
                .filter(replica -> replica != null)
                .toList();
    }

    /** A group's leader, as seen by a majority of its members. */
    @Nullable
    SimulatedReplica leader(int group) {
        return replicas(group).stream()
                .filter(replica -> replica.leads && replica.node.isRunning())
                .max(Comparator.comparingLong(replica -> replica.term))
                .orElse(null);
    }

    /** A group's voters according to the newest log. In Raft, a configuration applies before it is committed. */
    List<PeerId> newestVoters(int group) {
        SimulatedEntry newest = checks.acknowledged(group);
        for (SimulatedReplica replica : replicas(group)) {
            if (replica.last != null && replica.node.isReachable() && replica.last.isAsNewAs(newest)) {
                newest = replica.last;
            }
        }
        return newest.members.voters();
    }

    /** The ids of all existing groups. */
    Iterable<Integer> groups() {
        TreeSet<Integer> groups = new TreeSet<>(List.of(GroupContext.HOME));
        nodes.values().forEach(node -> groups.addAll(node.shards.keySet()));
        return groups;
    }

    void begun(SimulatedNode node, Step step) {
        lastStep = now();
        trace = trace * 31 + now() * 17 + step.getClass().getSimpleName().hashCode() + node.number;
        log(node, describe(step));
        watcher.accept(node);
    }

    private static String describe(Step step) {
        return step instanceof ShardStep.Sequence both
                ? describe(both.first()) + ", then " + describe(both.then())
                : step instanceof ShardStep.SaveMap save
                        ? "Save["
                                + save.map().parts().stream()
                                        .map(part -> part.number() + ": " + part.slots() + " " + part.all()
                                                + (part.into() == 0 ? "" : " into " + part.into())
                                                + (part.parent() == 0 ? "" : " of " + part.parent()))
                                        .collect(Collectors.joining("; "))
                                + "] leaving " + save.map().leaving()
                        : step.toString();
    }

    void done(Step step) {
        kinds(step).forEach(steps::add);
    }

    /** The types of a step and its substeps. */
    static Stream<Class<?>> kinds(Step step) {
        Stream<Class<?>> parts = step instanceof ShardStep.Sequence both
                ? Stream.concat(kinds(both.first()), kinds(both.then()))
                : step instanceof NodeStep.ChangeRole ? Stream.of(NodeStep.FinishRoleChange.class) : Stream.empty();
        return Stream.concat(Stream.of(step.getClass()), parts);
    }

    /** All step types that a controller executes. {@link ShardStep.Wait} is internal to the planners. */
    static Set<Class<?>> allKinds() {
        return Stream.of(Step.class.getPermittedSubclasses())
                .flatMap(kind -> Stream.of(kind.getPermittedSubclasses()))
                .filter(kind -> kind != ShardStep.Wait.class)
                .collect(Collectors.toSet());
    }

    /** A fingerprint of the run. */
    long trace() {
        return trace;
    }

    void log(Object who, Object what) {
        if (eventLog != null) {
            String text = String.format("%7.2f s  %s: %s", now() / 1_000.0, who, what);
            eventLog.add(text.replaceAll("10\\.0\\.0\\.(\\d+):7380", "$1"));
        }
    }

    /** The event history, if it was recorded. */
    List<String> eventLog() {
        return eventLog == null ? List.of() : eventLog;
    }
}
