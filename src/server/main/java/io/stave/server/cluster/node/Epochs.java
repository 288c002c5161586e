package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The cluster's history of forced recoveries ({@code stave cluster recover}). Each recovery removes the unreachable
 * nodes from the cluster and starts a new, numbered epoch.
 *
 * <p>If both sides of a network partition are recovered, their histories diverge and only one side may continue. The
 * first epoch in which they differ decides: the side that removed fewer nodes wins. Later epochs are ignored, so every
 * node reaches the same decision whenever the two sides reconnect.
 *
 * @param all the epochs, oldest first
 * @param led the last epoch known to have had a leader. A later one has no writes: it is an attempted recovery that did
 *     not reach all nodes
 */
public record Epochs(List<Epoch> all, long led) {

    /**
     * One recovery.
     *
     * @param number higher than all earlier ones
     * @param lost the ids of the dropped nodes, sorted
     */
    record Epoch(long number, List<String> lost) {

        Epoch {
            lost = lost.stream().sorted().toList(); // The first release lists them in join order.
        }

        /**
         * An empty list matches any: in an earlier release, nodes that joined later were not told which nodes were
         * lost.
         */
        private boolean matches(Epoch other) {
            return number == other.number && (lost.equals(other.lost) || lost.isEmpty() || other.lost.isEmpty());
        }
    }

    public static final Epochs NONE = new Epochs(List.of(), 0);

    /** The partition whose epoch sorts first survives. */
    private static final Comparator<Epoch> ORDER = Comparator.comparingInt(
                    (Epoch epoch) -> epoch.lost().size())
            .thenComparing(epoch -> String.join(",", epoch.lost()))
            .thenComparingLong(Epoch::number);

    /** The current epoch; 0 if there has never been a recovery. */
    public long number() {
        return all.isEmpty() ? 0 : all.get(all.size() - 1).number();
    }

    /** The members dropped at the start of the current epoch. */
    public List<PeerId> lost() {
        return all.isEmpty()
                ? List.of()
                : NodeFile.peers(all.get(all.size() - 1).lost());
    }

    /** The ids of the members dropped in any epoch. */
    public List<String> allLost() {
        return all.stream().flatMap(epoch -> epoch.lost().stream()).distinct().toList();
    }

    /** Appends an epoch that has not had a leader yet. */
    public Epochs with(long number, Collection<String> lost) {
        Epoch next = new Epoch(number, List.copyOf(lost));
        return new Epochs(Stream.concat(all.stream(), Stream.of(next)).toList(), led);
    }

    /** Marks the current epoch as having had a leader. */
    public Epochs withLeader() {
        return new Epochs(all, number());
    }

    /** The most advanced of several histories. */
    public static Epochs latest(Stream<Epochs> known) {
        return known.max(Comparator.comparingLong(Epochs::led).thenComparingLong(Epochs::number))
                .orElse(NONE);
    }

    private static int commonPrefixLength(List<Epoch> one, List<Epoch> other) {
        int count = 0;
        while (count < Math.min(one.size(), other.size()) && one.get(count).matches(other.get(count))) {
            count++;
        }
        return count;
    }

    private List<Epoch> epochsWithLeader() {
        return all.stream().filter(epoch -> epoch.number() <= led).toList();
    }

    /**
     * Whether a node with this history is on the losing side, given a peer's history.
     *
     * @param isMember whether the peer counts the node as a member
     */
    public boolean isSupersededBy(Epochs other, boolean isMember) {
        return completedBy(other).yieldsTo(other.completedBy(this), isMember);
    }

    /** The first release remembers only the last epoch, so the earlier ones are taken from the peer. */
    private Epochs completedBy(Epochs other) {
        long first = all.isEmpty() ? 0 : all.get(0).number();
        Stream<Epoch> before = other.all.stream().filter(epoch -> epoch.number() < first);
        return new Epochs(Stream.concat(before, all.stream()).toList(), led);
    }

    private boolean yieldsTo(Epochs other, boolean isMember) {
        if (commonPrefixLength(all, other.all) == other.all.size()) {
            return false; // The peer's history is a prefix of this one.
        }
        List<Epoch> own = epochsWithLeader();
        List<Epoch> others = other.epochsWithLeader();
        int parted = commonPrefixLength(own, others);
        if (parted == others.size()) {
            return false;
        }
        return parted == own.size() ? !isMember : ORDER.compare(own.get(parted), others.get(parted)) > 0;
    }

    /** These epochs, for a message to a peer. */
    public EpochInfo info() {
        return new EpochInfo(number(), NodeFile.names(lost()), this);
    }

    /** A peer's epochs. If it sent only its current one, the earlier ones are assumed to be those known here. */
    public Epochs fromPeer(EpochInfo peer) {
        if (peer.history() != null) {
            return peer.history();
        }
        long number = peer.number();
        List<Epoch> before =
                all.stream().filter(epoch -> epoch.number() < number).toList();
        return number == 0 ? NONE : new Epochs(before, number).with(number, peer.lost());
    }

    /** The file encoding: {@code 1=node,node;2=node}. */
    String encode() {
        return all.stream()
                .map(epoch -> epoch.number() + "=" + String.join(",", epoch.lost()))
                .collect(Collectors.joining(";"));
    }

    /** The inverse of {@link #encode}. */
    static Epochs decode(String text, long led) {
        List<Epoch> all = new ArrayList<>();
        for (String epoch : text.isEmpty() ? new String[0] : text.split(";", -1)) {
            int end = epoch.indexOf('=');
            String lost = epoch.substring(end + 1);
            all.add(new Epoch(
                    Long.parseLong(epoch.substring(0, end)), lost.isEmpty() ? List.of() : List.of(lost.split(","))));
        }
        return new Epochs(List.copyOf(all), led);
    }
}
