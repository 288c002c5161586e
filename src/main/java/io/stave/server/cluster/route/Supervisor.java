package io.stave.server.cluster.route;

import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.replica.Log;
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
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * Keeps this node's part of the cluster going: starts it again after an error, has it wait while its disk is full, and
 * stops it for good if its data is not what it should be.
 */
public final class Supervisor implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    static final long SHORTEST_PAUSE_MILLIS = 1_000;
    static final long LONGEST_PAUSE_MILLIS = 60_000;

    /** Says why this node was stopped for good. */
    private static final String VERDICT = "stopped";

    private static final String REMEDY = "; it answers no requests any more. Remove it from the cluster, empty its "
            + "directory, and let it join again";

    private final GroupContext context;
    private final Member.Starter starter;
    private final Log log;
    private final Runnable disconnect;
    private final StoreListener stores = new StoreListener() {
        @Override
        public void corrupted(CorruptionException met) {
            context.damaged(String.valueOf(met.getMessage()));
        }
    };

    private volatile Member member;

    /** Why this node was stopped for good; empty if it was not. */
    private volatile String verdict;

    /** Why it takes no part for now; empty if it does. */
    private volatile String trouble = "";

    /** Whether the cluster goes on without this node. */
    private volatile boolean left;

    // For the thread that watches.
    private boolean closed;
    private boolean stopped;
    private long failed;
    private long started;
    private long pause = SHORTEST_PAUSE_MILLIS;

    /**
     * Starts the node's part.
     *
     * @param starter starts its engine, now and after a failure
     * @param log carries out what long values need, through the log
     * @param disconnect ends the connections from other nodes, which have to begin again when this node does
     */
    Supervisor(GroupContext context, Member.Starter starter, Log log, Runnable disconnect) {
        this.context = context;
        this.starter = starter;
        this.log = log;
        this.disconnect = disconnect;
        this.started = nanos();
        this.verdict = read(context.root().resolve(VERDICT));
        this.stopped = !verdict.isEmpty();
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
        if (!verdict.isEmpty()) {
            LOG.log(Level.ERROR, "this node was stopped, for " + verdict + remedy());
        }
    }

    /** What helps after it was stopped for good. The cluster gives a shard another replica by itself. */
    private String remedy() {
        return context.number() != GroupContext.HOME
                ? "; another replica of the shard takes its place"
                : NodeDirectory.hasForgotten(context.root())
                        ? "; it answers no requests any more. Restart it: then it joins the cluster again, and gets all data"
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

    private Member start() {
        return starter.start(context, log, stores, verdict.isEmpty());
    }

    /** This node's part, whatever state it is in. */
    public Member member() {
        return member;
    }

    /**
     * The same for those who rely on its data.
     *
     * @throws ServiceException if that is not to be trusted
     */
    public Member trusted() {
        if (!verdict.isEmpty()) {
            throw new ServiceException(Reason.UNAVAILABLE, "this node was stopped, for " + verdict + remedy());
        }
        return member;
    }

    /** What keeps this node from its work; empty if nothing does. */
    public String problem() {
        return !verdict.isEmpty() ? verdict + remedy() : !trouble.isEmpty() ? trouble : member.problem();
    }

    /** Whether it was stopped for good. */
    public boolean isStopped() {
        return !verdict.isEmpty();
    }

    /** What the disk has returned damaged; empty if nothing. */
    public String damage() {
        String damage = Objects.requireNonNull(context.damage().get());
        return damage.isEmpty() && context.number() == GroupContext.HOME
                ? context.node().log().damage()
                : damage;
    }

    /** What the others are told. Damage too: else two damaged replicas each count on the other one, and both stop. */
    public String complaint() {
        String problem = problem();
        return problem.isEmpty() ? damage() : problem;
    }

    public StoreHealth health() {
        StoreHealth stores = member.health();
        String problem = problem();
        if (problem.isEmpty() && member.leader() == null) {
            problem =
                    "no node leads " + GroupContext.title(context.number()) + ": a majority has to be up and connected";
        }
        if (problem.isEmpty()) {
            return stores;
        }
        List<String> problems = new ArrayList<>(List.of(problem));
        problems.addAll(stores.problems());
        return new StoreHealth(
                stores.live(), stores.recovered(), false, stores.lastForceSucceeded(), stores.disk(), problems);
    }

    /**
     * To be called once a second. After an error the engine takes no part any more until it is started again, from what
     * is on the disk.
     *
     * @param catchingUp whether a member is being given a snapshot
     */
    void watch(boolean catchingUp) {
        context.space().measure();
        if (!verdict.isEmpty() || left) {
            if (!stopped && !closed) {
                stopped = true;
                member.stop();
            }
            return;
        }
        if (trouble.isEmpty() && !member.hasFailed()) {
            member.shortenLog(catchingUp);
            member.standAgain();
            return;
        }
        if (member.isContradicted()) {
            distrust(member.problem());
            return;
        }
        long now = nanos();
        if (trouble.isEmpty()) {
            String problem = member.problem();
            trouble = problem.isEmpty() ? "its engine has stopped" : problem;
            failed = now;
            boolean again = now - started < TimeUnit.MILLISECONDS.toNanos(LONGEST_PAUSE_MILLIS);
            pause = again ? Math.min(2 * pause, LONGEST_PAUSE_MILLIS) : SHORTEST_PAUSE_MILLIS;
            LOG.log(
                    Level.ERROR,
                    "this node takes no part in the cluster for now, and will again by itself when it can; the others "
                            + "go on without it: " + trouble);
        }
        long waited = TimeUnit.NANOSECONDS.toMillis(now - failed);
        if (waited >= (!closed && member.lacksSpace() ? LONGEST_PAUSE_MILLIS : pause)) {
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
            // It is closed nevertheless.
        }
        try {
            member = start();
            closed = false;
            trouble = "";
            started = nanos();
            LOG.log(Level.INFO, "this node takes part in the cluster again");
        } catch (RuntimeException e) {
            failed = nanos();
            pause = Math.min(2 * pause, LONGEST_PAUSE_MILLIS);
            String why = String.valueOf(e.getMessage());
            if (!why.equals(trouble)) {
                trouble = why;
                LOG.log(Level.ERROR, "this node cannot take part in the cluster yet: " + why);
            }
        }
    }

    /** Has this node take no part any more until it is closed, for the cluster goes on without it. */
    void leave() {
        left = true;
    }

    /** Has this node answer nothing from now on, also after the next start: its data would give wrong answers. */
    public void distrust(String why) {
        if (!verdict.isEmpty()) {
            return;
        }
        verdict = why;
        LOG.log(Level.ERROR, "this node stops, for " + why + remedy());
        Path file = context.root().resolve(VERDICT);
        try {
            DurableFiles.write(file, why);
        } catch (IOException e) {
            LOG.log(Level.WARNING, "that could not be written to " + file + ": " + e.getMessage());
        }
    }

    @Override
    public void close() {
        if (!closed) {
            member.close();
        }
    }
}
