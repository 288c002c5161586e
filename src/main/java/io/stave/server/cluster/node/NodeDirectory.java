package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;

/** Where a server's data directory has what belongs to a cluster, and what is noted there and beside it. */
public final class NodeDirectory {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String CLUSTER = "cluster";

    /** This file is there from when the node is found to have forgotten something until it can join again. */
    public static final String FORGOTTEN = "forgotten";

    private NodeDirectory() {}

    /** {@return where a server's data directory has what belongs to a cluster} */
    public static Path of(Path data) {
        return data.resolve(CLUSTER);
    }

    /** {@return whether a server's data directory belongs to a node of a cluster} */
    public static boolean isNode(Path data) {
        return Files.exists(of(data));
    }

    /** Beside a data directory: what is left to know of its node when the directory is lost, or its disk not there. */
    private static Path note(Path data) {
        Path whole = data.toAbsolutePath().normalize();
        return whole.resolveSibling(whole.getFileName() + ".node");
    }

    /**
     * Notes beside a data directory that it belongs to a node. Where that cannot be written, nothing is known later.
     */
    public static void note(Path data, PeerId self) {
        try {
            String text = self.getEndpoint() + "\n";
            Path note = note(data);
            if (!Files.exists(note) || !Files.readString(note).equals(text)) {
                Path unused = Files.writeString(note, text);
            }
        } catch (IOException e) {
            LOG.log(Level.DEBUG, "there is no note beside " + data + " that it belongs to a node", e);
        }
    }

    /**
     * Checks that no node has lost its data, before a server on its own begins with an empty directory there: clients
     * and load balancers that know the node would take its answers for those of the cluster.
     *
     * @throws IllegalStateException if one has, with a sentence that says what to do
     */
    public static void requireNoLostNode(Path data) throws IOException {
        Path note = note(data);
        if (!isNode(data) && !Files.exists(data.resolve("store")) && Files.exists(note)) {
            throw new IllegalStateException(data + " is empty, and had the data of the node "
                    + Files.readString(note).strip() + " of a cluster. If its disk is missing, mount it. If the data "
                    + "is lost, call 'stave cluster add' where another node runs, and start this one with what that "
                    + "prints. For a server on its own, without that data, delete " + note);
        }
    }

    /** What becomes the directory when it is whole. */
    public static Path next(Path data) {
        return data.resolve(CLUSTER + ".new");
    }

    /** Notes that the node is to join again at its next start. */
    public static void forget(Path root) {
        try {
            DurableFiles.write(root.resolve(FORGOTTEN), "");
        } catch (IOException e) {
            LOG.log(Level.WARNING, "the next start will have to find out again: " + e);
        }
    }

    /** Whether the node has forgotten something, and is to join again. */
    public static boolean hasForgotten(Path root) {
        return Files.exists(root.resolve(FORGOTTEN));
    }
}
