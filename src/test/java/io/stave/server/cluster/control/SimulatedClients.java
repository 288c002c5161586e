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

    /** So long a group may take after a fault, or after its majority is back. */
    static final int OUTAGE_MILLIS = 10_000;

    /** From then on it may refuse one write, as it does while the lead is handed over, but not two in a row. */
    private static final int GAP_MILLIS = 2_000;

    /** What was seen of a group. */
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

    /** A node has failed or was stopped, or an epoch begins, in which all groups elect anew. */
    void expectOutage() {
        fault = simulation.now();
    }

    /** Whether a group has stood still for too long, for a voter failed right after three had become two. */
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
                throw new Violation(
                        "group " + group + " acknowledges nothing, though most voters with data live: " + last.members);
            }
            hasWaitedForOneOfTwo = true;
        }
    }

    /** Whether the next write would be too late to end an outage that began then. */
    private boolean isOverdue(long since) {
        return simulation.now() + 1_000 > since + OUTAGE_MILLIS;
    }

    /** A voter without data counts for neither side: a group that waits for one has made it a voter too early. */
    private boolean hasMajority(int group, List<PeerId> voters) {
        int withData = 0;
        int living = 0;
        for (PeerId voter : voters) {
            SimulatedNode node = simulation.nodes.get(voter.getEndpoint());
            if (node.hasData(group, voter)) {
                withData++;
                living += node.isReachable() ? 1 : 0;
            } else if (node.replica(group) == null && node.mayMake(group)) {
                withData++; // It has the data in the shard that was divided.
            }
        }
        return 2 * living > withData;
    }
}
