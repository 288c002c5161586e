package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.NodeOptions;
import io.stave.StaveException;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.group.SimulatedMember;
import io.stave.server.cluster.simulation.RaftStorage.Entry;
import io.stave.server.cluster.simulation.RaftStorage.Snapshot;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A replacement for JRaft without threads, files or connections. It gives the same guarantees, invokes the same
 * callbacks in the same order, and delays them as much as JRaft may.
 */
final class SimulatedRaft extends NodeImpl {

    private static final long HEARTBEAT = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long ELECTION = TimeUnit.MILLISECONDS.toNanos(1_000);

    /** A leader checks only periodically whether a majority still responds. */
    private static final int QUORUM_CHECK_INTERVAL = 5;

    private static final long READ = TimeUnit.MILLISECONDS.toNanos(2_000);

    private final NodeOptions options = new NodeOptions();
    /** A snapshot's copy is delayed by this multiple of the usual delay, so that entries are applied meanwhile. */
    private static final int SNAPSHOT_DELAYS = 200;

    private final PeerId self;
    private final List<PeerId> members;
    private final RaftStorage storage;
    private final RaftHost host;
    private final Map<PeerId, Long> matches = new HashMap<>();
    private final Map<PeerId, Long> nexts = new HashMap<>();
    private final Map<PeerId, Long> lastResponses = new HashMap<>();
    private final TreeMap<Long, Closure> proposals = new TreeMap<>();
    private final ArrayDeque<Runnable> work = new ArrayDeque<>();
    private final TreeMap<Long, List<Runnable>> readers = new TreeMap<>();
    private final Set<PeerId> votes = new HashSet<>();
    private @Nullable ReplicaStateMachine stateMachine;
    private State role = State.STATE_FOLLOWER;
    private @Nullable PeerId leader;
    private long heard;
    private long electionTimeout;
    private long committed;
    private long applied;
    private boolean isWorking;
    private int ticks;

    SimulatedRaft(String group, PeerId self, List<PeerId> members, RaftStorage storage, RaftHost host) {
        super(group, self);
        this.self = self;
        this.members = members;
        this.storage = storage;
        this.host = host;
    }

    /** Schedules an action that is dropped if this node has stopped. */
    private void after(long nanos, Runnable action) {
        host.after(nanos, () -> {
            if (role.isActive()) {
                action.run();
            }
        });
    }

    /** Sends a message to a peer. It may be lost. */
    private void send(PeerId to, Consumer<SimulatedRaft> message) {
        host.send(to, other -> {
            if (other.role.isActive()) {
                message.accept(other);
            }
        });
    }

    /** Starts from the last snapshot, as JRaft does. */
    void start(ReplicaStateMachine applying) {
        stateMachine = applying;
        committed = storage.base();
        applied = committed;
        Snapshot snapshot = storage.snapshot;
        SimulatedMember.installSnapshot(applying, snapshot.last(), () -> host.exchange(snapshot.data()));
        resetElectionTimer();
        tick();
    }

    private ReplicaStateMachine stateMachine() {
        return Objects.requireNonNull(stateMachine);
    }

    private int majority() {
        return members.size() / 2 + 1;
    }

    private void forEachPeer(Consumer<PeerId> action) {
        members.stream().filter(member -> !member.equals(self)).forEach(action);
    }

    private void resetElectionTimer() {
        heard = host.nanos();
        electionTimeout = ELECTION + host.electionJitter();
    }

    private void tick() {
        long now = host.nanos();
        if (role == State.STATE_LEADER) {
            long near = lastResponses.values().stream()
                    .filter(time -> now - time < ELECTION)
                    .count();
            if (ticks++ % QUORUM_CHECK_INTERVAL == 0 && near + 1 < majority()) {
                stepDown(storage.term, "no majority responds");
            } else {
                forEachPeer(this::replicate);
            }
        } else if (now - heard > electionTimeout) {
            startElection(false);
        }
        after(HEARTBEAT, this::tick);
    }

    // ---- leader election

    /**
     * Starts an election.
     *
     * @param isTransfer whether this is a leadership transfer, so that peers need not wait for the leader to time out
     */
    void startElection(boolean isTransfer) {
        // JRaft applies nothing after an error, and the failed replica still holds the entries that it has not stored.
        if (role == State.STATE_LEADER || !role.isActive()) {
            return;
        }
        follow(null);
        role = State.STATE_CANDIDATE;
        storage.term++;
        storage.vote = self;
        votes.clear();
        resetElectionTimer();
        long term = storage.term;
        LogId last = new LogId(storage.last(), storage.term(storage.last()));
        forEachPeer(peer -> send(peer, other -> other.vote(self, term, last, isTransfer)));
        count(self, term);
    }

    private void vote(PeerId candidate, long term, LogId last, boolean isTransfer) {
        boolean isLed = !isTransfer && leader != null && host.nanos() - heard < ELECTION;
        if (term < storage.term || isLed && role == State.STATE_FOLLOWER) {
            return;
        }
        if (term > storage.term) {
            stepDown(term, "another node is a candidate");
        }
        LogId own = new LogId(storage.last(), storage.term(storage.last()));
        if ((storage.vote == null || storage.vote.equals(candidate)) && last.compareTo(own) >= 0) {
            storage.vote = candidate;
            resetElectionTimer();
            send(candidate, other -> other.count(self, term));
        }
    }

    private void count(PeerId voter, long term) {
        if (role != State.STATE_CANDIDATE || term != storage.term) {
            return;
        }
        votes.add(voter);
        if (votes.size() < majority()) {
            return;
        }
        role = State.STATE_LEADER;
        matches.clear();
        forEachPeer(peer -> {
            nexts.put(peer, storage.last() + 1);
            lastResponses.put(peer, host.nanos());
        });
        append(null, status -> {
            if (status.isOk()) {
                stateMachine().onLeaderStart(term);
            }
        });
    }

    private void stepDown(long term, String why) {
        if (role == State.STATE_LEADER) {
            List<Closure> lost = List.copyOf(proposals.values());
            proposals.clear();
            host.after(
                    host.delay(),
                    () -> lost.forEach(one -> one.run(new Status(RaftError.EPERM, "Leader stepped down"))));
            work(() -> stateMachine().onLeaderStop(new Status(RaftError.EPERM, why)));
        }
        role = State.STATE_FOLLOWER;
        if (term > storage.term) {
            storage.term = term;
            storage.vote = null;
        }
        follow(null);
        resetElectionTimer();
    }

    private void follow(@Nullable PeerId next) {
        PeerId before = leader;
        if (Objects.equals(before, next)) {
            return;
        }
        long term = storage.term;
        leader = next;
        if (before != null) {
            work(() -> stateMachine().onStopFollowing(new LeaderChangeContext(host.name(before), term, Status.OK())));
        }
        if (next != null) {
            work(() -> stateMachine().onStartFollowing(new LeaderChangeContext(host.name(next), term, Status.OK())));
        }
    }

    // ---- the log

    @Override
    public void apply(Task task) {
        byte[] data = new byte[task.getData().remaining()];
        task.getData().get(data);
        after(host.delay(), () -> {
            if (role == State.STATE_LEADER) {
                append(data, task.getDone());
            } else {
                task.getDone().run(new Status(RaftError.EPERM, "Is not leader."));
            }
        });
    }

    private void append(byte @Nullable [] data, Closure done) {
        storage.entries.add(new Entry(storage.term, data, host.trueTime(), self));
        proposals.put(storage.last(), done);
        forEachPeer(this::replicate);
    }

    private void replicate(PeerId peer) {
        long before = nexts.get(peer) - 1;
        long term = storage.term;
        if (before < storage.base()) {
            Snapshot snapshot = storage.snapshot;
            send(peer, other -> other.install(self, term, snapshot));
            return;
        }
        long termBefore = storage.term(before);
        List<Entry> entries = List.copyOf(storage.entries.subList(
                (int) (before - storage.base()), (int) Math.min(storage.entries.size(), before - storage.base() + 64)));
        long known = committed;
        send(peer, other -> other.onAppendRequest(self, term, new LogId(before, termBefore), entries, known));
    }

    /** Returns whether the sender leads in a current term, and if so becomes its follower. */
    private boolean isLedBy(PeerId sender, long term) {
        if (term < storage.term) {
            long newer = storage.term;
            send(sender, other -> other.onAppendResponse(self, newer, 0, false));
            return false;
        }
        if (term > storage.term || role != State.STATE_FOLLOWER) {
            stepDown(term, "another node is the leader");
        }
        follow(sender);
        heard = host.nanos();
        return true;
    }

    private void onAppendRequest(PeerId sender, long term, LogId before, List<Entry> entries, long known) {
        if (!isLedBy(sender, term)) {
            return;
        }
        long index = before.getIndex();
        if (index > storage.last() || index >= storage.base() && storage.term(index) != before.getTerm()) {
            long last = Math.min(storage.last(), index - 1);
            send(sender, other -> other.onAppendResponse(self, term, last, false));
            return;
        }
        for (Entry entry : entries) {
            index++;
            if (index <= storage.base() || index <= storage.last() && storage.term(index) == entry.term()) {
                continue;
            }
            if (index <= committed) {
                throw new AssertionError("simulated Raft would overwrite a committed entry");
            }
            storage.cut(index - 1);
            storage.entries.add(entry);
        }
        long match = index;
        commit(Math.min(known, match));
        after(host.delay(), () -> send(sender, other -> other.onAppendResponse(self, term, match, true)));
    }

    private void onAppendResponse(PeerId peer, long term, long match, boolean accepted) {
        if (term > storage.term) {
            stepDown(term, "another node is the leader");
        }
        if (role != State.STATE_LEADER || term != storage.term) {
            return;
        }
        lastResponses.put(peer, host.nanos());
        if (!accepted) {
            nexts.put(peer, Math.max(1, match + 1));
            replicate(peer);
            return;
        }
        matches.merge(peer, match, Math::max);
        nexts.merge(peer, match + 1, Math::max);
        long[] all = members.stream()
                .mapToLong(member -> member.equals(self) ? storage.last() : matches.getOrDefault(member, 0L))
                .sorted()
                .toArray();
        long next = all[all.length - majority()];
        if (next > committed && storage.term(next) == storage.term) {
            commit(next);
        }
        if (matches.get(peer) < storage.last()) {
            replicate(peer);
        }
    }

    // ---- the data

    private void install(PeerId sender, long term, Snapshot snapshot) {
        if (!isLedBy(sender, term)) {
            return;
        }
        long index = snapshot.last().getIndex();
        if (index > committed) {
            storage.entries.clear();
            storage.snapshot = snapshot;
            committed = index;
            work(() -> {
                applied = Math.max(applied, index);
                try {
                    SimulatedMember.installSnapshot(
                            stateMachine(), snapshot.last(), () -> host.exchange(snapshot.data()));
                    host.applied(applied);
                } catch (StaveException | UncheckedIOException e) {
                    fail();
                }
            });
        }
        send(sender, other -> other.onAppendResponse(self, term, index, true));
    }

    /** Whether the log has unapplied entries. */
    boolean isBusy() {
        return applied < storage.last();
    }

    long term() {
        return storage.term;
    }

    /** A snapshot of all applied entries, for an empty node. */
    Snapshot snapshotNow() {
        return new Snapshot(new LogId(applied, storage.term(applied)), host.copy());
    }

    /** Takes a snapshot and truncates the log up to it. */
    void snapshot(LongConsumer skip) {
        work(() -> {
            if (applied <= storage.base()) {
                return;
            }
            try {
                skip.accept(applied);
            } catch (StaveException e) {
                return; // The next one may succeed.
            }
            LogId last = new LogId(applied, storage.term(applied));
            after(SNAPSHOT_DELAYS * host.delay(), () -> {
                if (last.getIndex() > storage.base()) {
                    List<Entry> rest =
                            storage.entries.subList((int) (last.getIndex() - storage.base()), storage.entries.size());
                    List<Entry> kept = List.copyOf(rest);
                    storage.snapshot = new Snapshot(last, host.copy());
                    storage.entries.clear();
                    storage.entries.addAll(kept);
                }
            });
        });
    }

    private void commit(long index) {
        if (index <= committed) {
            return;
        }
        for (long next = committed + 1; next <= index; next++) {
            host.committed(next, storage.entry(next));
        }
        committed = index;
        work(() -> applyUpTo(committed));
    }

    /** Queues a task on the state machine's thread. */
    private void work(Runnable task) {
        work.add(task);
        if (!isWorking) {
            isWorking = true;
            host.after(host.delay(), this::workOn);
        }
    }

    private void workOn() {
        Runnable next = work.poll();
        if (next != null) {
            next.run();
        }
        isWorking = !work.isEmpty();
        if (isWorking) {
            host.after(host.delay(), this::workOn);
        }
    }

    /** Stops applying entries until this node is restarted. */
    private void fail() {
        stepDown(storage.term, "the state machine failed to apply an entry");
        role = State.STATE_ERROR;
    }

    private void applyUpTo(long end) {
        if (applied < storage.base() || !role.isActive()) {
            return; // A pending snapshot or the next start will cover it.
        }
        while (applied < end) {
            long from = applied + 1;
            if (storage.entry(from).data() == null) {
                applied = from;
                Closure done = proposals.remove(from);
                if (done != null) {
                    done.run(Status.OK());
                }
                continue;
            }
            long to = from;
            while (to < end && storage.entry(to + 1).data() != null) {
                to++;
            }
            AppliedEntries entries = new AppliedEntries(from, to, storage::entry, proposals::remove);
            stateMachine().onApply(entries);
            if (!entries.areApplied(host.hasFailed(), SimulatedMember.failure(stateMachine()))) {
                fail();
                return;
            }
            applied = to;
        }
        host.applied(applied);
        while (!readers.isEmpty() && readers.firstKey() <= applied) {
            readers.pollFirstEntry().getValue().forEach(Runnable::run);
        }
    }

    // ---- reads

    /** Marks a request as completed, because it would otherwise time out in real time on another thread. */
    private static void stopTimer(ReadIndexClosure request) {
        try {
            Field state = ReadIndexClosure.class.getDeclaredField("state");
            state.setAccessible(true);
            state.setInt(request, 1);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("unsupported JRaft version", e);
        }
    }

    @Override
    public void readIndex(byte[] context, ReadIndexClosure done) {
        stopTimer(done);
        host.after(READ, () -> done.run(new Status(RaftError.ETIMEDOUT, "no response"), -1, context));
        LongConsumer known = index -> {
            Runnable end =
                    () -> done.run(index < 0 ? new Status(RaftError.EPERM, "no leader") : Status.OK(), index, context);
            if (index <= applied) {
                end.run();
            } else {
                readers.computeIfAbsent(index, unused -> new ArrayList<>()).add(end);
            }
        };
        PeerId knownLeader = leader;
        if (role == State.STATE_LEADER) {
            after(host.delay(), () -> confirm(known));
        } else if (knownLeader == null) {
            after(host.delay(), () -> known.accept(-1));
        } else {
            send(knownLeader, other -> other.confirm(index -> other.send(self, unused -> known.accept(index))));
        }
    }

    /** Reports the read index once a majority has confirmed leadership, or -1 if this node is not the leader. */
    private void confirm(LongConsumer known) {
        if (role != State.STATE_LEADER || storage.term(committed) != storage.term) {
            known.accept(-1);
            return;
        }
        long index = committed;
        long term = storage.term;
        Set<PeerId> confirmed = new HashSet<>(Set.of(self));
        forEachPeer(peer -> send(peer, other -> {
            if (other.storage.term == term) {
                other.send(self, back -> {
                    if (confirmed.add(peer) && confirmed.size() == majority()) {
                        known.accept(index);
                    }
                });
            }
        }));
    }

    // ---- the JRaft Node API

    @Override
    public boolean isLeader() {
        return role == State.STATE_LEADER;
    }

    @Override
    public boolean isLeader(boolean blocking) {
        return isLeader();
    }

    @Override
    public @Nullable PeerId getLeaderId() {
        PeerId known = isLeader() ? self : leader;
        return known == null ? null : host.name(known);
    }

    @Override
    public State getNodeState() {
        return role;
    }

    @Override
    public long getLastAppliedLogIndex() {
        return applied;
    }

    @Override
    public Configuration getCurrentConf() {
        return new Configuration(members.stream().map(host::name).toList());
    }

    @Override
    public NodeOptions getOptions() {
        return options;
    }

    /** Snapshots are triggered by the schedule instead. */
    @Override
    public void snapshot(Closure done) {}

    @Override
    public void shutdown() {
        role = State.STATE_SHUTDOWN;
    }

    @Override
    public void join() {
        while (!work.isEmpty()) {
            work.remove().run();
        }
    }
}
