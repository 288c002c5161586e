package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.members.MembershipProtocol.Candidate;
import io.stave.server.cluster.members.MembershipProtocol.MemberStatus;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Whether this node belongs to the cluster: has it taken in if it is new, and notices if the others go on without it.
 */
public final class Membership {

    private static final Logger LOG = System.getLogger("io.stave");

    /** How the refusal of a request about a node begins that is no member, in every release. */
    public static final String NO_SUCH_NODE = "there is no node ";

    /** So many seconds without entries from a leader, and a node asks whether it is still one of them. */
    private static final int PATIENCE = 5;

    private final Path root;
    private final Control control;
    private final Supplier<Member> member;
    private final Executor workers;

    private final String region;

    // For the thread that calls look(). A node asks soon after its start: it may have been removed while it was down.
    private int secondsAlone = PATIENCE;

    private volatile boolean asking;
    private volatile String complaint = "";
    private volatile NodeFile file;

    /** Has this node go on with another one. */
    private volatile Consumer<Introduction> follow = other -> {};

    /**
     * Creates it.
     *
     * @param root the directory of this node's part of the cluster
     * @param member this node's part in the group of all nodes
     * @param region where this node is; empty if nobody has said
     */
    public Membership(
            Path root, NodeFile file, String region, Control control, Supplier<Member> member, Executor workers) {
        this.root = root;
        this.file = file;
        this.region = region;
        this.control = control;
        this.member = member;
        this.workers = workers;
    }

    public void follow(Consumer<Introduction> itsFollow) {
        follow = itsFollow;
    }

    /** The members, as far as this node knows: one that joins has no log yet that says who they are. */
    public List<PeerId> known() {
        List<PeerId> members = member.get().members();
        return members.isEmpty() ? file.members() : members;
    }

    /**
     * Finds out whether this node is a member, if that is not sure. To be called once a second.
     *
     * @param isBehind whether this node does not hear any more what happens
     */
    public void look(boolean isBehind) {
        NodeFile now = file;
        if (asking || now.state().isOut()) {
            return;
        }
        // Who does not vote waits for a leader without an end.
        boolean alone = !member.get().isLed() || isBehind && !member.get().votes();
        secondsAlone = alone ? secondsAlone + 1 : 0;
        if (now.state() == State.JOINING && member.get().leads() && known().equals(List.of(now.self()))) {
            remember(file -> file.with(known(), State.MEMBER)); // Nobody else is left who could say so.
        } else if (now.state() == State.JOINING) {
            ask(MembershipProtocol.ADD, answer -> {
                if (answer.removed()) {
                    leave();
                } else if (answer.member()) {
                    LOG.log(Level.INFO, "this node is a member of the cluster now");
                    remember(file -> file.with(known(), State.MEMBER));
                }
            });
        } else if (secondsAlone >= PATIENCE) {
            secondsAlone = 0;
            ask(MembershipProtocol.IS_MEMBER, answer -> {
                if (!answer.member()) {
                    leave();
                }
            });
        } else if (!alone && !now.members().equals(known())) {
            remember(file -> file.with(known(), State.MEMBER));
        } else if (now.epochs().led() < now.epoch() && member.get().epoch().isLed()) {
            remember(file -> file.with(file.members(), file.epochs().whenLed()));
        }
    }

    /** The others say that this node is no member. It may have heard meanwhile why that is so. */
    private synchronized void leave() {
        if (!file.state().isOut()) {
            LOG.log(Level.ERROR, State.REMOVED.reason());
            remember(now -> now.with(now.members(), State.REMOVED));
        }
    }

    private synchronized void remember(UnaryOperator<NodeFile> change) {
        try {
            NodeFile next = change.apply(file);
            next.write(root);
            file = next;
        } catch (IOException e) {
            LOG.log(Level.WARNING, "the members of the cluster cannot be noted in " + root + ": " + e);
        }
    }

    /** Asks one of the others after the other about this node. */
    private void ask(ControlRpc<Candidate, MemberStatus> question, Consumer<MemberStatus> then) {
        // Those of whom a new node has heard first may have left since.
        List<PeerId> others = Stream.concat(file.members().stream(), known().stream())
                .filter(other -> !other.getEndpoint().equals(file.self().getEndpoint()))
                .distinct()
                .toList();
        if (others.isEmpty()) {
            return;
        }
        asking = true;
        PeerId next = others.get(ThreadLocalRandom.current().nextInt(others.size()));
        Candidate self = new Candidate(file.self().toString(), file.replaced(), region, Forms.LATEST);
        var unused = control.ask(next.getEndpoint(), question, self)
                .whenCompleteAsync(
                        (answer, failure) -> {
                            if (answer != null) {
                                then.accept(answer);
                            } else {
                                complain(String.valueOf(failure.getMessage()));
                            }
                            asking = false;
                        },
                        workers);
    }

    private void complain(String now) {
        if (file.state() == State.JOINING && !now.equals(complaint)) { // once, though it is tried each second
            complaint = now;
            LOG.log(Level.INFO, "this node is no member yet: " + now);
        }
    }

    /**
     * Has nodes that were lost hear that the cluster has gone on without them: those that come back may not know of
     * this node, nor it of those that have joined them meanwhile. Who joins again at an address has another name.
     */
    public void callLost() {
        List<Endpoint> members = known().stream().map(PeerId::getEndpoint).toList();
        for (PeerId node : NodeFile.peers(epochs().everLost())) {
            if (!members.contains(node.getEndpoint())) {
                var unused = call(node).thenAccept(said -> NodeFile.peers(said.members()).stream()
                        .filter(other -> !members.contains(other.getEndpoint()))
                        .forEach(this::call));
            }
        }
    }

    /** Exchanges epochs with a peer. */
    private CompletableFuture<Introduction> call(PeerId node) {
        return control.ask(node.getEndpoint(), StateProtocol.STATE, StateRequest.from(introduce()))
                .thenApply(response -> {
                    boolean unused = meets(response.report().node());
                    return response.report().node();
                });
    }

    public Introduction introduce() {
        return Introduction.of(file);
    }

    /**
     * Looks at how another node has introduced itself. If the cluster has gone on without this one, it stops for good.
     * Never waits for the disk, for event loops call this.
     *
     * @return whether the other one is to be listened to
     */
    public boolean meets(Introduction other) {
        NodeFile now = file;
        if (isLeftBehind(now, other)) {
            workers.execute(() -> leaveBehind(other));
        }
        return other.epoch().number() == now.epoch();
    }

    /** Looks again, for this node may have gone on with the others meanwhile. */
    private synchronized void leaveBehind(Introduction other) {
        if (!isLeftBehind(file, other)) {
            return;
        }
        Epochs others = file.epochs().heard(other.epoch());
        if (file.state() == State.JOINING
                && others.number() > file.epoch()
                && !others.everLost().contains(file.self().toString())) {
            follow.accept(other); // It has nothing yet that the others could lack.
        } else {
            LOG.log(Level.ERROR, State.LEFT_BEHIND.reason());
            remember(now -> now.with(now.members(), State.LEFT_BEHIND));
        }
    }

    private static boolean isLeftBehind(NodeFile node, Introduction other) {
        // One that joins may be in the group before it has heard of the present epoch.
        boolean isMember = node.state() == State.MEMBER
                && other.members().contains(node.self().toString());
        return !node.state().isOut() && node.epochs().areOver(node.epochs().heard(other.epoch()), isMember);
    }

    public boolean isLeftBehind() {
        return file.state() == State.LEFT_BEHIND;
    }

    public long epoch() {
        return file.epoch();
    }

    public Epochs epochs() {
        return file.epochs();
    }

    /** Notes that the cluster goes on with some members, and without others. */
    public synchronized void begin(Epochs next, List<PeerId> members) throws IOException {
        NodeFile begun = file.with(members, next);
        begun.write(root);
        file = begun;
    }

    /**
     * Keeps a node that was removed from answering with data that is not kept up any more.
     *
     * @throws ServiceException if this node was removed
     */
    public void requireNotRemoved() {
        if (file.state().isOut()) {
            throw new ServiceException(Reason.UNAVAILABLE, file.state().reason());
        }
    }

    /** Whether this node belongs to the cluster, as far as it knows. */
    public boolean isMember() {
        return file.state() == State.MEMBER;
    }

    /** Whether the others go on without this node, for good. */
    public boolean isOut() {
        return file.state().isOut();
    }

    /** Why this node cannot serve anybody; null if nothing is known against it. */
    public @Nullable String problem() {
        return switch (file.state()) {
            case MEMBER -> null;
            case JOINING -> "this node is joining the cluster";
            case REMOVED, LEFT_BEHIND -> file.state().reason();
        };
    }
}
