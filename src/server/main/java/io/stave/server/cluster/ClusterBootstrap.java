package io.stave.server.cluster;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.Stave;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.io.PrivateDirectory;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.GroupMembers;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.RaftLogStore;
import io.stave.server.cluster.group.RaftMember;
import io.stave.server.cluster.group.ReplicaStateMachine;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.MembershipProtocol.JoinRequest;
import io.stave.server.cluster.members.MembershipProtocol.JoinResponse;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.replica.ReplicaChanges;
import io.stave.server.replica.ReplicaState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Prepares a node for its first start, by creating a cluster or joining one. It atomically creates the {@code cluster}
 * directory within the server's data directory.
 */
public final class ClusterBootstrap {

    /** The default port for traffic between nodes. */
    public static final int PORT = 7380;

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int PORT_RANGE = 100;
    private static final Duration JOIN_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    private ClusterBootstrap() {}

    /**
     * Creates a single-node cluster that other nodes can join. Any existing standalone data is moved into it.
     *
     * @param address this node's peer address, {@code host:port}
     * @return an invitation for a new node
     * @throws IllegalStateException if the directory already belongs to a cluster
     */
    @SuppressWarnings("try") // the log store only has to be closed
    public static String create(Path data, String address) throws IOException, InterruptedException {
        UnsafeAccess.require();
        PeerId self = newMember(address);
        Path next = stage(data);
        CertificateAuthority authority = CertificateAuthority.create();
        authority.write(next);
        Path single = data.resolve("store");
        if (Files.exists(single)) {
            // The checkpoint uses hard links, so the standalone store stays intact until the end.
            try (Stave store = Stave.open(single)) {
                var unused = store.checkpoint(ReplicaStateMachine.data(next));
                ReplicaChanges.takeOver(store, ReplicaStateMachine.data(next));
            }
        }
        // JRaft writes the configuration as entry 1, and compacts it only if the data is ahead of it.
        long last = Math.max(2, ReplicaState.adopt(ReplicaStateMachine.data(next), Regions.KEY));
        NodeContext node = NodeContext.of(next, Runnable::run, NodeHost.of(next), Map.of(), "");
        try (RaftLogStore unused = node.log()) {
            RaftMember.bootstrap(
                    GroupContext.of(GroupContext.HOME, next, self, node, () -> {}), GroupMembers.alone(self), last);
        }
        commit(data, next, new NodeFile(self, List.of(self), "", State.MEMBER));
        Directories.delete(single);
        // It would pin the files that merges replace.
        Directories.delete(data.resolve("checkpoint"));
        return Invitation.of(authority, self, "", Instant.now()).toString();
    }

    /**
     * Prepares a node to join a cluster. It becomes a member some time after it is started.
     *
     * @param word the invitation from {@link #create} or {@code stave cluster add}
     * @param address this node's peer address; null for the local address that reaches the cluster, with a free port
     * @throws ServiceException if the cluster does not respond, or rejects the node
     * @throws IllegalArgumentException if the invitation or the address is invalid
     */
    public static void join(Path data, String word, @Nullable String address) throws IOException {
        UnsafeAccess.require();
        Invitation invitation = Invitation.parse(word);
        PeerId chosen = address == null ? null : newMember(address);
        if (address != null) {
            requireFree(address);
        }
        JoinResponse response;
        PeerId self;
        try (PeerNetwork network = new PeerNetwork(null, invitation.forClient())) {
            response = requestJoin(new ControlPlane(network), invitation);
            self = chosen != null
                    ? chosen
                    : newMember(freeAddress(
                            (InetSocketAddress) network.link(invitation.member().getEndpoint())
                                    .ready()
                                    .join()
                                    .localAddress()));
        } catch (CompletionException e) {
            throw e.getCause() instanceof ServiceException refusal ? refusal : e;
        }
        Base64.Decoder decoder = Base64.getDecoder();
        Path next = stage(data);
        CertificateAuthority.of(decoder.decode(response.certificate()), decoder.decode(response.key()))
                .write(next);
        commit(
                data,
                next,
                new NodeFile(
                        self,
                        NodeFile.peers(response.members()),
                        response.replaces(),
                        State.JOINING,
                        Epochs.NONE.fromPeer(response.epoch())));
    }

    /** Retries, because all nodes may be starting at the same time. */
    private static JoinResponse requestJoin(ControlPlane control, Invitation invitation) {
        JoinRequest request =
                new JoinRequest(Base64.getEncoder().encodeToString(invitation.secret()), FeatureVersions.LATEST);
        long deadline = System.nanoTime() + JOIN_TIMEOUT.toNanos();
        boolean waiting = false;
        while (true) {
            try {
                return control.ask(invitation.member().getEndpoint(), MembershipProtocol.JOIN, request)
                        .join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof ServiceException refusal)
                        || refusal.getCause() == null // it responded
                        || System.nanoTime() - deadline > 0) {
                    throw e;
                }
                if (!waiting) {
                    waiting = true;
                    LOG.log(Level.INFO, "waiting for the cluster: " + refusal.getMessage());
                }
                LockSupport.parkNanos(RETRY_DELAY.toNanos());
            }
        }
    }

    /**
     * Checks that a node can listen on an address. This must happen up front, because a node's address is permanent.
     *
     * @throws IllegalArgumentException if it cannot
     */
    public static void requireFree(String address) {
        PeerId peer = newMember(address);
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(PeerNetwork.bindAddress(peer.getEndpoint()));
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    "a node cannot listen on " + address + ": " + e.getMessage()
                            + "; --cluster-address takes an address of this machine, and a port that is free",
                    e);
        }
    }

    private static PeerId newMember(String address) {
        PeerId peer = NodeFile.address(address);
        if (peer == null || peer.getIp().equals("0.0.0.0")) {
            throw new IllegalArgumentException(
                    "a node's address must be the host:port at which its peers reach it, got '" + address + "'");
        }
        return new PeerId(peer.getEndpoint(), ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE));
    }

    /** Nodes on one machine need distinct ports, and several may be looking for one concurrently. */
    private static String freeAddress(InetSocketAddress local) throws IOException {
        InetAddress host = local.getAddress();
        // The process id spreads out nodes that start together.
        int first = host.isLoopbackAddress() ? (int) (ProcessHandle.current().pid() % PORT_RANGE) : 0;
        for (int i = 0; i < PORT_RANGE; i++) {
            int port = PORT + (first + i) % PORT_RANGE;
            try (ServerSocket socket = new ServerSocket(port, 1, host)) {
                String address = host.getHostAddress();
                return (host instanceof Inet6Address ? "[" + address + "]" : address) + ":" + socket.getLocalPort();
            } catch (IOException e) {
                // In use; try the next port.
            }
        }
        throw new IOException("no free port found from " + PORT + " upwards; choose one with --cluster-address");
    }

    private static Path stage(Path data) throws IOException {
        if (NodeDirectory.isNode(data)) {
            throw new IllegalStateException(
                    data + " already belongs to a cluster node; start it with 'stave serve --data " + data
                            + "', or use another directory");
        }
        Path next = NodeDirectory.staging(data);
        Directories.delete(next);
        return PrivateDirectory.create(next);
    }

    private static void commit(Path data, Path next, NodeFile node) throws IOException {
        node.write(next);
        DurableFiles.rename(next, NodeDirectory.of(data));
        NodeDirectory.writeMarker(data, node.self());
    }
}
