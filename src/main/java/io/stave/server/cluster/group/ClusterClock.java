package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * The time of the cluster: the median of its members' clocks, so that one that is wrong, or jumps, lets no key expire
 * too early. Of an even number of clocks it is the earlier of the two in the middle: with two members, that of the one
 * that is behind. A clock that agrees with that is used as it is. Between two looks at the others time goes on by this
 * machine's monotonic clock.
 */
public final class ClusterClock {

    /** So often a majority may be missing; then those that are known have to do. */
    private static final int PATIENCE = 10;

    private static final long LONGEST_ROUND_TRIP_MILLIS = 500;

    /** How exactly the clocks of others are known, at the worst. */
    private static final long TOLERANCE_MILLIS = LONGEST_ROUND_TRIP_MILLIS / 2;

    /** A clock that is wrong by more is in the log. */
    private static final long MOST_WRONG_MILLIS = 1_000;

    private static final Logger LOG = System.getLogger("io.stave");

    private final LongSupplier wall;
    private final LongSupplier nanos;

    /** How far the clock of each member is ahead of this machine's monotonic one, in milliseconds. */
    private final Map<PeerId, Long> offsets = new ConcurrentHashMap<>();

    private volatile long offset;
    private volatile boolean known;
    private int missing;

    /** The members whose clocks are wrong, for the thread that checks them. */
    private final Set<PeerId> wrong = new HashSet<>();

    /**
     * Creates it.
     *
     * @param wall the clock of this machine, in milliseconds since 1970
     * @param nanos its monotonic one
     */
    ClusterClock(LongSupplier wall, LongSupplier nanos) {
        this.wall = wall;
        this.nanos = nanos;
    }

    private long monotonic() {
        return nanos.getAsLong() / 1_000_000;
    }

    /** Whether enough clocks are known to say what time it is. Until then this node's own has to do for reads. */
    public boolean isKnown() {
        return known;
    }

    /** The time, in milliseconds since 1970. */
    public long millis() {
        return known ? monotonic() + offset : wall.getAsLong();
    }

    /** What this machine's clock says, which may be wrong. */
    public long own() {
        return wall.getAsLong();
    }

    /** A member has just said what its clock says, in an answer that took so long. */
    public void heard(PeerId member, long millis, long roundTripMillis) {
        if (roundTripMillis <= LONGEST_ROUND_TRIP_MILLIS) {
            offsets.put(member, millis + roundTripMillis / 2 - monotonic());
        }
    }

    /** Sets the time by what is known of the members. Those that do not answer any more count as they did. */
    public synchronized void decide(PeerId self, Collection<PeerId> members) {
        if (members.isEmpty()) {
            return;
        }
        long own = wall.getAsLong() - monotonic();
        offsets.put(self, own);
        offsets.keySet().removeIf(member -> !member.equals(self) && !members.contains(member));
        List<Long> clocks = offsets.values().stream().sorted().toList();
        if (clocks.size() >= members.size() / 2 + 1 || known || ++missing >= PATIENCE) {
            long median = clocks.get((clocks.size() - 1) / 2);
            offset = Math.abs(own - median) <= TOLERANCE_MILLIS ? own : median;
            known = true;
        }
    }

    /** By how many milliseconds the clock of a member is ahead; 0 if that is not known. */
    public long ahead(PeerId member) {
        Long clock = offsets.get(member);
        return clock == null || !known ? 0 : clock - offset;
    }

    /** Says in the log whose clock is wrong, once. */
    public void check(List<PeerId> members) {
        wrong.retainAll(members);
        for (PeerId member : members) {
            long ahead = ahead(member);
            if (Math.abs(ahead) <= MOST_WRONG_MILLIS) {
                wrong.remove(member);
            } else if (wrong.add(member)) {
                LOG.log(
                        Level.WARNING,
                        "the clock of " + member.getEndpoint() + " is " + Math.abs(ahead) + " ms "
                                + (ahead > 0 ? "ahead of" : "behind") + " the cluster's time: set it, best by NTP");
            }
        }
    }
}
