package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.Simulation.Violation;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Simulated clients that write to each group once per second. They fail the test if a group acknowledges nothing while
 * a majority of its voters is alive and has data.
 */
final class SimulatedClients {

    /** The longest tolerated outage of a group after a fault or after it regains its majority. */
    static final int OUTAGE_MILLIS = 10_000;

    /** After that, a group may reject one write, as during a leadership transfer, but not two in a row. */
    private static final int GAP_MILLIS = 2_000;

    /** The observed state of a group. */
    private static final class Seen {
        private SimulatedEntry last;
        private long acknowledged;
        private long withoutMajority;
        private long withOneOfTwo;
        private boolean isExcused;

        Seen(SimulatedEntry last, long now) {
            this.last = last;
            this.acknowledged = now;
            this.withoutMajority = now;
        }
    }

    private final Simulation simulation;
    private final Map<Integer, Seen> groups = new HashMap<>();
    private long fault;
    private boolean hasWaitedForOneOfTwo;

    SimulatedClients(Simulation simulation) {
        this.simulation = simulation;
        simulation.after(500, this::write);
    }

    /** Called when a node fails or stops, or when a new epoch forces elections in all groups. */
    void expectOutage() {
        fault = simulation.now();
    }

    /** Whether a group stalled too long because a voter failed right after a change from three voters to two. */
    boolean hasWaitedForOneOfTwo() {
        return hasWaitedForOneOfTwo;
    }

    private void write() {
        simulation.after(1_000, this::write);
        for (int group : simulation.checks.groups()) {
            check(group);
            SimulatedReplica leader = simulation.leader(group);
            if (leader != null) {
                leader.write(3);
            }
        }
    }

    private void check(int group) {
        long now = simulation.now();
        SimulatedEntry last = simulation.checks.acknowledged(group);
        Seen seen = groups.computeIfAbsent(group, unused -> new Seen(last, now));
        if (seen.last != last) {
            seen.last = last;
            seen.acknowledged = now;
        }
        if (!hasMajority(group, last.members.voters())) {
            seen.withoutMajority = now;
        }
        if (now - seen.acknowledged < GAP_MILLIS) {
            return;
        }
        List<PeerId> newest = simulation.newestVoters(group);
        if (TwoVoterChanges.isOne(last.members.voters(), newest) && !hasMajority(group, newest)) {
            seen.isExcused = simulation.changesToTwo.excuses(group, newest);
            seen.withOneOfTwo = now;
        }
        if (isOverdue(Math.max(fault, seen.withoutMajority))) {
            if (!seen.isExcused || isOverdue(seen.withOneOfTwo)) {
                throw new Violation("group " + group
                        + " acknowledges no writes although most voters with data are alive: " + last.members);
            }
            hasWaitedForOneOfTwo = true;
        }
    }

    /** Whether the next write would come too late to end an outage that began at {@code since}. */
    private boolean isOverdue(long since) {
        return simulation.now() + 1_000 > since + OUTAGE_MILLIS;
    }

    /** Ignores voters without data: a group that waits for one has promoted it too early. */
    private boolean hasMajority(int group, List<PeerId> voters) {
        int withData = 0;
        int living = 0;
        for (PeerId voter : voters) {
            SimulatedNode node = simulation.nodes.get(voter.getEndpoint());
            if (node.hasData(group, voter)) {
                withData++;
                living += node.isReachable() ? 1 : 0;
            } else if (node.replica(group) == null && node.mayCreate(group)) {
                withData++; // It has the data in the parent shard.
            }
        }
        return 2 * living > withData;
    }
}
