package io.stave.server.cluster.members;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.group.Forms;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.members.StateProtocol.Introduction;
import io.stave.server.cluster.members.StateProtocol.StateRequest;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.cluster.node.NodeFile;
import io.stave.server.cluster.node.NodeFile.State;
import io.stave.server.cluster.node.PeerMemory;
import io.stave.server.cluster.node.Run;
import io.stave.server.cluster.wire.Authority;
import io.stave.server.cluster.wire.Control;
import io.stave.server.cluster.wire.Identity;
import io.stave.server.cluster.wire.Network;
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
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Has a node that has forgotten something join its cluster as a new one, at the same address, which gets all data from
 * the others. Until it has, what it had stays beside that.
 */
public final class Rejoining {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String OLD = "old";

    /** What a new node has from the beginning; writes that wait for a leader are as good as before. */
    private static final Set<String> KEPT =
            Set.of("node", "authority.pem", "authority.key", "tokens", "handoff", OLD, NodeDirectory.FORGOTTEN);

    /** Nodes that answer do so at once; the others are asked again when the server runs. */
    private static final int PATIENCE_MILLIS = 2_000;

    private Rejoining() {}

    /**
     * Asks the others what they remember of a node that is being started, before it votes or answers.
     *
     * @return who the node is from now on
     */
    public static NodeFile check(Path root, NodeFile node, Authority authority, Run run) throws IOException {
        if (!NodeDirectory.hasForgotten(root) && node.state() == State.MEMBER) {
            String forgotten =
                    ask(node, authority, new PeerMemory(root, node.self().toString(), run, Map::of));
            if (!forgotten.isEmpty()) {
                LOG.log(Level.ERROR, "this node joins the cluster again as a new one, for " + forgotten);
                NodeDirectory.forget(root);
            }
        }
        return NodeDirectory.hasForgotten(root) ? begin(root, node) : node;
    }

    private static String ask(NodeFile node, Authority authority, PeerMemory memory) throws IOException {
        List<PeerId> others =
                node.members().stream().filter(one -> !one.equals(node.self())).toList();
        if (others.isEmpty()) {
            return "";
        }
        Identity identity = authority.issue(node.self().getIp(), node.epoch());
        try (Network network = new Network(null, identity.forClient())) {
            Control control = new Control(network);
            List<CompletableFuture<String>> answers = others.stream()
                    .map(other -> {
                        StateRequest request =
                                new StateRequest(Introduction.of(node), memory.tell(other.toString()), Forms.LATEST);
                        return control.ask(other.getEndpoint(), StateProtocol.STATE, request)
                                .thenApply(response -> memory.forgotten(other.toString(), response.memory()))
                                .exceptionally(failure -> "")
                                .completeOnTimeout("", PATIENCE_MILLIS, TimeUnit.MILLISECONDS);
                    })
                    .toList();
            return answers.stream()
                    .map(CompletableFuture::join)
                    .filter(forgotten -> !forgotten.isEmpty())
                    .findFirst()
                    .orElse("");
        }
    }

    /** Leaves the node with nothing but another name. If it ends in between, the next start does it again. */
    private static NodeFile begin(Path root, NodeFile node) throws IOException {
        if (node.members().stream().allMatch(one -> one.equals(node.self()))) {
            throw new ServiceException(
                    Reason.UNAVAILABLE, "this node has forgotten something, and knows no other that has the data");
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

    /** Deletes what the node had before, for it has all data by now. */
    public static void end(Path root) {
        try {
            Directories.delete(root.resolve(OLD));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
