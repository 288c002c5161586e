package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.members.MembershipProtocol.Candidate;
import io.stave.server.cluster.members.MembershipProtocol.MemberStatus;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.wire.ControlPlane;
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
 * Tracks whether this node is a member of the cluster. While the node is joining, it asks the cluster to add it.
 * Afterwards it detects when the node has been removed, by an operator or by a forced recovery from quorum loss.
 */
public final class LocalMembership {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The prefix of the error for an unknown member. Clients match on it, so it must be the same in every release. */
    public static final String NO_SUCH_NODE = "there is no node ";

    /** After this long without entries from a leader, a node asks whether it is still a member. */
    private static final int ISOLATED_CHECK_SECONDS = 5;

    private final Path root;
    private final ControlPlane control;
    private final Supplier<RaftMember> member;
    private final Executor workers;

    private final String region;

    // Confined to the ticking thread. Starts at the limit, since the node may have been removed while it was down.
    private int isolatedSeconds = ISOLATED_CHECK_SECONDS;

    private volatile boolean asking;
    private volatile String lastError = "";
    private volatile NodeFile file;

    /** Moves this node to a peer's epoch. */
    private volatile Consumer<Introduction> follow = other -> {};

    /**
     * Creates the tracker.
     *
     * @param root the node's cluster directory
     * @param member supplies this node's member of the home group
     * @param region this node's region; empty if not set
     */
    public LocalMembership(
            Path root,
            NodeFile file,
            String region,
            ControlPlane control,
            Supplier<RaftMember> member,
            Executor workers) {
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

    /** The known members. A joining node has no log yet, and uses those in its node file. */
    public List<PeerId> known() {
        List<PeerId> members = member.get().members();
        return members.isEmpty() ? file.members() : members;
    }

    /**
     * Checks this node's membership if it is in doubt. Called once per second.
     *
     * @param isBehind whether this node has stopped receiving updates
     */
    public void tick(boolean isBehind) {
        NodeFile now = file;
        if (asking || now.state().isOut()) {
            return;
        }
        // A learner has no election timeout, so it would wait for its leader forever.
        boolean alone = !member.get().hasLeader() || (isBehind && !member.get().isVoter());
        isolatedSeconds = alone ? isolatedSeconds + 1 : 0;
        if (now.state() == State.JOINING && member.get().isLeader() && known().equals(List.of(now.self()))) {
            updateFile(file -> file.with(known(), State.MEMBER)); // No other node is left to confirm it.
        } else if (now.state() == State.JOINING) {
            askPeer(MembershipProtocol.ADD, reply -> {
                if (reply.removed()) {
                    leave();
                } else if (reply.member()) {
                    LOG.log(Level.INFO, "this node is a member of the cluster now");
                    updateFile(file -> file.with(known(), State.MEMBER));
                }
            });
        } else if (isolatedSeconds >= ISOLATED_CHECK_SECONDS) {
            isolatedSeconds = 0;
            askPeer(MembershipProtocol.IS_MEMBER, reply -> {
                if (!reply.member()) {
                    leave();
                }
            });
        } else if (!alone && !now.members().equals(known())) {
            updateFile(file -> file.with(known(), State.MEMBER));
        } else if (now.epochs().led() < now.epoch() && member.get().epoch().hasLeader()) {
            updateFile(file -> file.with(file.members(), file.epochs().withLeader()));
        }
    }

    /** Records that this node was removed, unless it has already learned why it is out. */
    private synchronized void leave() {
        if (!file.state().isOut()) {
            LOG.log(Level.ERROR, State.REMOVED.reason());
            updateFile(now -> now.with(now.members(), State.REMOVED));
        }
    }

    private synchronized void updateFile(UnaryOperator<NodeFile> change) {
        try {
            NodeFile next = change.apply(file);
            next.write(root);
            file = next;
        } catch (IOException e) {
            LOG.log(Level.WARNING, "cannot save the member list in " + root + ": " + e);
        }
    }

    /** Asks a random peer about this node. */
    private void askPeer(ControlRpc<Candidate, MemberStatus> call, Consumer<MemberStatus> then) {
        // The members in a new node's file may have left since.
        List<PeerId> others = Stream.concat(file.members().stream(), known().stream())
                .filter(other -> !other.getEndpoint().equals(file.self().getEndpoint()))
                .distinct()
                .toList();
        if (others.isEmpty()) {
            return;
        }
        asking = true;
        PeerId next = others.get(ThreadLocalRandom.current().nextInt(others.size()));
        Candidate self = new Candidate(file.self().toString(), file.replaced(), region, FeatureVersions.LATEST);
        var unused = control.ask(next.getEndpoint(), call, self)
                .whenCompleteAsync(
                        (reply, failure) -> {
                            if (reply != null) {
                                then.accept(reply);
                            } else {
                                logOnce(String.valueOf(failure.getMessage()));
                            }
                            asking = false;
                        },
                        workers);
    }

    private void logOnce(String now) {
        if (file.state() == State.JOINING && !now.equals(lastError)) { // log once, although it is retried every second
            lastError = now;
            LOG.log(Level.INFO, "this node is not a member yet: " + now);
        }
    }

    /**
     * Tells the nodes dropped by a recovery, and their peers, about the new epoch. Nodes that return may not know this
     * one, nor does it know any that have joined them since. A node that rejoins at the same address has a new id.
     */
    public void notifyLostNodes() {
        List<Endpoint> members = known().stream().map(PeerId::getEndpoint).toList();
        for (PeerId node : NodeFile.peers(epochs().allLost())) {
            if (!members.contains(node.getEndpoint())) {
                var unused = exchangeEpochs(node)
                        .thenAccept(report -> NodeFile.peers(report.members()).stream()
                                .filter(other -> !members.contains(other.getEndpoint()))
                                .forEach(other -> {
                                    var unusedReply = exchangeEpochs(other);
                                }));
            }
        }
    }

    /** Exchanges epochs with a peer. */
    private CompletableFuture<Introduction> exchangeEpochs(PeerId node) {
        return control.ask(node.getEndpoint(), StateProtocol.STATE, StateRequest.from(introduce()))
                .thenApply(response -> {
                    boolean unused = checkEpoch(response.report().node());
                    return response.report().node();
                });
    }

    public Introduction introduce() {
        return Introduction.of(file);
    }

    /**
     * Compares a peer's epochs with this node's. If the cluster was recovered without this node, it stops permanently.
     * Never blocks on disk I/O, because event loops call it.
     *
     * @return whether the peer is in the same epoch
     */
    public boolean checkEpoch(Introduction other) {
        NodeFile now = file;
        if (isLeftBehind(now, other)) {
            workers.execute(() -> leaveBehind(other));
        }
        return other.epoch().number() == now.epoch();
    }

    /** Checks again, since this node may have entered the new epoch meanwhile. */
    private synchronized void leaveBehind(Introduction other) {
        if (!isLeftBehind(file, other)) {
            return;
        }
        Epochs others = file.epochs().fromPeer(other.epoch());
        if (file.state() == State.JOINING
                && others.number() > file.epoch()
                && !others.allLost().contains(file.self().toString())) {
            follow.accept(other); // A joining node has no data that the others could lack.
        } else {
            LOG.log(Level.ERROR, State.LEFT_BEHIND.reason());
            updateFile(now -> now.with(now.members(), State.LEFT_BEHIND));
        }
    }

    private static boolean isLeftBehind(NodeFile node, Introduction other) {
        // A joining node may be in the group before it has learned of the current epoch.
        boolean isMember = node.state() == State.MEMBER
                && other.members().contains(node.self().toString());
        Epochs others = node.epochs().fromPeer(other.epoch());
        // A survivor may have told this node that it is not a member before telling it of the recovery.
        boolean wasLost = node.state() == State.REMOVED
                && others.allLost().contains(node.self().toString());
        return (wasLost || !node.state().isOut()) && node.epochs().isSupersededBy(others, isMember);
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

    /** Persists a new epoch and its members. */
    public synchronized void enterEpoch(Epochs next, List<PeerId> members) throws IOException {
        NodeFile begun = file.with(members, next);
        begun.write(root);
        file = begun;
    }

    /**
     * Keeps a removed node from serving data that is no longer replicated.
     *
     * @throws ServiceException if this node was removed
     */
    public void requireNotRemoved() {
        if (file.state().isOut()) {
            throw new ServiceException(Reason.UNAVAILABLE, file.state().reason());
        }
    }

    /** Whether this node is a member, as far as it knows. */
    public boolean isMember() {
        return file.state() == State.MEMBER;
    }

    /** Whether this node is permanently out of the cluster. */
    public boolean isOut() {
        return file.state().isOut();
    }

    /** Why this node's membership keeps it from serving requests; null if it does not. */
    public @Nullable String problem() {
        return switch (file.state()) {
            case MEMBER -> null;
            case JOINING -> "this node is joining the cluster";
            case REMOVED, LEFT_BEHIND -> file.state().reason();
        };
    }
}
