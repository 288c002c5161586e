package io.stave.server.cluster;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.control.RecoveryProtocol;
import io.stave.server.cluster.control.RecoveryProtocol.Loss;
import io.stave.server.cluster.control.RecoveryProtocol.RecoverRequest;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.handoff.HandOffProtocol;
import io.stave.server.cluster.handoff.HandOffProtocol.Decision;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.LocalMembership;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.MembershipProtocol.NodeName;
import io.stave.server.cluster.members.MembershipProtocol.PrimaryRegion;
import io.stave.server.cluster.members.MembershipProtocol.SplitRequest;
import io.stave.server.cluster.members.StateProtocol;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlMessage;
import io.stave.server.cluster.wire.ControlMessage.Empty;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.ControlRpc;
import io.stave.server.cluster.wire.PeerNetwork;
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
 * The command line's client for cluster administration. It authenticates with the credentials in a node's data
 * directory, and falls back to other nodes if that one is down.
 */
public final class ClusterClient implements AutoCloseable {

    private final CertificateAuthority authority;
    private final NodeFile file;
    private final PeerNetwork network;
    private final ControlPlane control;

    /**
     * Reads a node's credentials and member list.
     *
     * @param data the server's data directory
     * @throws IOException if it belongs to no cluster, or cannot be read
     * @throws ServiceException if the node was removed from its cluster
     */
    public ClusterClient(Path data) throws IOException {
        Path root = NodeDirectory.of(data);
        NodeFile found = NodeFile.read(root);
        if (found == null) {
            throw new NoSuchFileException(
                    data.toString(), null, "not the directory of a cluster node; specify one with --data");
        }
        if (found.state().isOut()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "the node in " + data + " no longer belongs to its cluster; run this command on a current member");
        }
        this.file = found;
        this.authority = CertificateAuthority.read(root);
        this.network =
                new PeerNetwork(null, authority.issue(file.self().getIp()).forClient());
        this.control = new ControlPlane(network);
    }

    /** The directory's own node, followed by its known peers. */
    private List<PeerId> nodes() {
        List<PeerId> nodes = new ArrayList<>(file.members());
        nodes.remove(file.self());
        nodes.add(0, file.self());
        return nodes;
    }

    private <Q extends ControlMessage, R extends ControlMessage> R ask(ControlRpc<Q, R> rpc, Q request) {
        ServiceException last = new ServiceException(Reason.UNAVAILABLE, "the directory lists no nodes");
        for (PeerId node : nodes()) {
            try {
                return control.ask(node.getEndpoint(), rpc, request).join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof ServiceException refusal)) {
                    throw e;
                }
                last = refusal;
                if (refusal.getCause() == null) {
                    break; // it responded, and the other nodes would give the same error
                }
            }
        }
        throw last;
    }

    /** {@return the state of each member: the responding node first, then the others by name} */
    public List<MemberState> members() {
        return ask(StateProtocol.MEMBERS, new Empty()).members();
    }

    /** {@return an invitation for a new node, valid for one day} */
    public String invite() {
        return invite("");
    }

    /** The invitation's contact is the first node that responds, other than the one being replaced. */
    private String invite(String leaving) {
        PeerId contact = nodes().stream()
                .filter(node -> !node.toString().equals(leaving) && responds(node))
                .findFirst()
                .orElse(file.self());
        return Invitation.of(authority, contact, leaving, Instant.now()).toString();
    }

    private boolean responds(PeerId node) {
        return control.ask(node.getEndpoint(), StateProtocol.MEMBERS, new Empty())
                .handle((response, failure) -> failure == null)
                .join();
    }

    /**
     * {@return an invitation for a node that replaces a member, which is removed once the new node has the data}
     *
     * @param member {@code host:port}
     */
    public String inviteReplacement(String member) {
        return invite(ask(MembershipProtocol.FIND, new NodeName(member)).name());
    }

    /**
     * Removes a member. In a sharded cluster it is first drained of its replicas.
     *
     * @param member {@code host:port}
     * @return whether it was removed immediately
     */
    public boolean remove(String member) {
        return !ask(MembershipProtocol.REMOVE, new NodeName(member)).draining();
    }

    /** {@return the number of shard replicas on a member} */
    public long replicas(String member) {
        return shards().stream().filter(shard -> shard.nodes().contains(member)).count();
    }

    /**
     * {@return whether the leader reports that a node is not a member; false while no leader is reachable}
     *
     * <p>Other nodes' views are unreliable: a joining node knows no members, and a removed one still counts itself.
     *
     * @param member {@code host:port}
     */
    public boolean hasLeft(String member) {
        for (PeerId node : nodes()) {
            try {
                var unused = askMember(node.toString(), MembershipProtocol.FIND, new NodeName(member));
                return false;
            } catch (ServiceException refusal) {
                if (String.valueOf(refusal.getMessage()).startsWith(LocalMembership.NO_SUCH_NODE)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** {@return the data shards and the placement of their replicas} */
    public List<ShardInfo> shards() {
        return ask(MembershipProtocol.SHARDS, new Empty()).shards();
    }

    /**
     * {@return the first page of a member's rejected hand-offs}
     *
     * @param member {@code host:port}
     */
    public List<Item> handOffs(String member) {
        return askMember(member, HandOffProtocol.LIST, new Empty()).items();
    }

    /**
     * Resolves a rejected hand-off.
     *
     * @param member the node that holds it
     * @param apply whether to overwrite the key's current value; otherwise the hand-off is dropped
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

    /** {@return the undelivered hand-offs of a removed node; null if the directory is not that of a removed node} */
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
     * Starts splitting the data into at least this many shards. From then on, keys that are used together must be in
     * the same slot.
     */
    public void split(int shards) {
        var unused = ask(MembershipProtocol.SPLIT, new SplitRequest(shards));
    }

    /**
     * Recovers from a loss of quorum by permanently dropping the nodes that do not respond.
     *
     * @param confirmed false for a dry run, which only reports what would be lost
     */
    public Loss recover(boolean confirmed) {
        return ask(RecoveryProtocol.RECOVER, new RecoverRequest(confirmed));
    }

    /**
     * Changes the primary region. Its nodes are promoted to voters one at a time, and those of the former region
     * demoted.
     */
    public void primary(String region) {
        var unused = ask(MembershipProtocol.PRIMARY, new PrimaryRegion(region));
    }

    @Override
    public void close() {
        network.close();
    }
}
