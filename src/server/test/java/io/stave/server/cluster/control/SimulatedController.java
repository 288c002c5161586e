package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.control.RecoveryProtocol.LeadAlone;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.ReplicaProtocol.ReplicaChange;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.ShardView;
import io.stave.server.cluster.wire.ControlMessage.Done;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The simulated counterpart of {@link Controller} and {@link MembershipService}. It uses the real planners, steps, join
 * requests and request validation.
 */
final class SimulatedController implements ClusterOperations {

    private static final int STEP_MILLIS = 30_000;
    private static final int TICKS_BETWEEN_NOTIFICATIONS = 10;
    private static final int WRITE_MILLIS = 10_000;
    private static final int RESPONSE_TIMEOUT_MILLIS = 3_000;

    private final SimulatedNode node;
    private final Simulation simulation;
    private final Planners planners = new Planners();
    private final JoinRequests joinRequests;
    private CompletableFuture<?> inFlight = CompletableFuture.completedFuture(null);
    private int ticks;

    SimulatedController(SimulatedNode node) {
        this.node = node;
        this.simulation = node.simulation;
        JoinRequests.Timer timer = new JoinRequests.Timer() {
            @Override
            public long nanos() {
                return TimeUnit.MILLISECONDS.toNanos(simulation.now());
            }

            @Override
            public void after(int millis, Runnable task) {
                node.after(millis, task);
            }
        };
        this.joinRequests = new JoinRequests(
                member -> node.call(member.getEndpoint(), () -> isUpToDate(member))
                        .handle((yes, failure) -> yes != null && yes),
                timer,
                this::proceed);
    }

    private SimulatedReplica home() {
        return node.home;
    }

    private ShardMap map() {
        return home().applied.records.map();
    }

    void poll() {
        if (!home().leads) {
            planners.reset();
            joinRequests.reset();
        } else if (inFlight.isDone()) {
            if (node.epochs.number() > 0 && ticks++ % TICKS_BETWEEN_NOTIFICATIONS == 0) {
                node.notifyLostNodes();
            }
            planners.tick(map(), view(), node.epochs);
            next(planners::next);
        }
    }

    private void proceed() {
        if (inFlight.isDone() && home().leads) {
            next(planners::nextMembershipStep);
        }
    }

    private void next(Planner planner) {
        ClusterState state = state();
        joinRequests.probe(state.members(), state.voters());
        Step step = planner.next(state);
        if (!planners.errors().isEmpty()) {
            throw new Simulation.Violation("a planner failed: " + planners.errors());
        }
        if (planners.votersSettled()) {
            joinRequests.completeJoined(state);
        }
        if (step != null) {
            var unused = submit(now -> step).thenRun(this::proceed).exceptionally(failure -> {
                simulation.log(node, "failed: " + failure.getMessage());
                return null;
            });
        }
    }

    ShardView view() {
        return new ShardView(home().members().voters(), home().members().learners(), node.peers.replicas());
    }

    private ClusterState state() {
        return new ClusterState(
                node.name,
                node.region,
                view(),
                node.peers.reports(),
                node.peers.silent(),
                joinRequests.ready(),
                joinRequests.pending(),
                regions(),
                node.epochs,
                home().applied.records.featureVersion(),
                map(),
                planners.conditionTicks());
    }

    /** Completes with true once a member has all writes acknowledged so far, or with false on timeout. */
    private CompletableFuture<Boolean> isUpToDate(PeerId member) {
        SimulatedReplica replica = simulation.nodes.get(member.getEndpoint()).home;
        SimulatedReplica leader = replica.leader == null ? null : replica.node.reach(replica.leader, GroupContext.HOME);
        CompletableFuture<Boolean> response = new CompletableFuture<>();
        if (replica.name.equals(member) && leader != null && leader.leads && leader.applied != null) {
            wait(replica, leader.applied, simulation.now() + 2_000, response);
        } else {
            response.complete(false);
        }
        return response;
    }

    private static void wait(
            SimulatedReplica replica, SimulatedEntry wanted, long until, CompletableFuture<Boolean> response) {
        boolean has = replica.applied != null && replica.applied.has(wanted);
        if (has || replica.node.simulation.now() > until) {
            response.complete(has);
        } else {
            replica.node.after(100, () -> wait(replica, wanted, until, response));
        }
    }

    private CompletableFuture<Boolean> submit(Planner operation) {
        CompletableFuture<Boolean> next = new CompletableFuture<>();
        var unused = inFlight.whenComplete((done, failure) -> node.after(1, () -> begin(operation, next)));
        node.after(STEP_MILLIS, () -> node.fail(next, "the step timed out"));
        inFlight = next;
        return next;
    }

    private void begin(Planner operation, CompletableFuture<Boolean> next) {
        try {
            Step step = operation.next(state());
            if (step == null) {
                boolean isFirst = next.complete(false);
                return;
            }
            simulation.begun(node, step);
            var unused = step.execute(new WatchedCluster(node, step)).whenComplete((done, failure) -> {
                if (failure == null) {
                    simulation.done(step);
                    next.complete(true);
                } else {
                    next.completeExceptionally(failure);
                }
            });
        } catch (ServiceException e) {
            next.completeExceptionally(e);
        }
    }

    // Operations used by steps.

    @Override
    public CompletableFuture<Outcome> execute(int group, ServiceTransaction transaction) {
        CompletableFuture<Outcome> done = new CompletableFuture<>();
        tryToExecute(group, transaction, simulation.now() + WRITE_MILLIS, done);
        return done;
    }

    private void tryToExecute(int group, ServiceTransaction transaction, long until, CompletableFuture<Outcome> done) {
        SimulatedReplica leader = simulation.replicas(group).stream()
                .filter(replica -> replica.leads && node.reach(replica.name, group) != null)
                .max((one, other) -> Long.compare(one.term, other.term))
                .orElse(null);
        if (simulation.now() > until) {
            node.fail(done, "no leader for group " + group);
        } else if (leader == null) {
            node.after(300, () -> tryToExecute(group, transaction, until, done));
        } else {
            var unused = node.call(leader.node.endpoint, () -> leader.append(transaction))
                    .whenComplete((outcome, failure) -> {
                        if (failure != null) {
                            done.completeExceptionally(failure);
                        } else if (outcome == null) {
                            node.after(300, () -> tryToExecute(group, transaction, until, done));
                        } else {
                            done.complete(outcome);
                        }
                    });
        }
    }

    @Override
    public CompletableFuture<Struct> ask(Endpoint to, String what, Struct request) {
        SimulatedNode other = simulation.nodes.get(to);
        ReplicaChange change = ReplicaChange.decode(request);
        int shard = change.shard();
        PeerId name = change.replica();
        return node.call(to, () -> switch (what) {
            case "host" -> done(() -> other.host(shard, name));
            case "drop" -> done(() -> other.drop(shard, name));
            case "add-replica" ->
                change.learner()
                        ? atLeader(other, shard, leader -> leader.addLearner(name))
                        : atLeader(other, shard, leader -> leader.add(name));
            case "remove-replica" -> atLeader(other, shard, leader -> leader.remove(name));
            case "lead" ->
                done(() -> {
                    SimulatedReplica leader = other.shards.get(shard);
                    boolean isTried = leader != null && leader.handOver(name);
                });
            case "lead-alone" ->
                done(() -> {
                    LeadAlone alone = LeadAlone.decode(request);
                    SimulatedReplica left = other.replica(alone.group());
                    simulation.checks.recoveredAlone(left);
                    left.leadAlone(NodeFile.peers(alone.learners()));
                });
            default -> throw new Simulation.Violation("the simulation does not implement the request '" + what + "'");
        });
    }

    private static CompletableFuture<Struct> done(Runnable change) {
        change.run();
        return CompletableFuture.completedFuture(Fields.of());
    }

    private CompletableFuture<Struct> atLeader(
            SimulatedNode at, int shard, Function<SimulatedReplica, CompletableFuture<Void>> change) {
        SimulatedReplica leader = at.shards.get(shard);
        if (leader == null || !leader.leads) {
            return CompletableFuture.completedFuture(new Done(false).encode());
        }
        CompletableFuture<Struct> response = change.apply(leader).thenApply(done -> new Done(true).encode());
        at.after(1_000, () -> response.complete(new Done(false).encode()));
        return response;
    }

    @Override
    public CompletableFuture<?> prepareSplit(int shard, List<PeerId> replicas) {
        return CompletableFuture.completedFuture(null);
    }

    @Override
    public PeerId newPeerId(Endpoint at) {
        return simulation.newName(at);
    }

    @Override
    public List<PeerId> members() {
        return home().members().all();
    }

    @Override
    public Regions regions() {
        return home().applied.records.regions();
    }

    @Override
    public CompletableFuture<@Nullable Void> add(PeerId peer) {
        return home().add(peer);
    }

    @Override
    public CompletableFuture<@Nullable Void> addLearner(PeerId peer) {
        return home().addLearner(peer);
    }

    @Override
    public CompletableFuture<@Nullable Void> remove(PeerId peer) {
        return home().remove(peer);
    }

    @Override
    public void transferLeadership(PeerId next) {
        boolean isTried = home().handOver(next);
    }

    // Requests from nodes and operators.

    private <T> CompletableFuture<T> atLeader(
            boolean isForwarded, Function<SimulatedController, CompletableFuture<T>> response) {
        PeerId leader = home().leader;
        if (home().leads) {
            try {
                return response.apply(this);
            } catch (ServiceException e) {
                return CompletableFuture.failedFuture(e);
            }
        }
        return leader == null || isForwarded
                ? node.failed("the cluster has no leader")
                : node.call(
                        leader.getEndpoint(),
                        () -> simulation
                                .nodes
                                .get(leader.getEndpoint())
                                .controller
                                .atLeader(true, response));
    }

    /** Includes a node that is temporarily out of the group for a role change. */
    List<PeerId> all() {
        List<PeerId> all = new ArrayList<>(members());
        PeerId changing = PeerId.parsePeer(regions().changing());
        if (changing != null && !all.contains(changing)) {
            all.add(changing);
        }
        return all;
    }

    /** Adds a node and completes with whether that succeeded. */
    CompletableFuture<Boolean> join(SimulatedNode joining) {
        PeerId name = joining.name;
        return atLeader(false, leader -> leader.add(joining, name));
    }

    private CompletableFuture<Boolean> add(SimulatedNode joining, PeerId name) {
        if (home().applied.records.featureVersion() > joining.featureVersion) {
            joining.featureVersion = FeatureVersions.LATEST; // The operator upgrades the node, as advised.
            return node.failed("an older release cannot join");
        }
        PeerId before = all().stream()
                .filter(other -> other.getEndpoint().equals(name.getEndpoint()) && !other.equals(name))
                .findFirst()
                .orElse(null);
        CompletableFuture<Boolean> in = all().contains(name)
                ? before == null ? admit(joining, name) : removePredecessor(before)
                : node.call(name.getEndpoint(), () -> CompletableFuture.completedFuture(joining.name.equals(name)))
                        .thenCompose(isThere -> !isThere
                                ? node.failed("another node uses this address")
                                : before == null ? admit(joining, name) : removePredecessor(before));
        CompletableFuture<Boolean> response = in.thenApply(done -> done);
        node.after(RESPONSE_TIMEOUT_MILLIS, () -> response.complete(false));
        return response;
    }

    private CompletableFuture<Boolean> removePredecessor(PeerId before) {
        OperatorRequests.requireRemovable(state(), before);
        return remove(before, " returned without its data").thenApply(removed -> false);
    }

    private CompletableFuture<Boolean> admit(SimulatedNode joining, PeerId name) {
        PeerId replaced = joining.replaced;
        return replaced != null && all().contains(replaced) && map().isSharded()
                ? joinRequests
                        .admit(name, new Joining(joining.region, null, joining.featureVersion))
                        .thenCompose(in -> in
                                ? leave(replaced).thenApply(begun -> true)
                                : CompletableFuture.completedFuture(false))
                : joinRequests.admit(name, new Joining(joining.region, replaced, joining.featureVersion));
    }

    /** Whether a node is a member, according to a leader that has applied all committed entries. */
    CompletableFuture<Boolean> isMember(PeerId name) {
        return atLeader(
                false,
                leader -> leader.home()
                        .append(new ServiceTransaction(List.of(), List.of(), false, null))
                        .thenApply(done -> {
                            if (done == null) {
                                throw new ServiceException(ServiceException.Reason.UNAVAILABLE, "not the leader");
                            }
                            return leader.all().contains(name);
                        }));
    }

    /** Removes a node, draining it first if it may host shard replicas. */
    CompletableFuture<Boolean> remove(Endpoint removed) {
        return atLeader(false, leader -> {
            PeerId name = leader.all().stream()
                    .filter(one -> one.getEndpoint().equals(removed))
                    .findFirst()
                    .orElse(null);
            if (name == null) {
                return node.failed("no such node");
            }
            OperatorRequests.requireRemovable(leader.state(), name);
            return leader.map().isSharded()
                    ? leader.leave(name).thenApply(noted -> true)
                    : leader.remove(name, " is removed from the cluster").thenCompose(done -> leader.askNext(removed));
        });
    }

    /** Asks the next leader to remove this node, which has stepped down for that purpose. */
    private CompletableFuture<Boolean> askNext(Endpoint removed) {
        CompletableFuture<Boolean> done = new CompletableFuture<>();
        if (!removed.equals(node.endpoint)) {
            return CompletableFuture.completedFuture(true);
        }
        node.after(1_500, () -> {
            PeerId next = home().leader;
            if (home().leads || next == null) {
                node.fail(done, "no other node has become leader yet");
            } else {
                var unused = node.call(
                                next.getEndpoint(),
                                () -> simulation
                                        .nodes
                                        .get(next.getEndpoint())
                                        .controller
                                        .remove(removed))
                        .whenComplete((response, failure) -> {
                            if (failure == null) {
                                done.complete(response);
                            } else {
                                done.completeExceptionally(failure);
                            }
                        });
            }
        });
        return done;
    }

    private CompletableFuture<Boolean> remove(PeerId member, String why) {
        joinRequests.cancel(member);
        return submit(state -> OperatorRequests.remove(state, member, why));
    }

    private CompletableFuture<?> leave(PeerId leaving) {
        return updateMap(map -> map.leaving(OperatorRequests.addDraining(
                map.leaving(), leaving, home().members().voters())));
    }

    /** Sets the minimum number of shards. */
    CompletableFuture<?> split(int count) {
        return atLeader(false, leader -> leader.updateMap(map -> map.withMinShards(count)));
    }

    private CompletableFuture<?> updateMap(UnaryOperator<ShardMap> operation) {
        ShardMap wanted = operation.apply(map());
        ShardStep.SaveMap save = new ShardStep.SaveMap(wanted, "");
        return wanted.equals(map())
                ? CompletableFuture.completedFuture(null)
                : save.execute(new WatchedCluster(node, save))
                        .thenCompose(outcome -> outcome.result().done()
                                ? CompletableFuture.completedFuture(null)
                                : updateMap(operation));
    }

    CompletableFuture<Boolean> makePrimary(String region) {
        return atLeader(
                false,
                leader -> OperatorRequests.makePrimary(leader.state(), region) == null
                        ? CompletableFuture.completedFuture(true)
                        : leader.submit(state -> OperatorRequests.makePrimary(state, region)));
    }
}
