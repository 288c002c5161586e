package io.stave.server.cluster;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.cluster.control.RecoveryProtocol.RecoverRequest;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.handoff.HandOffProtocol;
import io.stave.server.cluster.handoff.HandOffProtocol.Decision;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.Membership;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.MembershipProtocol.NodeName;
import io.stave.server.cluster.members.MembershipProtocol.PrimaryRegion;
import io.stave.server.cluster.members.MembershipProtocol.SplitRequest;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.Network;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ShardInfo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * Speaks to a cluster in the name of one of its nodes, whose directory it reads: for the command line. If that node is
 * down, another one is asked.
 */
public final class ClusterClient implements AutoCloseable {

    private final Authority authority;
    private final NodeFile file;
    private final Network network;
    private final Control control;

    /**
     * Reads what a node knows of its cluster.
     *
     * @param data the server's data directory
     * @throws IOException if it is in none, or that cannot be read
     * @throws ServiceException if it was removed from it
     */
    public ClusterClient(Path data) throws IOException {
        Path root = NodeDirectory.of(data);
        NodeFile found = NodeFile.read(root);
        if (found == null) {
            throw new NoSuchFileException(
                    data.toString(), null, "no node of a cluster has run there; name its directory with --data");
        }
        if (found.state().isOut()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "the node in " + data + " belongs to its cluster no more; ask where a node runs that does");
        }
        this.file = found;
        this.authority = Authority.read(root);
        this.network = new Network(null, authority.issue(file.self().getIp()).forClient());
        this.control = new Control(network);
    }

    /** The node whose directory this is, and then the others that it knows. */
    private List<PeerId> nodes() {
        List<PeerId> nodes = new ArrayList<>(file.members());
        nodes.remove(file.self());
        nodes.add(0, file.self());
        return nodes;
    }

    private <Q extends ControlMessage, R extends ControlMessage> R ask(ControlRpc<Q, R> rpc, Q request) {
        ServiceException last = new ServiceException(Reason.UNAVAILABLE, "the directory names no node");
        for (PeerId node : nodes()) {
            try {
                return control.ask(node.getEndpoint(), rpc, request).join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof ServiceException refusal)) {
                    throw e;
                }
                last = refusal;
                if (refusal.getCause() == null) {
                    break; // it has answered: the others would say the same
                }
            }
        }
        throw last;
    }

    /** {@return how each member is, in the order of their names} */
    public List<MemberState> members() {
        return ask(StateProtocol.MEMBERS, new Empty()).members();
    }

    /** {@return what to give to a node that is to join, good for a day} */
    public String invite() {
        return invite("");
    }

    /** Names the first node that answers for the new one to ask, but not the one that is to leave. */
    private String invite(String leaving) {
        PeerId contact = nodes().stream()
                .filter(node -> !node.toString().equals(leaving) && answers(node))
                .findFirst()
                .orElse(file.self());
        return Invitation.of(authority, contact, leaving, Instant.now()).toString();
    }

    private boolean answers(PeerId node) {
        return control.ask(node.getEndpoint(), StateProtocol.MEMBERS, new Empty())
                .handle((answer, failure) -> failure == null)
                .join();
    }

    /**
     * {@return what to give to a node that is to take the place of a member, which leaves when the new one has the
     * data}
     *
     * @param member {@code host:port}
     */
    public String inviteInPlaceOf(String member) {
        return invite(ask(MembershipProtocol.FIND, new NodeName(member)).name());
    }

    /**
     * Removes a member. If there are shards, its replicas move to others first, and it leaves when it has none.
     *
     * @param member {@code host:port}
     * @return whether it was removed at once
     */
    public boolean remove(String member) {
        return !ask(MembershipProtocol.REMOVE, new NodeName(member)).draining();
    }

    /** {@return of how many shards a member has a replica} */
    public long replicas(String member) {
        return shards().stream().filter(shard -> shard.nodes().contains(member)).count();
    }

    /**
     * {@return whether the leader says that a node is no member; false while none can be reached}
     *
     * <p>What other nodes know does not count: one that joins knows of no members, and one that has left counts itself.
     *
     * @param member {@code host:port}
     */
    public boolean hasLeft(String member) {
        for (PeerId node : nodes()) {
            try {
                var unused = askMember(node.toString(), MembershipProtocol.FIND, new NodeName(member));
                return false;
            } catch (ServiceException refusal) {
                if (String.valueOf(refusal.getMessage()).startsWith(Membership.NO_SUCH_NODE)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** {@return the shards that have data, and where their replicas are} */
    public List<ShardInfo> shards() {
        return ask(MembershipProtocol.SHARDS, new Empty()).shards();
    }

    /**
     * {@return writes that a member took without a leader, and that came too late to be applied; the first of them if
     * there are many}
     *
     * @param member {@code host:port}
     */
    public List<Item> handOffs(String member) {
        return askMember(member, HandOffProtocol.LIST, new Empty()).items();
    }

    /**
     * Decides about one of them.
     *
     * @param member that has it
     * @param apply whether it is written over what is there; else it is forgotten
     * @return whether the member had it
     */
    public boolean decide(String member, Item item, boolean apply) {
        return askMember(member, HandOffProtocol.DECIDE, new Decision(item.id(), apply))
                .done();
    }

    private <Q extends ControlMessage, R extends ControlMessage> R askMember(
            String member, ControlRpc<Q, R> rpc, Q request) {
        try {
            return control.ask(PeerId.parsePeer(member).getEndpoint(), rpc, request)
                    .join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof ServiceException refusal ? refusal : e;
        }
    }

    /** {@return what a node that was removed has taken without a leader, and the cluster never got; else null} */
    public static @Nullable List<Item> handOffsOfRemoved(Path data) throws IOException {
        Path root = NodeDirectory.of(data);
        NodeFile file = NodeFile.read(root);
        if (file == null || !file.state().isOut()) {
            return null;
        }
        Path store = NodeContext.handOffs(root);
        return Files.exists(store) ? HandOffStore.read(store, Integer.MAX_VALUE) : List.of();
    }

    /**
     * Has the data spread over at least so many shards, which takes a while. From then on, keys that are used together
     * have to lie in one slot.
     */
    public void divide(int shards) {
        var unused = ask(MembershipProtocol.DIVIDE, new SplitRequest(shards));
    }

    /**
     * Has the cluster go on without the nodes that do not answer; they never take part again.
     *
     * @param confirmed whether this is to be done; else it is only said what it would cost
     */
    public Loss recover(boolean confirmed) {
        return ask(RecoveryProtocol.RECOVER, new RecoverRequest(confirmed));
    }

    /**
     * Makes another region the primary one. Its nodes then begin to vote one after the other, and those of the former
     * one end it.
     */
    public void primary(String region) {
        var unused = ask(MembershipProtocol.PRIMARY, new PrimaryRegion(region));
    }

    @Override
    public void close() {
        network.close();
    }
}
