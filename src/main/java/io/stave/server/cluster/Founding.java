package io.stave.server.cluster;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.Stave;
import io.stave.engine.io.DurableFiles;
import io.stave.server.backup.PrivateDirectory;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.group.GroupContext;
import io.stave.server.cluster.group.LogStore;
import io.stave.server.cluster.group.Member;
import io.stave.server.cluster.group.NodeContext;
import io.stave.server.cluster.group.ReplicaMachine;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.machine.Machine;
import io.stave.server.cluster.members.Invitation;
import io.stave.server.cluster.members.MembershipProtocol;
import io.stave.server.cluster.members.MembershipProtocol.JoinRequest;
import io.stave.server.cluster.members.MembershipProtocol.JoinResponse;
import io.stave.server.cluster.node.Epochs;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.route.Regions;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Network;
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
 * Makes what a node needs before it is started for the first time: in the server's data directory a directory
 * {@code cluster}, which is there whole or not at all.
 */
public final class Founding {

    /** Where nodes listen for each other, if nobody says otherwise. */
    public static final int PORT = 7380;

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int PORTS_TRIED = 100;
    private static final Duration PATIENCE = Duration.ofMinutes(1);
    private static final Duration PAUSE = Duration.ofMillis(500);

    private Founding() {}

    /**
     * Founds a cluster of one node, whom others may join. What a server on one machine has stored moves in.
     *
     * @param address where the others will reach this node, {@code host:port}
     * @return what to give to a node that is to join
     * @throws IllegalStateException if the directory has a part of a cluster already
     */
    public static String found(Path data, String address) throws IOException, InterruptedException {
        PeerId self = newMember(address);
        Path next = begin(data);
        Authority authority = Authority.create();
        authority.write(next);
        Path single = data.resolve("store");
        if (Files.exists(single)) {
            // Its files are links, so that the single store stays whole until all is done.
            try (Stave store = Stave.open(single)) {
                var unused = store.checkpoint(ReplicaMachine.data(next));
                ReplicaChanges.takeOver(store, ReplicaMachine.data(next));
            }
        }
        // The engine writes the members as entry 1, and cuts it off only if the data is ahead of it.
        long last = Math.max(2, ReplicaState.adopt(ReplicaMachine.data(next), Regions.KEY));
        NodeContext node = NodeContext.of(next, Runnable::run, Machine.of(next), Map.of(), "");
        try (LogStore unused = node.log()) {
            Member.found(
                    GroupContext.of(GroupContext.HOME, next, self, node, () -> {}),
                    new Configuration(List.of(self)),
                    last);
        }
        end(data, next, new NodeFile(self, List.of(self), "", State.MEMBER));
        Directories.delete(single);
        // It would keep the files that merges replace.
        Directories.delete(data.resolve("checkpoint"));
        return Invitation.of(authority, self, "", Instant.now()).toString();
    }

    /**
     * Prepares a node that joins a cluster; it is a member some time after it was started.
     *
     * @param word what {@link #found} or {@code stave cluster add} has returned
     * @param address where the others will reach this node; null for the address from which it reaches them, and a free
     *     port
     * @throws ServiceException if the cluster does not answer, or refuses
     * @throws IllegalArgumentException if the word or the address is none
     */
    public static void join(Path data, String word, @Nullable String address) throws IOException {
        Invitation invitation = Invitation.parse(word);
        PeerId chosen = address == null ? null : newMember(address);
        if (address != null) {
            requireFree(address);
        }
        JoinResponse answer;
        PeerId self;
        try (Network network = new Network(null, invitation.forClient())) {
            answer = ask(new Control(network), invitation);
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
        Path next = begin(data);
        Authority.of(decoder.decode(answer.certificate()), decoder.decode(answer.key()))
                .write(next);
        end(
                data,
                next,
                new NodeFile(
                        self,
                        NodeFile.peers(answer.members()),
                        answer.replaces(),
                        State.JOINING,
                        Epochs.NONE.heard(answer.epoch())));
    }

    /** All nodes may be started together, so that the other one may need a while. */
    private static JoinResponse ask(Control control, Invitation invitation) {
        JoinRequest request = new JoinRequest(Base64.getEncoder().encodeToString(invitation.secret()), Forms.LATEST);
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        boolean waiting = false;
        while (true) {
            try {
                return control.ask(invitation.member().getEndpoint(), MembershipProtocol.JOIN, request)
                        .join();
            } catch (CompletionException e) {
                if (!(e.getCause() instanceof ServiceException refusal)
                        || refusal.getCause() == null // it has answered
                        || System.nanoTime() - deadline > 0) {
                    throw e;
                }
                if (!waiting) {
                    waiting = true;
                    LOG.log(Level.INFO, "waiting for the cluster: " + refusal.getMessage());
                }
                LockSupport.parkNanos(PAUSE.toNanos());
            }
        }
    }

    /**
     * Checks that a node can listen at an address, as long as another can still be chosen: a node keeps its address.
     *
     * @throws IllegalArgumentException if it cannot
     */
    public static void requireFree(String address) {
        PeerId peer = newMember(address);
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(Network.listeningAt(peer.getEndpoint()));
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
                    "a node's address is host:port, the way the other nodes reach it, and not '" + address + "'");
        }
        return new PeerId(peer.getEndpoint(), ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE));
    }

    /** On one machine each node needs a port of its own, and several may be looking for one at this moment. */
    private static String freeAddress(InetSocketAddress local) throws IOException {
        InetAddress host = local.getAddress();
        // Processes that were started together have different numbers.
        int first = host.isLoopbackAddress() ? (int) (ProcessHandle.current().pid() % PORTS_TRIED) : 0;
        for (int i = 0; i < PORTS_TRIED; i++) {
            int port = PORT + (first + i) % PORTS_TRIED;
            try (ServerSocket socket = new ServerSocket(port, 1, host)) {
                String address = host.getHostAddress();
                return (host instanceof Inet6Address ? "[" + address + "]" : address) + ":" + socket.getLocalPort();
            } catch (IOException e) {
                // Another node has it.
            }
        }
        throw new IOException("no port from " + PORT + " on is free; choose one with --cluster-address");
    }

    private static Path begin(Path data) throws IOException {
        if (NodeDirectory.isNode(data)) {
            throw new IllegalStateException(
                    data + " belongs to a node of a cluster already; start it with 'stave serve " + "--data " + data
                            + "', or take another directory");
        }
        Path next = NodeDirectory.next(data);
        Directories.delete(next);
        return PrivateDirectory.create(next);
    }

    private static void end(Path data, Path next, NodeFile node) throws IOException {
        node.write(next);
        DurableFiles.rename(next, NodeDirectory.of(data));
        NodeDirectory.note(data, node.self());
    }
}
