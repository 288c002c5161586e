package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.LocalMembership;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.MembershipProtocol.Candidate;
import io.stave.server.cluster.members.MembershipProtocol.Forwardable;
import io.stave.server.cluster.members.MembershipProtocol.JoinRequest;
import io.stave.server.cluster.members.MembershipProtocol.JoinResponse;
import io.stave.server.cluster.members.MembershipProtocol.MemberStatus;
import io.stave.server.cluster.members.MembershipProtocol.NodeName;
import io.stave.server.cluster.members.MembershipProtocol.Removal;
import io.stave.server.cluster.members.MembershipProtocol.ShardList;
import io.stave.server.cluster.members.MembershipProtocol.SplitResponse;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.members.StateProtocol.StateResponse;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.RemoteShard;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.service.Command.Put;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * Serves requests from joining nodes and operators to change the cluster: membership, primary region and shard count.
 * Changes run on the leader, to which other nodes forward them.
 */
public final class MembershipService {

    /** A joining node gets a response within this time and asks again, since it must first receive all data. */
    private static final int ADD_RESPONSE_SECONDS = 3;

    /** How {@link #MAY_LEAVE} begins in every release, so that it is recognized in an older peer's error too. */
    private static final String MAY_LEAVE_PREFIX = ". If the node is still joining, it may leave";

    private static final String MAY_LEAVE = MAY_LEAVE_PREFIX + " anyway; check with 'stave cluster status'";

    private final CertificateAuthority authority;
    private final ControlPlane control;
    private final Supplier<RaftMember> member;
    private final LocalMembership membership;
    private final Controller controller;
    private final Shards shards;
    private final FeatureVersions featureVersions;

    public MembershipService(
            CertificateAuthority authority,
            ControlPlane control,
            Supplier<RaftMember> member,
            LocalMembership membership,
            Controller controller,
            Shards shards) {
        this.authority = authority;
        this.control = control;
        this.member = member;
        this.membership = membership;
        this.controller = controller;
        this.shards = shards;
        this.featureVersions = shards.home().context().node().featureVersions();
    }

    /** Registers the handlers of {@link MembershipProtocol}. */
    public void serve() {
        control.serve(MembershipProtocol.JOIN, this::join);
        serveAtLeader(MembershipProtocol.ADD, this::add);
        serveAtLeader(MembershipProtocol.REMOVE, (node, original) -> remove(node.name(), original));
        serveAtLeader(MembershipProtocol.FIND, (node, original) -> find(node.name()));
        serveAtLeader(MembershipProtocol.IS_MEMBER, (node, original) -> isMember(node.name()));
        serveAtLeader(MembershipProtocol.PRIMARY, (request, original) -> makePrimary(request.region()));
        serveAtLeader(MembershipProtocol.SPLIT, (request, original) -> requestSplit(request.count()));
        control.serve(
                MembershipProtocol.SHARDS, request -> CompletableFuture.completedFuture(new ShardList(shards.list())));
    }

    private <Q extends ControlMessage, R extends ControlMessage> void serveAtLeader(
            ControlRpc<Q, R> rpc, BiFunction<Q, Forwardable, CompletableFuture<R>> handler) {
        control.serve(
                rpc.name(),
                fields -> atLeader(
                        new Forwardable(fields),
                        original -> handler.apply(rpc.request().apply(fields), original)));
    }

    /** Hands the cluster's key to a caller that presents a valid invitation. */
    private CompletableFuture<JoinResponse> join(JoinRequest request) {
        String replaced;
        try {
            replaced = Invitation.check(Base64.getDecoder().decode(request.secret()), authority, Instant.now());
        } catch (IllegalArgumentException e) {
            return refused(String.valueOf(e.getMessage()));
        }
        FeatureVersionPlanner.check(featureVersions, request.featureVersion());
        return CompletableFuture.completedFuture(new JoinResponse(
                Base64.getEncoder().encodeToString(authority.encodedCertificate()),
                Base64.getEncoder().encodeToString(authority.encodedKey()),
                NodeFile.names(membership.known()),
                replaced,
                membership.epochs().info()));
    }

    private static <T> CompletableFuture<T> refused(String message) {
        return CompletableFuture.failedFuture(new ServiceException(Reason.UNAVAILABLE, message));
    }

    /** Runs the handler if this node is the leader, and forwards the request otherwise. */
    private <R extends ControlMessage> CompletableFuture<Struct> atLeader(
            Forwardable request, Function<Forwardable, CompletableFuture<R>> handler) {
        RaftMember here = member.get();
        PeerId leader = here.leader();
        if (here.self().equals(leader)) {
            return handler.apply(request).thenApply(ControlMessage::encode);
        }
        if (leader == null || leader.isEmpty() || request.wasForwarded()) {
            return refused(
                    "the cluster has no leader, so nothing was done: a majority of the voters must be up and connected");
        }
        return request.forward(control, leader.getEndpoint()).exceptionallyCompose(failure -> {
            ServiceException refusal = RemoteShard.toServiceException(failure);
            return refusal.getCause() == null // the leader responded
                    ? CompletableFuture.failedFuture(refusal)
                    : refused(leader.getEndpoint()
                            + ", the last known leader, does not respond; try again in a few seconds");
        });
    }

    /**
     * Adds a node and reports whether it is a member yet. A member that had its address, or that it replaces, is
     * removed.
     */
    private CompletableFuture<MemberStatus> add(Candidate request, Forwardable original) {
        PeerId peer = PeerId.parsePeer(request.name());
        if (peer == null) {
            return refused("the request names no node to add");
        }
        FeatureVersionPlanner.check(featureVersions, request.featureVersion());
        List<PeerId> members = members();
        if (member.get().replica().get(removalKey(peer)) != null) {
            return members.contains(peer)
                    ? beginRemoval(peer, request.name(), original)
                            .thenApply(begun -> new MemberStatus(false, false)) // The first try may have failed.
                    : CompletableFuture.completedFuture(new MemberStatus(false, true));
        }
        Optional<PeerId> before = members.stream()
                .filter(other -> other.getEndpoint().equals(peer.getEndpoint()) && !other.equals(peer))
                .findFirst();
        CompletableFuture<Boolean> in = members.contains(peer)
                ? before.map(this::removePredecessor).orElseGet(() -> admit(peer, request))
                : verifyAddress(peer)
                        .thenCompose(
                                reached -> before.map(this::removePredecessor).orElseGet(() -> admit(peer, request)));
        return in.completeOnTimeout(false, ADD_RESPONSE_SECONDS, TimeUnit.SECONDS)
                .thenApply(done -> new MemberStatus(done, false));
    }

    /** Checks that the new node is the one at its address, which also opens the connection for replication. */
    private CompletableFuture<StateResponse> verifyAddress(PeerId next) {
        return control.ask(next.getEndpoint(), StateProtocol.STATE, StateRequest.from(membership.introduce()))
                .thenApply(report -> {
                    if (!report.report().isFrom(next)) {
                        throw new ServiceException(
                                Reason.UNAVAILABLE,
                                next.getEndpoint()
                                        + " is in use by another node; start this one with "
                                        + "an empty --data and a --cluster-address of its own");
                    }
                    return report;
                });
    }

    /**
     * Removes the member whose address a new node has taken. Completes with false, since the new node is not added yet.
     */
    private CompletableFuture<Boolean> removePredecessor(PeerId before) {
        OperatorRequests.requireRemovable(controller.state(), before);
        return expel(before, " has returned without its data and is joining as a new member")
                .thenApply(removed -> false);
    }

    private CompletableFuture<Boolean> admit(PeerId peer, Candidate request) {
        PeerId replaced = PeerId.parsePeer(request.replaces());
        String region = request.region();
        int reads = request.featureVersion();
        return replaced != null && members().contains(replaced) && isSharded()
                ? controller
                        .joinRequests()
                        .admit(peer, new Joining(region, null, reads))
                        .thenCompose(in -> in
                                ? drain(replaced).thenApply(begun -> true)
                                : CompletableFuture.completedFuture(false))
                : controller.joinRequests().admit(peer, new Joining(region, replaced, reads));
    }

    private CompletableFuture<?> expel(PeerId member, String why) {
        controller.joinRequests().cancel(member);
        return controller.submit(state -> OperatorRequests.remove(state, member, why));
    }

    private boolean isSharded() {
        return shards.map().isSharded();
    }

    /** Includes a member that is briefly out of the group while its role changes. */
    private List<PeerId> members() {
        List<PeerId> members = new ArrayList<>(member.get().members());
        PeerId changing = PeerId.parsePeer(Regions.read(member.get().replica()).changing());
        if (changing != null && !members.contains(changing)) {
            members.add(changing);
        }
        return members;
    }

    private CompletableFuture<Removal> remove(String name, Forwardable original) {
        PeerId removed = resolve(name);
        ClusterState state = controller.state();
        // Validate before writing the record, which by itself makes a joining node leave.
        OperatorRequests.requireRemovable(state, removed);
        if (state.map().isSharded()) {
            var unused = OperatorRequests.addDraining(state.map().leaving(), removed, state.voters());
        }
        Executor workers = shards.home().context().node().workers();
        return new LiveClusterOperations(shards, control)
                .execute(GroupContext.HOME, ServiceTransaction.of(new Put(removalKey(removed), new byte[0])))
                .thenCompose(noted -> CompletableFuture.completedFuture(removed)
                        .thenComposeAsync(node -> beginRemoval(node, name, original), workers)
                        .exceptionallyCompose(failure -> CompletableFuture.failedFuture(mayLeave(failure))));
    }

    /**
     * The error for a removal that fails after its record was written. Deleting the record would not undo it: an add
     * request from the node may have started the removal meanwhile, and this node may no longer be the leader.
     */
    public static ServiceException mayLeave(Throwable failure) {
        ServiceException refusal = RemoteShard.toServiceException(failure);
        String why = String.valueOf(refusal.getMessage());
        return why.contains(MAY_LEAVE_PREFIX) ? refusal : new ServiceException(refusal.reason(), why + MAY_LEAVE);
    }

    /**
     * The key that marks a node as removed. Without it, a node that still thinks it is joining would be added again.
     */
    private static NamespacedKey removalKey(PeerId node) {
        return NamespacedKey.clusterRecord("removed/" + node);
    }

    private CompletableFuture<Removal> beginRemoval(PeerId removed, String name, Forwardable original) {
        if (isSharded()) {
            controller.joinRequests().cancel(removed);
            return drain(removed);
        }
        return expel(removed, " is removed from the cluster").thenCompose(done -> {
            RaftMember here = member.get();
            if (!here.members().contains(removed)) {
                return CompletableFuture.completedFuture(new Removal(removed.toString(), false));
            }
            // This node is the one to be removed, and has handed over leadership for that.
            return here.isLeader()
                    ? refused("no other node has taken over leadership yet; try again in a few seconds")
                    : atLeader(original.reset(), again -> remove(name, again)).thenApply(Removal::decode);
        });
    }

    /** Marks a node as draining. It leaves once its replicas have moved. */
    private CompletableFuture<Removal> drain(PeerId node) {
        return updateShardMap(map -> map.leaving(OperatorRequests.addDraining(
                        map.leaving(), node, member.get().voters())))
                .thenApply(noted -> new Removal("", true));
    }

    private CompletableFuture<SplitResponse> requestSplit(int count) {
        return updateShardMap(map -> map.withMinShards(count)).thenApply(map -> new SplitResponse(map.wanted()));
    }

    /** Updates the shard map with compare-and-set, retrying if a controller step changes it concurrently. */
    private CompletableFuture<ShardMap> updateShardMap(UnaryOperator<ShardMap> change) {
        ShardMap now = shards.refresh();
        ShardMap wanted = change.apply(now);
        return wanted.equals(now)
                ? CompletableFuture.completedFuture(now)
                : new ShardStep.SaveMap(wanted, "")
                        .execute(new LiveClusterOperations(shards, control))
                        .thenCompose(outcome -> outcome.result().done()
                                ? CompletableFuture.completedFuture(shards.map())
                                : updateShardMap(change));
    }

    private CompletableFuture<Empty> makePrimary(String region) {
        Step step = OperatorRequests.makePrimary(
                controller.state(), region); // Validate first, so that a rejection need not queue.
        return step == null
                ? CompletableFuture.completedFuture(new Empty())
                : controller
                        .submit(state -> OperatorRequests.makePrimary(state, region))
                        .thenApply(saved -> new Empty());
    }

    /** A node that is told it is not a member stops permanently, so only an up-to-date leader may say so. */
    private CompletableFuture<MemberStatus> isMember(String name) {
        PeerId peer = PeerId.parsePeer(name);
        if (peer != null && member.get().members().contains(peer)) {
            return CompletableFuture.completedFuture(new MemberStatus(true, false));
        }
        return member.get()
                .upToDate()
                .thenApply(replica -> new MemberStatus(peer != null && members().contains(peer), false));
    }

    /** An operator may shut down a node that is not found, so this also needs a leader with a quorum. */
    private CompletableFuture<NodeName> find(String name) {
        return member.get()
                .upToDate()
                .thenApply(replica -> new NodeName(resolve(name).toString()));
    }

    /** Finds a member by its address or full name. */
    private PeerId resolve(String name) {
        List<PeerId> members = members();
        return members.stream()
                .filter(one -> one.toString().equals(name)
                        || one.getEndpoint().toString().equals(name))
                .findFirst()
                .orElseThrow(() -> new ServiceException(
                        Reason.UNAVAILABLE,
                        LocalMembership.NO_SUCH_NODE + name + " in the cluster; there are "
                                + members.stream()
                                        .map(one -> one.getEndpoint().toString())
                                        .collect(Collectors.joining(", "))));
    }
}
