package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.SimulatedEntry.Members;
import io.stave.server.cluster.control.Simulation.Moment;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A replica in a simulated Raft group. It keeps JRaft's guarantees: each entry needs a majority, only up-to-date
 * candidates get votes, membership changes happen one at a time and are committed by the new majority, and a replica
 * catches up before it votes. Messages between replicas are delivered instantly.
 */
final class SimulatedReplica {

    /** The heartbeat interval. */
    static final int TICK_MILLIS = 250;

    private static final int SILENT_MILLIS = 1_500;
    private static final int HAND_OVER_MILLIS = 1_000;

    /** A configuration change. */
    private static final class Change {
        private final Members next;
        private final @Nullable PeerId adding;
        private final CompletableFuture<Void> done;
        private @Nullable SimulatedEntry entry;
        private long heard;

        Change(Members next, @Nullable PeerId adding, CompletableFuture<Void> done, long now) {
            this.next = next;
            this.adding = adding;
            this.done = done;
            this.heard = now;
        }
    }

    private record Write(SimulatedEntry entry, CompletableFuture<Outcome> done) {}

    final SimulatedNode node;
    final int group;
    final PeerId name;

    // Persistent state.
    long term;

    /** The last log entry, or null if the replica has no data yet. */
    @Nullable
    SimulatedEntry last;

    @Nullable
    SimulatedEntry applied;

    /** Whether the replica is damaged. */
    boolean stopped;

    // Volatile state.
    boolean leads;

    /** Whether the replica rejects writes because its node is shutting down. */
    boolean hasResigned;

    @Nullable
    PeerId leader;

    private long heard;
    private long electionDeadline;
    private int transferMillisLeft;
    private @Nullable Change change;
    private @Nullable PeerId next;
    private long nextUntil;

    /** A forced configuration that overrides the one in the log. */
    private @Nullable Members alone;

    private final List<Write> writes = new ArrayList<>();

    SimulatedReplica(SimulatedNode node, int group, PeerId name, @Nullable SimulatedEntry data) {
        this.node = node;
        this.group = group;
        this.name = name;
        this.last = data;
        this.applied = data;
        start();
    }

    /** Resets the volatile state. */
    void start() {
        leads = false;
        hasResigned = false;
        leader = null;
        change = null;
        next = null;
        alone = null;
        writes.clear();
        transferMillisLeft = 500 + random(15_000, 1);
        wait(1);
    }

    /** Simulates disk corruption: the replica stops participating. */
    void damage() {
        stopped = true;
        node.changed = now();
        start();
    }

    private long now() {
        return node.simulation.now();
    }

    private int random(int bound, int purpose) {
        return node.simulation.random(bound, purpose, name.getIdx() * 31L + group);
    }

    private void wait(int factor) {
        heard = now();
        electionDeadline = now() + SILENT_MILLIS / factor + random(1_500 / factor, 2);
    }

    Members members() {
        return alone != null ? alone : last == null ? Members.NONE : last.members;
    }

    boolean isLed() {
        return leads || leader != null && now() - heard < 2 * SILENT_MILLIS;
    }

    /** Call every {@link #TICK_MILLIS}. */
    void tick() {
        if (leads) {
            lead();
        } else if (now() >= electionDeadline
                && last != null
                && members().voters().contains(name)) {
            leader = null;
            startElection(false);
        }
    }

    private void startElection(boolean isTransfer) {
        wait(1);
        List<PeerId> voters = members().voters();
        List<SimulatedReplica> supporters = new ArrayList<>();
        long highest = term;
        for (PeerId voter : voters) {
            SimulatedReplica other = voter.equals(name) ? this : node.reach(voter, group);
            if (other != null) {
                highest = Math.max(highest, other.term);
                if (other == this || other.supports(this, isTransfer)) {
                    supporters.add(other);
                }
            }
        }
        if (2 * supporters.size() > voters.size()) {
            for (SimulatedReplica supporter : supporters) {
                supporter.follow(highest + 1);
            }
            leads = true;
            leader = name;
            heard = now();
            last = last.next(term, members()); // This change blocks others until it is committed.
            alone = null;
            node.simulation.checks.elected(this);
            lead();
        }
    }

    /** The target of a leadership transfer skips the pre-vote, so only its log matters. */
    private boolean supports(SimulatedReplica candidate, boolean isTransfer) {
        return last != null && candidate.last.isAsNewAs(last) && (isTransfer || grantsPreVote(candidate));
    }

    /**
     * As in {@code RequestVoteHandler}, a replica rejects a candidate that it does not know as a voter only if it is
     * not a voter itself. As in JRaft, a recent message from a leader prevents it from voting, but its own candidacy
     * does not.
     */
    private boolean grantsPreVote(SimulatedReplica candidate) {
        List<PeerId> voters = members().voters();
        return (voters.contains(candidate.name) || voters.contains(name))
                && !leads
                && (leader == null || now() - heard > SILENT_MILLIS / 2);
    }

    /** Moves to a term with another leader, or none yet. */
    void follow(long next) {
        term = Math.max(term, next);
        if (leads) {
            stepDown("no longer the leader");
        }
        leader = null;
        wait(1);
    }

    private void stepDown(String why) {
        leads = false;
        leader = null;
        next = null;
        Change open = change;
        change = null;
        if (open != null) {
            node.fail(open.done, why);
        }
        writes.forEach(write -> node.fail(write.done, "outcome unknown: " + why));
        writes.clear();
        wait(1);
    }

    private void lead() {
        Members all = members();
        int having = 0;
        int hearing = 0;
        for (PeerId peer : all.all()) {
            SimulatedReplica other = peer.equals(name) ? this : node.reach(peer, group);
            if (other == null) {
                continue;
            }
            if (other.term > term) {
                follow(other.term);
                return;
            }
            boolean has = other == this || other.take(this);
            if (all.voters().contains(peer)) {
                hearing++;
                having += has ? 1 : 0;
            }
        }
        if (2 * hearing > all.voters().size()) {
            heard = now();
        } else if (now() - heard > SILENT_MILLIS) {
            stepDown("a majority of voters is unreachable");
            return;
        }
        if (2 * having > all.voters().size()) {
            commit();
        }
        if (leads) {
            catchUp();
            handOver();
        }
    }

    /** Accepts entries from a leader and returns whether this replica has caught up. */
    private boolean take(SimulatedReplica from) {
        if (leads) {
            stepDown("another replica is the leader");
        }
        term = from.term;
        leader = from.name;
        wait(1);
        if (last == null) {
            transferMillisLeft -= TICK_MILLIS;
            if (transferMillisLeft > 0) {
                return false;
            }
        }
        node.simulation.checks.replaces(this, from);
        last = from.last;
        applied = from.applied;
        alone = null;
        return true;
    }

    private void commit() {
        applied = last;
        node.simulation.checks.committed(this);
        writes.forEach(write -> node.complete(write.done, write.entry.outcome));
        writes.clear();
        Change open = change;
        if (open != null && open.entry != null) {
            change = null;
            node.complete(open.done, null);
        }
        if (!members().voters().contains(name)) {
            stepDown("the leader was removed");
        }
    }

    /** A member must catch up before it becomes a voter. */
    private void catchUp() {
        if (change == null || change.entry != null) {
            return;
        }
        SimulatedReplica other = change.adding == null ? null : node.reach(change.adding, group);
        if (change.adding == null || other != null && other.term <= term && other.take(this)) {
            node.simulation.checks.changes(this, change.next);
            if (TwoVoterChanges.isOne(members().voters(), change.next.voters())) {
                // The only change during which a single fault stops the group.
                Moment moment = new Moment(node, "appends the change of group " + group + " to two voters", true);
                node.after(0, () -> node.simulation.interrupter.accept(moment));
            }
            last = last.next(term, change.next);
            change.entry = last;
        } else if (other != null) {
            change.heard = now();
        } else if (now() - change.heard > SILENT_MILLIS) {
            Change open = change;
            change = null;
            node.fail(open.done, open.adding + " failed to catch up");
        }
    }

    private void handOver() {
        if (next == null) {
            return;
        }
        SimulatedReplica other = node.reach(next, group);
        if (other != null && other.last == last) {
            other.startElection(true);
        } else if (now() > nextUntil) {
            next = null;
        }
    }

    /** Starts a leadership transfer and returns whether it was attempted. */
    boolean handOver(PeerId to) {
        if (!leads || isChanging() || !members().voters().contains(to) || to.equals(name)) {
            return false;
        }
        next = to;
        nextUntil = now() + HAND_OVER_MILLIS;
        return true;
    }

    /** Whether no write is pending on this replica. */
    boolean isDrained() {
        return !leads || applied == last;
    }

    /** False during a leadership transfer. If the transfer fails, this replica resumes as leader. */
    boolean knowsLeader() {
        return leader != null && next == null;
    }

    private boolean takesWrites() {
        return leads && next == null && !hasResigned;
    }

    private boolean isChanging() {
        return change != null || applied.term != term;
    }

    /** Completes with null if nothing was appended because this replica is not the leader. */
    CompletableFuture<Outcome> append(ServiceTransaction transaction) {
        if (!takesWrites()) {
            return CompletableFuture.completedFuture(null);
        }
        last = last.next(term, transaction, now());
        CompletableFuture<Outcome> done = new CompletableFuture<>();
        writes.add(new Write(last, done));
        return done;
    }

    /** Appends {@code count} client writes. */
    void write(int count) {
        if (takesWrites()) {
            last = last.next(term, (long) count);
        }
    }

    CompletableFuture<Void> add(PeerId peer) {
        return members().all().contains(peer)
                ? node.failed(peer + " is already a member")
                : change(members().with(peer, true), peer);
    }

    CompletableFuture<Void> addLearner(PeerId peer) {
        Members now = members();
        return now.voters().contains(peer)
                ? node.failed(peer + " votes")
                : now.learners().contains(peer)
                        ? CompletableFuture.completedFuture(null)
                        : change(now.with(peer, false), null);
    }

    CompletableFuture<Void> remove(PeerId peer) {
        Members left = members().without(peer);
        if (TwoVoterChanges.isOne(members().voters(), left.voters())
                && left.voters().stream().anyMatch(voter -> node.reach(voter, group) == null)) {
            return node.failed("one of the two remaining voters is unreachable");
        }
        return left.voters().isEmpty() ? node.failed("no voter would remain") : change(left, null);
    }

    private CompletableFuture<Void> change(Members wanted, @Nullable PeerId adding) {
        if (!leads || next != null) {
            return node.failed("not the leader");
        }
        if (isChanging()) {
            return node.failed("another configuration change is in progress");
        }
        if (wanted.equals(members())) {
            return CompletableFuture.completedFuture(null);
        }
        if (TwoVoterChanges.isOne(members().voters(), wanted.voters())) {
            node.simulation.changesToTwo.begun(this, wanted.voters());
        }
        change = new Change(wanted, adding, new CompletableFuture<>(), now());
        return change.done;
    }

    /** Becomes the only voter, regardless of the previous configuration. */
    void leadAlone(List<PeerId> learners) {
        follow(term + 1);
        alone = new Members(List.of(name), learners);
        electionDeadline = now();
    }
}
