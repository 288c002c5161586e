package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;

/** The layout of the cluster directory within a server's data directory, and the marker files in and next to it. */
public final class NodeDirectory {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String CLUSTER = "cluster";
    private static final String MARKER_DIRECTORY = ".marker";

    /** This file exists from when the node is found to have lost state until it can rejoin. */
    public static final String FORGOTTEN = "forgotten";

    private NodeDirectory() {}

    /** {@return the cluster directory within a data directory} */
    public static Path of(Path data) {
        return data.resolve(CLUSTER);
    }

    /** {@return whether a data directory belongs to a cluster node} */
    public static boolean isNode(Path data) {
        return Files.exists(of(data));
    }

    private static Path sibling(Path data, String suffix) {
        Path whole = data.toAbsolutePath().normalize();
        return whole.resolveSibling(whole.getFileName() + suffix);
    }

    /**
     * The marker file. It is outside the data directory so that it survives if that is lost or not mounted. The
     * packages provide a directory for it, because the server may not create files in {@code /var/lib}.
     */
    private static Path marker(Path data) {
        Path file = sibling(data, ".node");
        Path directory = sibling(data, MARKER_DIRECTORY);
        return Files.isDirectory(directory) && !Files.exists(file) ? directory.resolve("node") : file;
    }

    /** Writes the marker that says that a data directory belongs to a node. A failure is only logged. */
    public static void writeMarker(Path data, PeerId self) {
        try {
            String text = self.getEndpoint() + "\n";
            Path note = marker(data);
            if (!Files.exists(note) || !Files.readString(note).equals(text)) {
                Path unused = Files.writeString(note, text);
            }
        } catch (IOException e) {
            LOG.log(
                    Level.WARNING,
                    "cannot write " + marker(data)
                            + ", so if this node loses its disk, it may start as an empty standalone server; create the directory "
                            + sibling(data, MARKER_DIRECTORY) + " for the server's user: " + e);
        }
    }

    /**
     * Keeps a standalone server from starting on the empty directory of a node that has lost its data. Clients and load
     * balancers would mistake its responses for the cluster's.
     *
     * @throws IllegalStateException if the directory belonged to a node; the message says what to do
     */
    public static void requireNoLostNode(Path data) throws IOException {
        Path note = marker(data);
        if (!isNode(data) && !Files.exists(data.resolve("store")) && Files.exists(note)) {
            throw new IllegalStateException(data + " is empty, but used to hold the data of node "
                    + Files.readString(note).strip() + " of a cluster. If its disk is missing, mount it. If the data "
                    + "is lost, run 'stave cluster add' on another node and start this one with the invitation it "
                    + "prints. To start a standalone server without that data, delete " + note);
        }
    }

    /** The staging directory, which is renamed to the cluster directory when complete. */
    public static Path staging(Path data) {
        return data.resolve(CLUSTER + ".new");
    }

    /** Marks the node as having to rejoin at its next start. */
    public static void markStateLost(Path root) {
        try {
            DurableFiles.write(root.resolve(FORGOTTEN), "");
        } catch (IOException e) {
            LOG.log(
                    Level.WARNING,
                    "failed to mark this node for rejoining; its lost state will be detected again at the next start: "
                            + e);
        }
    }

    /** Whether the node has lost state and must rejoin. */
    public static boolean hasLostState(Path root) {
        return Files.exists(root.resolve(FORGOTTEN));
    }
}
