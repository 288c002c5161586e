package io.stave.server.cluster.route;

import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.replica.TransactionLog;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Keeps a local Raft member running. It restarts the member after an error, waits while the disk is full, and stops it
 * permanently if its data is found to be wrong and cannot be rebuilt.
 */
public final class MemberSupervisor implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    static final long MIN_BACKOFF_MILLIS = 1_000;
    static final long MAX_BACKOFF_MILLIS = 60_000;

    /** The file that records why the member was stopped permanently. */
    private static final String STOP_FILE = "stopped";

    private static final String REMEDY = "; it no longer serves requests. Remove it from the cluster, empty its "
            + "directory, and let it join again";

    private static final String KEEPS_RUNNING = "; it keeps running until it can be rebuilt";
    private static final String REBUILDING = "; it is being rebuilt from the leader, and its peers serve its requests";

    private static final String BLOCKED =
            ", which needs a healthy leader, and a majority that runs without it. Start the"
                    + " nodes that are down. With only two voters, replace this node. If every replica is damaged, put the"
                    + " damaged keys again, wait a minute, and restart one node";

    private final GroupContext context;
    private final RaftMember.Starter starter;
    private final TransactionLog log;
    private final Runnable disconnect;
    private final StoreListener stores = new StoreListener() {
        @Override
        public void corrupted(CorruptionException met) {
            context.damage().foundInData(String.valueOf(met.getMessage()));
        }
    };

    private volatile RaftMember member;

    /** Why the member was stopped permanently; empty if it was not. */
    private volatile String stopReason;

    /** Why the member is temporarily down; empty if it is running. */
    private volatile String failure = "";

    private volatile boolean isBlocked;

    /** Whether this node has been removed from the cluster. */
    private volatile boolean left;

    // Confined to the housekeeping thread.
    private boolean closed;
    private boolean stopped;
    private long failed;
    private long started;
    private long backoff = MIN_BACKOFF_MILLIS;

    /**
     * Starts the member.
     *
     * @param starter starts it, now and after each failure
     * @param log commits the writes that chunked values need
     * @param disconnect closes the inbound peer connections, whose state must be reset on a restart
     */
    MemberSupervisor(GroupContext context, RaftMember.Starter starter, TransactionLog log, Runnable disconnect) {
        this.context = context;
        this.starter = starter;
        this.log = log;
        this.disconnect = disconnect;
        this.started = nanos();
        this.stopReason = read(context.root().resolve(STOP_FILE));
        this.stopped = !stopReason.isEmpty();
        try {
            this.member = start();
        } catch (CorruptionException e) {
            throw new ServiceException(
                    Reason.DAMAGED,
                    context.number() == GroupContext.HOME
                            ? "the data of this node is damaged: " + e.getMessage()
                                    + " If the cluster has other nodes, remove this one, empty its directory, and let"
                                    + " it join again"
                            : "its data is damaged, and another replica takes its place if there are others: "
                                    + e.getMessage(),
                    e);
        }
        if (!stopReason.isEmpty()) {
            LOG.log(Level.ERROR, "this node was stopped because " + stopReason + remedy());
        }
    }

    /** The advice after a permanent stop. A shard replica is replaced automatically. */
    private String remedy() {
        return context.number() != GroupContext.HOME
                ? "; another replica of the shard takes its place"
                : NodeDirectory.hasLostState(context.root())
                        ? "; it no longer serves requests. Restart it, and it will rejoin the cluster and receive all data"
                        : REMEDY;
    }

    private static String read(Path file) {
        try {
            return Files.exists(file) ? Files.readString(file) : "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private long nanos() {
        return context.node().machine().nanos();
    }

    private RaftMember start() {
        return starter.start(context, log, stores, stopReason.isEmpty());
    }

    /** The member, in whatever state. */
    public RaftMember member() {
        return member;
    }

    /**
     * The member, for callers that rely on its data.
     *
     * @throws ServiceException if the data cannot be trusted
     */
    public RaftMember trusted() {
        if (!stopReason.isEmpty()) {
            throw new ServiceException(Reason.UNAVAILABLE, "this node was stopped because " + stopReason + remedy());
        }
        return member;
    }

    /** Why the member is not working; empty if it is. */
    public String problem() {
        if (!stopReason.isEmpty()) {
            return stopReason + remedy();
        }
        String problem = memberProblem();
        return problem.isEmpty() && context.damage().isRebuilding() ? damage() + REBUILDING : problem;
    }

    private String memberProblem() {
        return failure.isEmpty() ? member.problem() : failure;
    }

    /** The state of this replica's rebuild, for its peers. */
    public Rebuild rebuild() {
        if (isStopped() || !memberProblem().isEmpty()) {
            return Rebuild.NONE;
        } else if (context.damage().isRebuilding()) {
            return Rebuild.RUNNING;
        }
        return logDamage().isEmpty() && !damage().isEmpty() ? Rebuild.WAITING : Rebuild.NONE;
    }

    /** Whether the member was stopped permanently. */
    public boolean isStopped() {
        return !stopReason.isEmpty();
    }

    /** Describes the corruption found on disk; empty if none. */
    public String damage() {
        String inLog = logDamage();
        return inLog.isEmpty() ? context.damage().inData() : inLog;
    }

    /** Describes the corruption found in the Raft log, which no snapshot mends; empty if none. */
    public String logDamage() {
        String damage = context.damage().inLog();
        return damage.isEmpty() && context.number() == GroupContext.HOME
                ? context.node().log().damage()
                : damage;
    }

    /**
     * The problem reported to peers. It includes corruption, or two corrupt replicas could each rely on the other and
     * both stop.
     */
    public String reportedProblem() {
        String problem = problem();
        String damage = damage();
        if (!problem.isEmpty() || damage.isEmpty()) {
            return problem;
        }
        return !logDamage().isEmpty() ? damage : damage + KEEPS_RUNNING + (isBlocked ? BLOCKED : "");
    }

    /** Records whether this replica has waited in vain for the conditions of a rebuild. */
    public void rebuildIsBlocked(boolean blocked) {
        if (blocked && !isBlocked) {
            LOG.log(
                    Level.ERROR,
                    "this node's replica of " + GroupContext.displayName(context.number()) + " has a problem: "
                            + damage() + KEEPS_RUNNING + BLOCKED);
        }
        isBlocked = blocked;
    }

    public StoreHealth health() {
        StoreHealth stores = member.health();
        String problem = problem();
        if (problem.isEmpty() && member.leader() == null) {
            problem = "no node leads " + GroupContext.displayName(context.number())
                    + ": a majority has to be up and connected";
        }
        if (problem.isEmpty()) {
            return stores;
        }
        List<String> problems = new ArrayList<>(List.of(problem));
        if (rebuild() != Rebuild.RUNNING) { // The store's advice would be to repair or reopen it.
            problems.addAll(stores.problems());
        }
        return new StoreHealth(
                stores.live(),
                stores.recovered(),
                false,
                stores.lastForceSucceeded(),
                stores.disk(),
                problems,
                stores.scrubAge());
    }

    /**
     * Called once per second. After an error, JRaft stays stopped until it is restarted from disk.
     *
     * @param catchingUp whether a member is receiving a snapshot
     */
    void tick(boolean catchingUp) {
        context.space().measure();
        if (!stopReason.isEmpty() || left) {
            if (!stopped && !closed) {
                stopped = true;
                member.stop();
            }
            return;
        }
        if (failure.isEmpty() && !member.hasFailed()) {
            member.compactLog(catchingUp);
            member.restartStuckElection();
            return;
        }
        if (member.hasDiverged()) {
            quarantine(member.problem());
            return;
        }
        long now = nanos();
        if (failure.isEmpty()) {
            String problem = member.problem();
            failure = problem.isEmpty() ? "JRaft has stopped" : problem;
            failed = now;
            boolean again = now - started < TimeUnit.MILLISECONDS.toNanos(MAX_BACKOFF_MILLIS);
            backoff = again ? Math.min(2 * backoff, MAX_BACKOFF_MILLIS) : MIN_BACKOFF_MILLIS;
            LOG.log(
                    Level.ERROR,
                    "this node has temporarily stopped participating in the cluster and will resume automatically; its peers "
                            + "continue without it: " + failure);
        }
        long waited = TimeUnit.NANOSECONDS.toMillis(now - failed);
        if (waited >= (!closed && member.lacksSpace() ? MAX_BACKOFF_MILLIS : backoff)) {
            restart();
        }
    }

    private void restart() {
        try {
            if (!closed) {
                closed = true;
                disconnect.run();
                member.close();
            }
        } catch (StaveException e) {
            // It is closed regardless.
        }
        try {
            member = start();
            closed = false;
            failure = "";
            started = nanos();
            LOG.log(Level.INFO, "this node is participating in the cluster again");
        } catch (RuntimeException e) {
            failed = nanos();
            backoff = Math.min(2 * backoff, MAX_BACKOFF_MILLIS);
            String why = String.valueOf(e.getMessage());
            if (!why.equals(failure)) {
                failure = why;
                LOG.log(Level.ERROR, "this node cannot participate in the cluster yet: " + why);
            }
        }
    }

    /** Stops the member until it is closed, because this node is no longer in the cluster. */
    void leave() {
        left = true;
    }

    /** Permanently stops serving this replica, even across restarts, because its data would give wrong results. */
    public void quarantine(String why) {
        if (!stopReason.isEmpty()) {
            return;
        }
        stopReason = why;
        LOG.log(Level.ERROR, "this node is stopping because " + why + remedy());
        Path file = context.root().resolve(STOP_FILE);
        try {
            DurableFiles.write(file, why);
        } catch (IOException e) {
            LOG.log(Level.WARNING, "cannot record that the replica was stopped, in " + file + ": " + e.getMessage());
        }
    }

    @Override
    public void close() {
        if (!closed) {
            member.close();
        }
    }
}
