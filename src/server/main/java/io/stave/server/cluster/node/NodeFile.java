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
 * A node's identity and membership state, stored in {@link Properties} format in the file {@code node} of its cluster
 * directory.
 *
 * @param self its id, {@code host:port:incarnation}. Every join picks a new incarnation, so that a node that has lost
 *     its disk cannot vote under its former id
 * @param members the members it knows
 * @param replaced the member to remove once this node has joined; empty if none
 * @param epochs the history of recoveries
 */
public record NodeFile(PeerId self, List<PeerId> members, String replaced, State state, Epochs epochs) {

    /** A node's membership lifecycle. */
    public enum State {
        JOINING,
        MEMBER,
        REMOVED,
        /** Dropped by a recovery. */
        LEFT_BEHIND;

        /** Whether the node is permanently out of the cluster. */
        public boolean isOut() {
            return this == REMOVED || this == LEFT_BEHIND;
        }

        /** Why the node is out, and what to do about it. */
        public String reason() {
            return (this == LEFT_BEHIND
                            ? "the cluster was recovered without this node, which was lost or unreachable during "
                                    + "'stave cluster recover'; this node"
                            : "this node was removed from the cluster and")
                    + " no longer serves requests. To rejoin from this machine, stop the server and start it with --join "
                    + "and an empty --data";
        }
    }

    public NodeFile(PeerId self, List<PeerId> members, String replaced, State state) {
        this(self, members, replaced, state, Epochs.NONE);
    }

    static {
        // JRaft reads this when its first class loads, which happens here. By default it would pool up to 256 large
        // message buffers per thread.
        System.setProperty("jraft.max_collector_size_per_thread", "0");
    }

    private static final String NAME = "node";
    private static final String FORMAT = "1";
    private static final int MAX_PORT = 65_535;

    /**
     * Reads the node file in a directory; returns null if there is none, so that the node is in no cluster.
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
            if (FORMAT.equals(lines.getProperty("form")) && self != null) {
                return new NodeFile(
                        self,
                        peers(Arrays.asList(lines.getProperty("members", "").split(","))),
                        lines.getProperty("replaces", ""),
                        State.valueOf(lines.getProperty("state", State.MEMBER.name())),
                        epochs(lines));
            }
        } catch (IllegalArgumentException e) {
            // An unknown state or a malformed number; reported below.
        }
        throw new IOException(file + " is damaged, or was written by a newer release");
    }

    private static Epochs epochs(Properties lines) {
        String last = lines.getProperty("epoch", "0");
        // Earlier releases write only the last epoch.
        return last.equals("0")
                ? Epochs.NONE
                : Epochs.decode(
                        lines.getProperty("epochs", last + "=" + lines.getProperty("lost", "")),
                        Long.parseLong(lines.getProperty("led", last)));
    }

    /** Parses {@code host:port} or a node id; null if it is neither. */
    static @Nullable PeerId peer(String name) {
        return PeerId.parsePeer(name);
    }

    /** Parses {@code host:port}; null if malformed. */
    public static @Nullable PeerId address(String address) {
        PeerId peer = address.matches("\\S+") ? peer(address) : null;
        return peer == null || peer.getPort() < 1 || peer.getPort() > MAX_PORT || peer.getIdx() != 0 ? null : peer;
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

    /** The current epoch; 0 if there has never been a recovery. */
    public long epoch() {
        return epochs.number();
    }

    public NodeFile with(List<PeerId> known, State now) {
        return new NodeFile(self, known, now == State.JOINING ? replaced : "", now, epochs);
    }

    public NodeFile with(List<PeerId> known, Epochs now) {
        return new NodeFile(self, known, replaced, state, now);
    }

    /** Writes the file atomically. */
    public void write(Path directory) throws IOException {
        String text = "form = " + FORMAT + "\nname = " + self + "\nmembers = "
                + members.stream().map(PeerId::toString).collect(Collectors.joining(",")) + "\nreplaces = " + replaced
                + "\nstate = " + state + "\n"
                + (epoch() == 0
                        ? ""
                        : "epoch = " + epoch() + "\nlost = " + String.join(",", names(epochs.lost())) + "\nepochs = "
                                + epochs.encode() + "\nled = " + epochs.led() + "\n");
        DurableFiles.write(directory.resolve(NAME), text);
    }
}
