package io.stave.server.cluster.control;

import io.stave.StaveException;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.members.LocalMembership;
import io.stave.server.cluster.members.PeerMonitor;
import io.stave.server.cluster.route.LocalShard;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.PeerNetwork;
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
 * The cluster's reconciliation loop. Once per second it has {@link PeerMonitor} poll all peers. On the leader it then
 * builds the {@link ClusterState}, runs the {@link Planner}s in order, and executes the first {@link Step} they return,
 * one step at a time. All progress is visible in the state, so a new leader can continue at any point.
 */
public final class Controller implements AutoCloseable {

    private static final Logger LOG = System.getLogger("io.stave");

    /** After this long, the next step starts even if the current one has not finished. */
    private static final int STEP_TIMEOUT_SECONDS = 30;

    /** A node that lags by more asks whether it is still a member. */
    private static final long MAX_LAG_MILLIS = 5_000;

    private static final int NOTIFY_LOST_INTERVAL_TICKS = 10;

    private static final long CLOSE_TIMEOUT_SECONDS = 10;

    private final Shards shards;
    private final LocalShard home;
    private final PeerMonitor members;
    private final LocalMembership membership;
    private final ClusterOperations cluster;
    private final Executor workers;

    /** One thread polls the peers and must never block on disk I/O; the other plans. */
    private final ScheduledExecutorService threads =
            Executors.newScheduledThreadPool(2, PeerNetwork.threads("stave-control"));

    private final JoinRequests joinRequests;
    private volatile Regions regions = Regions.NONE;

    /** Confined to the polling task. */
    private CompletableFuture<?> deciding = CompletableFuture.completedFuture(null);

    // Guarded by this.
    private CompletableFuture<?> currentStep = CompletableFuture.completedFuture(null);
    private int ticks;
    private String lastLogged = "";
    private final Planners planners = new Planners();

    public Controller(Shards shards, PeerMonitor members, LocalMembership membership, ControlPlane control) {
        this.shards = shards;
        this.home = shards.home();
        this.members = members;
        this.membership = membership;
        this.cluster = new LiveClusterOperations(shards, control);
        this.workers = home.context().node().workers();
        this.joinRequests =
                new JoinRequests(home.client()::isUpToDate, timer(workers), this::continueMembershipChanges);
    }

    private static JoinRequests.Timer timer(Executor workers) {
        return new JoinRequests.Timer() {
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

    /** Starts the loop. */
    public void start() {
        readFeatureVersion(home.member().replica()); // before the first request, since the data may contain hashes
        Runnable hear = Housekeeping.job("polling the peers", this::pollPeers);
        Runnable decide = Housekeeping.job("reconciling the cluster", this::tick);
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

    private void pollPeers() {
        try {
            members.tick();
        } catch (StaveException | ServiceException e) {
            // The stores are being reopened.
        }
    }

    /** The regions record as of the last tick. */
    public Regions regions() {
        return regions;
    }

    /** Updates this node's own state and then, on the leader, plans for the cluster. */
    private void tick() {
        try {
            RaftMember here = home.member();
            if (membership.isLeftBehind()) {
                shards.leave();
            } else if (!here.hasFailed()) {
                membership.tick(isBehind());
                readRecords(here.replica());
                leaderTick();
            }
        } catch (ServiceException e) {
            // The store is being reopened.
        }
    }

    private void readRecords(Replica replica) {
        regions = Regions.read(replica);
        readFeatureVersion(replica);
    }

    private void readFeatureVersion(Replica replica) {
        NodeContext node = home.context().node();
        if (!node.featureVersions().has(FeatureVersions.LATEST)) {
            node.featureVersions().agreed(FeatureVersionPlanner.read(replica));
        }
        node.handOffs().setSupported(node.featureVersions().has(FeatureVersions.HAND_OFFS));
    }

    /** Whether this node has stopped receiving updates. */
    private boolean isBehind() {
        try {
            return home.freshness().lag() > MAX_LAG_MILLIS;
        } catch (ServiceException e) {
            return false; // It already knows that it was removed or stopped.
        }
    }

    private synchronized void leaderTick() {
        if (!home.member().isLeader()) {
            planners.reset();
            joinRequests.reset();
        } else if (currentStep.isDone()) {
            if (membership.epoch() > 0 && ticks++ % NOTIFY_LOST_INTERVAL_TICKS == 0) {
                membership.notifyLostNodes();
            }
            planners.tick(shards.refresh(), ShardView.of(home.member(), members.replicas()), membership.epochs());
            next(planners::next);
        }
    }

    /**
     * Continues with home group membership changes, whose effect the leader sees at once. Other planners need fresh
     * reports.
     */
    private synchronized void continueMembershipChanges() {
        if (currentStep.isDone() && home.member().isLeader()) {
            next(planners::nextMembershipStep);
        }
    }

    private void next(Planner asked) {
        ClusterState state = state();
        joinRequests.probe(state.members(), state.voters());
        Step step = asked.next(state);
        if (planners.votersSettled()) {
            joinRequests.completeJoined(state);
        }
        if (step != null) {
            var unused = submit(now -> step)
                    .thenRun(this::continueMembershipChanges)
                    .exceptionally(failure -> {
                        LOG.log(Level.DEBUG, "a change to the cluster failed and will be retried: " + step, failure);
                        return null;
                    });
        }
    }

    synchronized ClusterState state() {
        RaftMember here = home.member();
        return new ClusterState(
                here.self(),
                home.context().node().region(),
                ShardView.of(here, members.replicas()),
                members.reports(),
                members.unresponsive(),
                joinRequests.ready(),
                joinRequests.pending(),
                Regions.read(here.replica()),
                membership.epochs(),
                FeatureVersionPlanner.read(here.replica()),
                shards.refresh(),
                planners.conditionTicks());
    }

    JoinRequests joinRequests() {
        return joinRequests;
    }

    /** Plans and executes a step as soon as the current one has finished. */
    synchronized CompletableFuture<?> submit(Planner planner) {
        CompletableFuture<Boolean> next = currentStep
                .handle((done, failure) -> true)
                .thenComposeAsync(
                        done -> {
                            Step step = planner.next(state());
                            if (step == null) {
                                return CompletableFuture.completedFuture(false);
                            }
                            logOnce(step.message());
                            return step.execute(cluster).thenApply(taken -> true);
                        },
                        workers)
                .orTimeout(STEP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        currentStep = next;
        return next;
    }

    /** Logs a step once, although it may be retried many times. */
    private synchronized void logOnce(String message) {
        if (!message.isEmpty() && !message.equals(lastLogged)) {
            lastLogged = message;
            LOG.log(Level.INFO, message);
        }
    }

    /** Stops the loop and waits for the running tick. */
    @Override
    public void close() {
        var unused = threads.shutdownNow();
        try {
            boolean unusedToo = threads.awaitTermination(CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
