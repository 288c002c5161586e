package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.Membership;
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
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Key;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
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

/** Answers nodes and people who ask for changes of the members, on the node that leads. */
public final class Admission {

    /** A node that joins asks again after so long: it first gets all data. */
    private static final int ANSWER_SECONDS = 3;

    private static final String MAY_LEAVE =
            ". If the node is still joining, it may leave all the same; 'stave cluster status' shows that";

    private final Authority authority;
    private final Control control;
    private final Supplier<Member> member;
    private final Membership membership;
    private final Controller controller;
    private final Shards shards;
    private final Forms forms;

    public Admission(
            Authority authority,
            Control control,
            Supplier<Member> member,
            Membership membership,
            Controller controller,
            Shards shards) {
        this.authority = authority;
        this.control = control;
        this.member = member;
        this.membership = membership;
        this.controller = controller;
        this.shards = shards;
        this.forms = shards.home().context().node().forms();
    }

    /** Registers the handlers of {@link MembershipProtocol}. */
    public void serve() {
        control.serve(MembershipProtocol.JOIN, this::join);
        serveAtLeader(MembershipProtocol.ADD, this::add);
        serveAtLeader(MembershipProtocol.REMOVE, (node, original) -> remove(node.name(), original));
        serveAtLeader(MembershipProtocol.FIND, (node, original) -> find(node.name()));
        serveAtLeader(MembershipProtocol.IS_MEMBER, (node, original) -> isMember(node.name()));
        serveAtLeader(MembershipProtocol.PRIMARY, (request, original) -> makePrimary(request.region()));
        serveAtLeader(MembershipProtocol.DIVIDE, (request, original) -> divide(request.count()));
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
        FormAgreement.check(forms, request.featureVersion());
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
        Member here = member.get();
        PeerId leader = here.leader();
        if (here.self().equals(leader)) {
            return handler.apply(request).thenApply(ControlMessage::encode);
        }
        if (leader == null || leader.isEmpty() || request.wasForwarded()) {
            return refused("no node leads the cluster now, so nothing was done: a majority has to be up and connected");
        }
        return request.forward(control, leader.getEndpoint()).exceptionallyCompose(failure -> {
            ServiceException refusal = RemoteShard.refusal(failure);
            return refusal.getCause() == null // it has answered
                    ? CompletableFuture.failedFuture(refusal)
                    : refused(leader.getEndpoint()
                            + ", which led the cluster, does not answer; repeat this in a few seconds");
        });
    }

    /**
     * Adds a node and reports whether it is a member yet. A member that had its address, or that it replaces, leaves.
     */
    private CompletableFuture<MemberStatus> add(Candidate request, Forwardable original) {
        PeerId peer = PeerId.parsePeer(request.name());
        if (peer == null) {
            return refused("who is to be added?");
        }
        FormAgreement.check(forms, request.featureVersion());
        List<PeerId> members = members();
        if (member.get().replica().get(removal(peer)) != null) {
            return members.contains(peer)
                    ? takeOut(peer, request.name(), original)
                            .thenApply(begun -> new MemberStatus(false, false)) // The first try may have failed.
                    : CompletableFuture.completedFuture(new MemberStatus(false, true));
        }
        Optional<PeerId> before = members.stream()
                .filter(other -> other.getEndpoint().equals(peer.getEndpoint()) && !other.equals(peer))
                .findFirst();
        CompletableFuture<Boolean> in = members.contains(peer)
                ? before.map(this::makeWay).orElseGet(() -> admit(peer, request))
                : reach(peer).thenCompose(reached -> before.map(this::makeWay).orElseGet(() -> admit(peer, request)));
        return in.completeOnTimeout(false, ANSWER_SECONDS, TimeUnit.SECONDS)
                .thenApply(done -> new MemberStatus(done, false));
    }

    /** Checks that a new node is at its address, and the connection to it open, through which it gets the data. */
    private CompletableFuture<StateResponse> reach(PeerId next) {
        return control.ask(next.getEndpoint(), StateProtocol.STATE, StateRequest.from(membership.introduce()))
                .thenApply(said -> {
                    if (!said.report().isOf(next)) {
                        throw new ServiceException(
                                Reason.UNAVAILABLE,
                                next.getEndpoint()
                                        + " is the address of a node that answers there; start this one with "
                                        + "an empty --data and a --cluster-address of its own");
                    }
                    return said;
                });
    }

    /** Removes a member whose address a new node has; completes with false, for that node is not in yet. */
    private CompletableFuture<Boolean> makeWay(PeerId before) {
        Wishes.requireOthers(controller.state(), before);
        return expel(before, " has come back without its data, and joins as a new member")
                .thenApply(removed -> false);
    }

    private CompletableFuture<Boolean> admit(PeerId peer, Candidate request) {
        PeerId replaced = PeerId.parsePeer(request.replaces());
        String region = request.region();
        int reads = request.featureVersion();
        return replaced != null && members().contains(replaced) && isDivided()
                ? controller
                        .applicants()
                        .admit(peer, new Joining(region, null, reads))
                        .thenCompose(in -> in
                                ? leave(replaced).thenApply(begun -> true)
                                : CompletableFuture.completedFuture(false))
                : controller.applicants().admit(peer, new Joining(region, replaced, reads));
    }

    private CompletableFuture<?> expel(PeerId member, String why) {
        controller.applicants().giveUp(member);
        return controller.take(state -> Wishes.remove(state, member, why));
    }

    private boolean isDivided() {
        return shards.map().isDivided();
    }

    /** Also one that is out of the group for a moment. */
    private List<PeerId> members() {
        List<PeerId> members = new ArrayList<>(member.get().members());
        PeerId changing = PeerId.parsePeer(Regions.read(member.get().replica()).changing());
        if (changing != null && !members.contains(changing)) {
            members.add(changing);
        }
        return members;
    }

    private CompletableFuture<Removal> remove(String name, Forwardable original) {
        PeerId removed = named(name);
        ClusterState state = controller.state();
        // Refusals come before the record, which has a node leave that is still joining.
        Wishes.requireOthers(state, removed);
        if (state.map().isDivided()) {
            var unused = Wishes.emptied(state.map().leaving(), removed, state.voters());
        }
        Executor workers = shards.home().context().node().workers();
        return new RunningCluster(shards, control)
                .execute(GroupContext.HOME, Transaction.of(new Put(removal(removed), new byte[0])))
                .thenCompose(noted -> CompletableFuture.completedFuture(removed)
                        .thenComposeAsync(node -> takeOut(node, name, original), workers)
                        .exceptionallyCompose(failure -> CompletableFuture.failedFuture(mayLeave(failure))));
    }

    /**
     * What is said of a removal that fails after its record was written. Deleting the record would not undo it: the
     * node may have asked to be added meanwhile, which has begun its removal, and this node may lead no more.
     */
    public static ServiceException mayLeave(Throwable failure) {
        ServiceException refusal = RemoteShard.refusal(failure);
        String why = String.valueOf(refusal.getMessage());
        return why.endsWith(MAY_LEAVE) ? refusal : new ServiceException(refusal.reason(), why + MAY_LEAVE);
    }

    /** This record says that a node is to leave. One that has not noted yet that it is in would ask again. */
    private static Key removal(PeerId node) {
        return Key.ofServers("removed/" + node);
    }

    private CompletableFuture<Removal> takeOut(PeerId removed, String name, Forwardable original) {
        if (isDivided()) {
            controller.applicants().giveUp(removed);
            return leave(removed);
        }
        return expel(removed, " is removed from the cluster").thenCompose(done -> {
            Member here = member.get();
            if (!here.members().contains(removed)) {
                return CompletableFuture.completedFuture(new Removal(removed.toString(), false));
            }
            // This node is the one to be removed, and has handed over leadership for that.
            return here.leads()
                    ? refused("no other node takes the lead now; repeat this in a few seconds")
                    : atLeader(original.reset(), again -> remove(name, again)).thenApply(Removal::decode);
        });
    }

    /** Marks a node as draining. It leaves once its replicas have moved. */
    private CompletableFuture<Removal> leave(PeerId node) {
        return note(map -> map.leaving(
                        Wishes.emptied(map.leaving(), node, member.get().voters())))
                .thenApply(noted -> new Removal("", true));
    }

    private CompletableFuture<SplitResponse> divide(int count) {
        return note(map -> map.wanting(count)).thenApply(map -> new SplitResponse(map.wanted()));
    }

    /** Notes what somebody wants, also where a step that is under way changes the map at the same time. */
    private CompletableFuture<ShardMap> note(UnaryOperator<ShardMap> wish) {
        ShardMap now = shards.refresh();
        ShardMap wanted = wish.apply(now);
        return wanted.equals(now)
                ? CompletableFuture.completedFuture(now)
                : new ShardStep.Save(wanted, "")
                        .take(new RunningCluster(shards, control))
                        .thenCompose(outcome ->
                                outcome.result().done() ? CompletableFuture.completedFuture(shards.map()) : note(wish));
    }

    private CompletableFuture<Empty> makePrimary(String region) {
        Step step = Wishes.makePrimary(controller.state(), region); // A refusal need not wait for its turn.
        return step == null
                ? CompletableFuture.completedFuture(new Empty())
                : controller.take(state -> Wishes.makePrimary(state, region)).thenApply(saved -> new Empty());
    }

    /** A node that is told it is not a member stops for good, so only an up-to-date leader may say so. */
    private CompletableFuture<MemberStatus> isMember(String name) {
        PeerId peer = PeerId.parsePeer(name);
        if (peer != null && member.get().members().contains(peer)) {
            return CompletableFuture.completedFuture(new MemberStatus(true, false));
        }
        return member.get()
                .upToDate()
                .thenApply(replica -> new MemberStatus(peer != null && members().contains(peer), false));
    }

    /** An operator may switch off a node that is not found, so this also needs a leader that a majority follows. */
    private CompletableFuture<NodeName> find(String name) {
        return member.get()
                .upToDate()
                .thenApply(replica -> new NodeName(named(name).toString()));
    }

    /** Finds a member by its address or full name. */
    private PeerId named(String name) {
        List<PeerId> members = members();
        return members.stream()
                .filter(one -> one.toString().equals(name)
                        || one.getEndpoint().toString().equals(name))
                .findFirst()
                .orElseThrow(() -> new ServiceException(
                        Reason.UNAVAILABLE,
                        Membership.NO_SUCH_NODE + name + " in the cluster; there are "
                                + members.stream()
                                        .map(one -> one.getEndpoint().toString())
                                        .collect(Collectors.joining(", "))));
    }
}
