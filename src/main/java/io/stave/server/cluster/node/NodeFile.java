package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Who a node is in its cluster, in the file {@code node} beside its log and data: lines as {@link Properties} have
 * them.
 *
 * @param self its name: {@code host:port:incarnation}. Whoever joins gets another incarnation, so that a node that has
 *     lost its disk does not vote in the name of the one that it was
 * @param members whom it knows
 * @param replaced the member that is to leave when this one is in; empty if none
 * @param state how far it has come
 * @param epochs how the cluster has gone on without nodes that were lost
 */
public record NodeFile(PeerId self, List<PeerId> members, String replaced, State state, Epochs epochs) {

    /** From the first start to the last. */
    public enum State {
        JOINING,
        MEMBER,
        REMOVED,
        /** The cluster has gone on without it. */
        LEFT_BEHIND;

        /** Whether the node never takes part again. */
        public boolean isOut() {
            return this == REMOVED || this == LEFT_BEHIND;
        }

        /** Why it does not, and what to do. */
        public String reason() {
            return (this == LEFT_BEHIND
                            ? "the cluster has gone on without this node, which was lost or could not be reached, by "
                                    + "'stave cluster recover'; this node"
                            : "this node was removed from the cluster and")
                    + " serves nobody any more. To have this machine join again, end the server and start it with --join "
                    + "and an empty --data";
        }
    }

    public NodeFile(PeerId self, List<PeerId> members, String replaced, State state) {
        this(self, members, replaced, state, Epochs.NONE);
    }

    static {
        // The engine reads this with its first class, which is needed here. It would keep the memory of up to 256 long
        // messages for each of its threads.
        System.setProperty("jraft.max_collector_size_per_thread", "0");
    }

    private static final String NAME = "node";
    private static final String FORM = "1";
    private static final int MOST_PORT = 65_535;

    /**
     * Reads the file of a directory; null if there is none, for the node is in no cluster.
     *
     * @throws IOException if it cannot be read
     */
    public static @Nullable NodeFile read(Path directory) throws IOException {
        Path file = directory.resolve(NAME);
        if (!Files.exists(file)) {
            return null;
        }
        Properties lines = new Properties();
        try (Reader reader = Files.newBufferedReader(file, StandardCharsets.UTF_8)) {
            lines.load(reader);
            PeerId self = peer(lines.getProperty("name", ""));
            if (FORM.equals(lines.getProperty("form")) && self != null) {
                return new NodeFile(
                        self,
                        peers(Arrays.asList(lines.getProperty("members", "").split(","))),
                        lines.getProperty("replaces", ""),
                        State.valueOf(lines.getProperty("state", State.MEMBER.name())),
                        epochs(lines));
            }
        } catch (IllegalArgumentException e) {
            // Another state, or no number.
        }
        throw new IOException(file + " is damaged, or of a newer release");
    }

    private static Epochs epochs(Properties lines) {
        String last = lines.getProperty("epoch", "0");
        // Earlier releases write the last one alone.
        return last.equals("0")
                ? Epochs.NONE
                : Epochs.decode(
                        lines.getProperty("epochs", last + "=" + lines.getProperty("lost", "")),
                        Long.parseLong(lines.getProperty("led", last)));
    }

    /** Reads {@code host:port}, or the name of a node; null if it is neither. */
    static @Nullable PeerId peer(String name) {
        return PeerId.parsePeer(name);
    }

    /** Reads {@code host:port}; null if it is none. */
    public static @Nullable PeerId address(String address) {
        PeerId peer = address.matches("\\S+") ? peer(address) : null;
        return peer == null || peer.getPort() < 1 || peer.getPort() > MOST_PORT || peer.getIdx() != 0 ? null : peer;
    }

    public static List<PeerId> peers(List<String> names) {
        return names.stream()
                .filter(name -> !name.isEmpty())
                .map(PeerId::parsePeer)
                .toList();
    }

    public static List<String> names(List<PeerId> peers) {
        return peers.stream().map(PeerId::toString).toList();
    }

    /** The number of the present epoch; 0 if the cluster never had to go on without nodes. */
    public long epoch() {
        return epochs.number();
    }

    public NodeFile with(List<PeerId> known, State now) {
        return new NodeFile(self, known, now == State.JOINING ? replaced : "", now, epochs);
    }

    public NodeFile with(List<PeerId> known, Epochs now) {
        return new NodeFile(self, known, replaced, state, now);
    }

    /** Writes the file in one step. */
    public void write(Path directory) throws IOException {
        String text = "form = " + FORM + "\nname = " + self + "\nmembers = "
                + members.stream().map(PeerId::toString).collect(Collectors.joining(",")) + "\nreplaces = " + replaced
                + "\nstate = " + state + "\n"
                + (epoch() == 0
                        ? ""
                        : "epoch = " + epoch() + "\nlost = " + String.join(",", names(epochs.lost())) + "\nepochs = "
                                + epochs.encode() + "\nled = " + epochs.led() + "\n");
        DurableFiles.write(directory.resolve(NAME), text);
    }
}
