package io.stave.server.cluster.control;

import com.alipay.sofa.jraft.entity.PeerId;
import com.google.protobuf.Struct;
import io.stave.server.cluster.control.ClusterState.Joining;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.Members;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.route.RemoteShard;
import io.stave.server.cluster.route.ShardMap;
import io.stave.server.cluster.route.Shards;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Fields;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Key;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Transaction;
import java.lang.System.Logger;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** Answers nodes and people who ask for changes of the members, on the node that leads. */
public final class Admission {

    private static final Logger LOG = System.getLogger("io.stave");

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

    public void serve() {
        control.serve(Control.JOIN, this::join);
        control.serve(Membership.ADD, request -> atLeader(request, this::add));
        control.serve(Membership.REMOVE, request -> atLeader(request, this::remove));
        control.serve(Membership.FIND, request -> atLeader(request, this::find));
        control.serve(Membership.IS_MEMBER, request -> atLeader(request, this::isMember));
        control.serve(Membership.PRIMARY, request -> atLeader(request, this::makePrimary));
        control.serve(Membership.DIVIDE, request -> atLeader(request, this::divide));
        control.serve(
                Membership.SHARDS, request -> CompletableFuture.completedFuture(ShardInfoForm.encode(shards.list())));
    }

    /** Gives the cluster's key to who has a secret. */
    private CompletableFuture<Struct> join(Struct request) {
        String replaced;
        try {
            replaced = Invitation.check(
                    Base64.getDecoder().decode(Fields.text(request, "secret")), authority, Instant.now());
        } catch (IllegalArgumentException e) {
            return refused(String.valueOf(e.getMessage()));
        }
        FormAgreement.check(forms, request);
        return CompletableFuture.completedFuture(membership
                .epochs()
                .addTo(Fields.of(
                        "certificate", Base64.getEncoder().encodeToString(authority.encodedCertificate()),
                        "key", Base64.getEncoder().encodeToString(authority.encodedKey()),
                        "members", NodeFile.names(membership.known()),
                        "replaces", replaced)));
    }

    private static <T> CompletableFuture<T> refused(String message) {
        return CompletableFuture.failedFuture(new ServiceException(Reason.UNAVAILABLE, message));
    }

    /** Has a request answered by the node that leads, if this one does not. */
    private CompletableFuture<Struct> atLeader(Struct request, Function<Struct, CompletableFuture<Struct>> answer) {
        Member here = member.get();
        PeerId leader = here.leader();
        if (here.self().equals(leader)) {
            return answer.apply(request);
        }
        if (leader == null || leader.isEmpty() || Fields.isTrue(request, "forwarded")) {
            return refused("no node leads the cluster now, so nothing was done: a majority has to be up and connected");
        }
        return control.ask(
                        leader.getEndpoint(),
                        Control.name(request),
                        request.toBuilder()
                                .putFields("forwarded", Fields.value(true))
                                .build())
                .exceptionallyCompose(failure -> {
                    ServiceException refusal = RemoteShard.refusal(failure);
                    return refusal.getCause() == null // it has answered
                            ? CompletableFuture.failedFuture(refusal)
                            : refused(leader.getEndpoint()
                                    + ", which led the cluster, does not answer; repeat this in a few seconds");
                });
    }

    /**
     * Has a node in, and answers whether it is; to be asked again until then. Who had its address before, and whom it
     * replaces, leaves.
     */
    private CompletableFuture<Struct> add(Struct request) {
        PeerId peer = PeerId.parsePeer(Fields.text(request, "name"));
        if (peer == null) {
            return refused("who is to be added?");
        }
        FormAgreement.check(forms, request);
        List<PeerId> members = members();
        if (member.get().replica().get(removal(peer)) != null) {
            return members.contains(peer)
                    ? takeOut(peer, request)
                            .thenApply(begun -> Fields.of("member", false)) // The first try may have failed.
                    : CompletableFuture.completedFuture(Fields.of("member", false, "removed", true));
        }
        Optional<PeerId> before = members.stream()
                .filter(other -> other.getEndpoint().equals(peer.getEndpoint()) && !other.equals(peer))
                .findFirst();
        CompletableFuture<Boolean> in = members.contains(peer)
                ? before.map(this::makeWay).orElseGet(() -> admit(peer, request))
                : reach(peer).thenCompose(reached -> before.map(this::makeWay).orElseGet(() -> admit(peer, request)));
        return in.completeOnTimeout(false, ANSWER_SECONDS, TimeUnit.SECONDS)
                .thenApply(done -> Fields.of("member", done));
    }

    /** Checks that a new node is at its address, and the connection to it open, through which it gets the data. */
    private CompletableFuture<Struct> reach(PeerId next) {
        return control.ask(next.getEndpoint(), Members.STATE, membership.introduce())
                .thenApply(said -> {
                    if (!Fields.text(said, "name").equals(next.toString())) {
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
        return remove(before, " has come back without its data, and joins as a new member")
                .thenApply(removed -> false);
    }

    private CompletableFuture<Boolean> admit(PeerId peer, Struct request) {
        PeerId replaced = PeerId.parsePeer(Fields.text(request, "replaces"));
        String region = Fields.text(request, "region");
        int reads = Forms.of(request);
        return replaced != null && members().contains(replaced) && isDivided()
                ? controller
                        .applicants()
                        .admit(peer, new Joining(region, null, reads))
                        .thenCompose(in -> in
                                ? leave(replaced).thenApply(begun -> true)
                                : CompletableFuture.completedFuture(false))
                : controller.applicants().admit(peer, new Joining(region, replaced, reads));
    }

    private CompletableFuture<?> remove(PeerId member, String why) {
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

    private CompletableFuture<Struct> remove(Struct request) {
        PeerId removed = named(request);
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
                        .thenComposeAsync(node -> takeOut(node, request), workers)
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

    private CompletableFuture<Struct> takeOut(PeerId removed, Struct request) {
        if (isDivided()) {
            controller.applicants().giveUp(removed);
            return leave(removed);
        }
        return remove(removed, " is removed from the cluster").thenCompose(done -> {
            Member here = member.get();
            if (!here.members().contains(removed)) {
                return CompletableFuture.completedFuture(Fields.of("removed", removed.toString()));
            }
            // This one has given up the lead for that.
            return here.leads()
                    ? refused("no other node takes the lead now; repeat this in a few seconds")
                    : atLeader(request.toBuilder().removeFields("forwarded").build(), this::remove);
        });
    }

    /** Has a node leave when it has been emptied, which takes a while: the answer says that this is left to be done. */
    private CompletableFuture<Struct> leave(PeerId node) {
        return note(map -> map.leaving(
                        Wishes.emptied(map.leaving(), node, member.get().voters())))
                .thenApply(noted -> Fields.of("left", true));
    }

    /** Has the cluster have at least so many shards. */
    private CompletableFuture<Struct> divide(Struct request) {
        return note(map -> map.wanting((int) Fields.number(request, "count")))
                .thenApply(map -> Fields.of("wanted", map.wanted()));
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

    private CompletableFuture<Struct> makePrimary(Struct request) {
        String region = Fields.text(request, "region");
        Step step = Wishes.makePrimary(controller.state(), region); // A refusal need not wait for its turn.
        return step == null
                ? CompletableFuture.completedFuture(Fields.of())
                : controller.take(state -> Wishes.makePrimary(state, region)).thenApply(saved -> Fields.of());
    }

    /** Who hears that it is none stops for good. So that is said by a leader alone who has all that was decided. */
    private CompletableFuture<Struct> isMember(Struct request) {
        PeerId peer = PeerId.parsePeer(Fields.text(request, "name"));
        if (peer != null && member.get().members().contains(peer)) {
            return CompletableFuture.completedFuture(Fields.of("member", true));
        }
        return member.get()
                .upToDate()
                .thenApply(
                        replica -> Fields.of("member", peer != null && members().contains(peer)));
    }

    /** Who hears that a node is no member may switch it off. So this too takes a leader whom a majority follows. */
    private CompletableFuture<Struct> find(Struct request) {
        return member.get().upToDate().thenApply(replica -> Fields.of("name", named(request)));
    }

    /** The member that a request names by its address or whole name. */
    private PeerId named(Struct request) {
        String name = Fields.text(request, "name");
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
