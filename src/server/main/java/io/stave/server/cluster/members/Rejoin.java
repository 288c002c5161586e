package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.RepairedStores;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.node.PeerMemory;
import io.stave.server.cluster.node.ShardDirectories;
import io.stave.server.cluster.node.StartHistory;
import io.stave.server.cluster.wire.CertificateAuthority;
import io.stave.server.cluster.wire.ControlPlane;
import io.stave.server.cluster.wire.NodeIdentity;
import io.stave.server.cluster.wire.PeerNetwork;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Makes a node that has lost acknowledged Raft state, for example because its directory was restored from an older copy
 * or repaired, rejoin its cluster as a new member at the same address. Its old data is set aside until it has received
 * everything from its peers.
 */
public final class Rejoin {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String OLD = "old";

    /** The files that the new member keeps. Pending hand-offs are still valid. */
    private static final Set<String> KEPT =
            Set.of("node", "authority.pem", "authority.key", "tokens", "handoff", OLD, NodeDirectory.FORGOTTEN);

    /** Running peers respond at once. The others are checked later, while the server runs. */
    private static final int TIMEOUT_MILLIS = 2_000;

    private Rejoin() {}

    /**
     * Asks the peers what they remember of this node, before it votes or serves requests.
     *
     * @return the node's identity from now on
     */
    public static NodeFile check(Path root, NodeFile node, CertificateAuthority authority, StartHistory run)
            throws IOException {
        if (!NodeDirectory.hasLostState(root) && node.state() == State.MEMBER) {
            ShardDirectories shards = new ShardDirectories(root);
            boolean complete = RepairedStores.recover(root, shards.list());
            List<String> responses =
                    askPeers(node, authority, new PeerMemory(root, node.self().toString(), run, Map::of));
            String forgotten = responses.stream()
                    .filter(response -> !response.isEmpty())
                    .findFirst()
                    .orElse("");
            if (!complete && peers(node).isEmpty()) {
                RepairedStores.acceptLoss(root, node.self(), shards);
            } else if (!complete && forgotten.isEmpty()) {
                requireMajority(responses.size(), node.members().size());
                forgotten = "a repair has dropped records that only its peers have";
            }
            if (!forgotten.isEmpty()) {
                LOG.log(Level.ERROR, "this node is rejoining the cluster as a new member because " + forgotten);
                NodeDirectory.markStateLost(root);
            }
        }
        return NodeDirectory.hasLostState(root) ? resetIdentity(root, node) : node;
    }

    /** Without a majority of peers the node could not rejoin, and its repaired data may be all that is left. */
    private static void requireMajority(int peers, int members) {
        int majority = members / 2 + 1;
        if (peers >= majority) {
            return;
        }
        String remedy = majority < members
                ? "it can rejoin only once " + majority + " of them respond, but " + peers + " did. Start them first"
                : "one node of two cannot admit it again. Run 'stave cluster recover' on the other node, then empty"
                        + " this node's directory and add it to the cluster";
        throw new ServiceException(
                Reason.UNAVAILABLE,
                "a repair has dropped records that only this node's peers have, and " + remedy + ". To run without"
                        + " those records, which only makes sense if the peers have lost them too, move the directory"
                        + " 'quarantine' out of the repaired store");
    }

    private static List<PeerId> peers(NodeFile node) {
        return node.members().stream().filter(one -> !one.equals(node.self())).toList();
    }

    /** Returns what each responding peer says that this node has lost; an empty string for nothing. */
    private static List<String> askPeers(NodeFile node, CertificateAuthority authority, PeerMemory memory)
            throws IOException {
        List<PeerId> peers = peers(node);
        if (peers.isEmpty()) {
            return List.of();
        }
        NodeIdentity identity = authority.issue(node.self().getIp(), node.epoch());
        try (PeerNetwork network = new PeerNetwork(null, identity.forClient())) {
            ControlPlane control = new ControlPlane(network);
            List<CompletableFuture<Optional<String>>> responses = peers.stream()
                    .map(other -> {
                        StateRequest request = new StateRequest(
                                Introduction.of(node), memory.messageFor(other.toString()), FeatureVersions.LATEST);
                        return control.ask(other.getEndpoint(), StateProtocol.STATE, request)
                                .thenApply(response ->
                                        Optional.of(memory.detectLostState(other.toString(), response.memory())))
                                .exceptionally(failure -> Optional.empty())
                                .completeOnTimeout(Optional.empty(), TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
                    })
                    .toList();
            return responses.stream()
                    .map(CompletableFuture::join)
                    .flatMap(Optional::stream)
                    .toList();
        }
    }

    /** Sets the data aside and picks a new id. After a crash, the next start repeats this. */
    private static NodeFile resetIdentity(Path root, NodeFile node) throws IOException {
        if (peers(node).isEmpty()) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, "this node has lost state, and knows no peer that has the data");
        }
        Path old = Files.createDirectories(root.resolve(OLD));
        try (DirectoryStream<Path> all = Files.newDirectoryStream(root)) {
            for (Path one : all) {
                if (!KEPT.contains(one.getFileName().toString())) {
                    Path to = old.resolve(one.getFileName());
                    Directories.delete(to);
                    DurableFiles.rename(one, to);
                }
            }
        }
        PeerId self = new PeerId(
                node.self().getEndpoint(), ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE));
        NodeFile next = new NodeFile(self, node.members(), "", State.JOINING, node.epochs());
        next.write(root);
        DurableFiles.delete(root.resolve(NodeDirectory.FORGOTTEN));
        return next;
    }

    public static boolean hasOldData(Path root) {
        return Files.exists(root.resolve(OLD));
    }

    /** Deletes the old data, once the node has caught up. */
    public static void deleteOldData(Path root) {
        try {
            Directories.delete(root.resolve(OLD));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
