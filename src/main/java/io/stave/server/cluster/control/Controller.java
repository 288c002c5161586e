package io.stave.server.cluster.control;

import io.stave.StaveException;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Network;
import io.stave.server.replica.Housekeeping;
import io.stave.server.replica.Replica;
import io.stave.server.service.ServiceException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Looks after the cluster, in one loop. Once a second it has {@link Members} ask all nodes how they are. On the node
 * that leads, it then collects the {@link ClusterState}, asks one {@link Planner} after the other, and takes the first
 * {@link Step} that one of them wants; the next one follows when that is done. What was begun can be seen in the state,
 * so that another node can go on at any time.
 */
public final class Controller implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** For so long a step is waited for before the next one is taken. */
    private static final int STEP_SECONDS = 30;

    /** A node that has heard nothing for so long asks whether it is still a member. */
    private static final long SILENT_MILLIS = 5_000;

    private static final int LOOKS_BETWEEN_CALLS = 10;

    private static final long CLOSING_SECONDS = 10;

    private final Shards shards;
    private final LocalShard home;
    private final Members members;
    private final Membership membership;
    private final Cluster cluster;
    private final Executor workers;

    /** One hears how the others are, which must never wait for a disk; the other one decides. */
    private final ScheduledExecutorService threads =
            Executors.newScheduledThreadPool(2, Network.threads("stave-control"));

    private final Applicants applicants;
    private volatile Regions regions = Regions.NONE;

    /** For the thread that hears. */
    private CompletableFuture<?> deciding = CompletableFuture.completedFuture(null);

    // Guarded by this.
    private CompletableFuture<?> underWay = CompletableFuture.completedFuture(null);
    private int looks;
    private String told = "";
    private final Planners planners = new Planners();

    public Controller(Shards shards, Members members, Membership membership, Control control) {
        this.shards = shards;
        this.home = shards.home();
        this.members = members;
        this.membership = membership;
        this.cluster = new RunningCluster(shards, control);
        this.workers = home.context().node().workers();
        this.applicants = new Applicants(home.client()::isUpToDate, timer(workers), this::goOn);
    }

    private static Applicants.Timer timer(Executor workers) {
        return new Applicants.Timer() {
            @Override
            public long nanos() {
                return System.nanoTime();
            }

            @Override
            public void after(int millis, Runnable task) {
                CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS, workers)
                        .execute(task);
            }
        };
    }

    /** Begins to look after the cluster, once a second. */
    public void start() {
        readForms(home.member().replica()); // before the first request: hashes may be there
        Runnable hear = Housekeeping.job("asking the other nodes", this::hear);
        Runnable decide = Housekeeping.job("changing the cluster", this::look);
        var unused = threads.scheduleWithFixedDelay(
                () -> {
                    hear.run();
                    if (deciding.isDone()) {
                        deciding = CompletableFuture.runAsync(decide, threads);
                    }
                },
                0,
                1,
                TimeUnit.SECONDS);
    }

    private void hear() {
        try {
            members.look();
        } catch (StaveException | ServiceException e) {
            // The stores are being opened again.
        }
    }

    /** Where the nodes are, as it was a second ago. */
    public Regions regions() {
        return regions;
    }

    /** Does what this node has to do for itself, and then for the cluster if it leads that. */
    private void look() {
        try {
            Member here = home.member();
            if (membership.isLeftBehind()) {
                shards.leave();
            } else if (!here.hasFailed()) {
                membership.look(isBehind());
                readRecords(here.replica());
                lookAsLeader();
            }
        } catch (ServiceException e) {
            // The store is being opened again.
        }
    }

    private void readRecords(Replica replica) {
        regions = Regions.read(replica);
        readForms(replica);
    }

    private void readForms(Replica replica) {
        NodeContext node = home.context().node();
        if (!node.forms().has(Forms.LATEST)) {
            node.forms().agreed(FormAgreement.read(replica));
        }
        node.handOffs().known(node.forms().has(Forms.HAND_OFFS));
    }

    /** Whether this node does not hear any more what happens. */
    private boolean isBehind() {
        try {
            return home.freshness().lag() > SILENT_MILLIS;
        } catch (ServiceException e) {
            return false; // It was removed or stopped, and knows that.
        }
    }

    private synchronized void lookAsLeader() {
        if (!home.member().leads()) {
            planners.forget();
            applicants.forget();
        } else if (underWay.isDone()) {
            if (membership.epoch() > 0 && looks++ % LOOKS_BETWEEN_CALLS == 0) {
                membership.callLost();
            }
            planners.look(shards.refresh(), ShardView.of(home.member(), members.replicas()), membership.epochs());
            next(planners::next);
        }
    }

    /** Goes on with what this node sees at once: who is in the group that it leads. The others go by new reports. */
    private synchronized void goOn() {
        if (underWay.isDone() && home.member().leads()) {
            next(planners::nextOfVotes);
        }
    }

    private void next(Planner asked) {
        ClusterState state = state();
        applicants.ask(state.members(), state.voters());
        Step step = asked.next(state);
        if (planners.haveVoters()) {
            applicants.answer(state);
        }
        if (step != null) {
            var unused = take(now -> step).thenRun(this::goOn).exceptionally(failure -> {
                LOG.log(Level.DEBUG, "a step was not taken, and will be tried again: " + step, failure);
                return null;
            });
        }
    }

    /** What is known now. */
    synchronized ClusterState state() {
        Member here = home.member();
        return new ClusterState(
                here.self(),
                home.context().node().region(),
                ShardView.of(here, members.replicas()),
                members.reports(),
                members.silent(),
                applicants.ready(),
                applicants.wishes(),
                Regions.read(here.replica()),
                membership.epochs(),
                FormAgreement.read(here.replica()),
                shards.refresh(),
                planners.lasting());
    }

    /** Who asks to be taken in. */
    Applicants applicants() {
        return applicants;
    }

    /** Takes the step that a wish needs, as soon as the one that is under way is done. */
    synchronized CompletableFuture<?> take(Planner wish) {
        CompletableFuture<Boolean> next = underWay.handle((done, failure) -> true)
                .thenComposeAsync(
                        done -> {
                            Step step = wish.next(state());
                            if (step == null) {
                                return CompletableFuture.completedFuture(false);
                            }
                            tell(step.message());
                            return step.take(cluster).thenApply(taken -> true);
                        },
                        workers)
                .orTimeout(STEP_SECONDS, TimeUnit.SECONDS);
        underWay = next;
        return next;
    }

    /** Says what is done, once though it may be tried again and again. */
    private synchronized void tell(String message) {
        if (!message.isEmpty() && !message.equals(told)) {
            told = message;
            LOG.log(Level.INFO, message);
        }
    }

    /** Begins nothing any more, and waits for what is being decided. */
    @Override
    public void close() {
        var unused = threads.shutdownNow();
        try {
            boolean unusedToo = threads.awaitTermination(CLOSING_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
