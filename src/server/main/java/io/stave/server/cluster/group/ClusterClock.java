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
 * The cluster's wall clock: the median of its members' clocks, so that one wrong or jumping clock cannot expire keys
 * early. With an even number of clocks it takes the earlier of the middle two. If the local clock agrees with the
 * median, it is used as is. Between samples, time advances with the local monotonic clock.
 */
public final class ClusterClock {

    /** After this many updates without a quorum of clocks, the known ones are used. */
    private static final int MAX_ROUNDS_WITHOUT_QUORUM = 10;

    private static final long MAX_ROUND_TRIP_MILLIS = 500;

    /** The worst-case error of a peer's clock sample. */
    private static final long TOLERANCE_MILLIS = MAX_ROUND_TRIP_MILLIS / 2;

    /** A larger skew is logged. */
    private static final long SKEW_WARNING_MILLIS = 1_000;

    private static final Logger LOG = System.getLogger("io.stave");

    private final LongSupplier wall;
    private final LongSupplier nanos;

    /** Each member's clock minus the local monotonic clock, in milliseconds. */
    private final Map<PeerId, Long> offsets = new ConcurrentHashMap<>();

    private volatile long offset;
    private volatile boolean known;
    private int missing;

    /** The members already warned about. Confined to the checking thread. */
    private final Set<PeerId> skewed = new HashSet<>();

    /**
     * Creates a clock.
     *
     * @param wall the local wall clock, in epoch milliseconds
     * @param nanos the local monotonic clock
     */
    ClusterClock(LongSupplier wall, LongSupplier nanos) {
        this.wall = wall;
        this.nanos = nanos;
    }

    private long monotonic() {
        return nanos.getAsLong() / 1_000_000;
    }

    /** Whether enough clocks have been sampled. Until then, reads use the local clock. */
    public boolean isKnown() {
        return known;
    }

    /** The cluster time in epoch milliseconds. */
    public long millis() {
        return known ? monotonic() + offset : wall.getAsLong();
    }

    /** The local wall clock, which may be wrong. */
    public long localMillis() {
        return wall.getAsLong();
    }

    /** Records a member's clock reading. Slow responses are ignored as too imprecise. */
    public void recordSample(PeerId member, long millis, long roundTripMillis) {
        if (roundTripMillis <= MAX_ROUND_TRIP_MILLIS) {
            offsets.put(member, millis + roundTripMillis / 2 - monotonic());
        }
    }

    /** Recomputes the median. Unreachable members count with their last sample. */
    public synchronized void update(PeerId self, Collection<PeerId> members) {
        if (members.isEmpty()) {
            return;
        }
        long own = wall.getAsLong() - monotonic();
        offsets.put(self, own);
        offsets.keySet().removeIf(member -> !member.equals(self) && !members.contains(member));
        List<Long> clocks = offsets.values().stream().sorted().toList();
        if (clocks.size() >= members.size() / 2 + 1 || known || ++missing >= MAX_ROUNDS_WITHOUT_QUORUM) {
            long median = clocks.get((clocks.size() - 1) / 2);
            offset = Math.abs(own - median) <= TOLERANCE_MILLIS ? own : median;
            known = true;
        }
    }

    /** How many milliseconds a member's clock is ahead of cluster time; 0 if unknown. */
    public long ahead(PeerId member) {
        Long clock = offsets.get(member);
        return clock == null || !known ? 0 : clock - offset;
    }

    /** Logs one warning for each member whose clock is skewed. */
    public void warnAboutSkew(List<PeerId> members) {
        skewed.retainAll(members);
        for (PeerId member : members) {
            long ahead = ahead(member);
            if (Math.abs(ahead) <= SKEW_WARNING_MILLIS) {
                skewed.remove(member);
            } else if (skewed.add(member)) {
                LOG.log(
                        Level.WARNING,
                        "the clock of " + member.getEndpoint() + " is " + Math.abs(ahead) + " ms "
                                + (ahead > 0 ? "ahead of" : "behind")
                                + " the cluster's time; correct it, preferably with NTP");
            }
        }
    }
}
