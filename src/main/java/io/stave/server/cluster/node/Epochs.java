package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * How the cluster has gone on without nodes that were lost, each time in another epoch. Two parts of it that did so
 * without each other tell by this which of them stays: that which lost fewer nodes when they parted. What comes later
 * changes nothing about it, so that all nodes of both parts come to the same answer whenever they meet.
 *
 * @param all the epochs, the earliest first
 * @param led the number of the last one in which a leader is known. In a later one nobody has written anything:
 *     somebody has tried to go on, and not all nodes have heard of it
 */
public record Epochs(List<Epoch> all, long led) {

    /**
     * One of them.
     *
     * @param number higher than those before
     * @param lost the names of the nodes without which it began, in the order of the alphabet
     */
    record Epoch(long number, List<String> lost) {

        Epoch {
            lost = lost.stream().sorted().toList(); // The first release has them in the order in which they joined.
        }

        /** Nodes that joined later did not hear who was lost, in an earlier release. */
        private boolean isLike(Epoch other) {
            return number == other.number && (lost.equals(other.lost) || lost.isEmpty() || other.lost.isEmpty());
        }
    }

    public static final Epochs NONE = new Epochs(List.of(), 0);

    /** The part with the lesser epoch stays. */
    private static final Comparator<Epoch> ORDER = Comparator.comparingInt(
                    (Epoch epoch) -> epoch.lost().size())
            .thenComparing(epoch -> String.join(",", epoch.lost()))
            .thenComparing(Epoch::number);

    /** The number of the present epoch; 0 if the cluster never had to go on without nodes. */
    public long number() {
        return all.isEmpty() ? 0 : all.get(all.size() - 1).number();
    }

    /** The members without which the present epoch began. */
    public List<PeerId> lost() {
        return all.isEmpty()
                ? List.of()
                : NodeFile.peers(all.get(all.size() - 1).lost());
    }

    /** The names of all members without which an epoch has begun. */
    public List<String> everLost() {
        return all.stream().flatMap(epoch -> epoch.lost().stream()).distinct().toList();
    }

    /** The same with another epoch, in which nobody has led yet. */
    public Epochs with(long number, Collection<String> lost) {
        Epoch next = new Epoch(number, List.copyOf(lost));
        return new Epochs(Stream.concat(all.stream(), Stream.of(next)).toList(), led);
    }

    /** The same when somebody leads in the present epoch. */
    public Epochs whenLed() {
        return new Epochs(all, number());
    }

    /** Of what several nodes know, that which has come furthest. */
    public static Epochs latest(Stream<Epochs> known) {
        return known.max(Comparator.comparingLong(Epochs::led).thenComparingLong(Epochs::number))
                .orElse(NONE);
    }

    /** How many epochs both have begun with. */
    private static int common(List<Epoch> one, List<Epoch> other) {
        int count = 0;
        while (count < Math.min(one.size(), other.size()) && one.get(count).isLike(other.get(count))) {
            count++;
        }
        return count;
    }

    private List<Epoch> thatWereLed() {
        return all.stream().filter(epoch -> epoch.number() <= led).toList();
    }

    /**
     * Whether a node with these epochs belongs to the part that does not stay, as it sees from another one.
     *
     * @param isMember whether the other one counts it among the members
     */
    public boolean areOver(Epochs other, boolean isMember) {
        return completedBy(other).giveWayTo(other.completedBy(this), isMember);
    }

    /** The first release remembers the last epoch alone. Those before it are taken to be what another node knows. */
    private Epochs completedBy(Epochs other) {
        long first = all.isEmpty() ? 0 : all.get(0).number();
        Stream<Epoch> before = other.all.stream().filter(epoch -> epoch.number() < first);
        return new Epochs(Stream.concat(before, all.stream()).toList(), led);
    }

    private boolean giveWayTo(Epochs other, boolean isMember) {
        if (common(all, other.all) == other.all.size()) {
            return false; // The other one knows nothing of which this one has not heard.
        }
        List<Epoch> own = thatWereLed();
        List<Epoch> others = other.thatWereLed();
        int parted = common(own, others);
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
    public Epochs heard(EpochInfo peer) {
        if (peer.history() != null) {
            return peer.history();
        }
        long number = peer.number();
        List<Epoch> before =
                all.stream().filter(epoch -> epoch.number() < number).toList();
        return number == 0 ? NONE : new Epochs(before, number).with(number, peer.lost());
    }

    /** As text for a file: {@code 1=node,node;2=node}. */
    String encode() {
        return all.stream()
                .map(epoch -> epoch.number() + "=" + String.join(",", epoch.lost()))
                .collect(Collectors.joining(";"));
    }

    /** Reads {@link #encode}. */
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
