package io.stave.server.cluster.group;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Tracks how long this node has been unable to reach a Raft group's leader, so that requests can fail fast during an
 * outage, or be queued for later delivery (hinted handoff). The leader is probed once per second; for a shard, only
 * while the result has recently been needed.
 */
public final class GroupReachability {

    /** After this much silence, the node announces that it may soon accept hand-offs. */
    private static final long DOUBT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** After this much silence it accepts them. {@link HandOffTracker} relies on the gap between the two. */
    private static final long LOST_NANOS = TimeUnit.SECONDS.toNanos(6);

    /** How long a request waits for a leader. Elections and restarts take a few seconds. */
    private static final int TIMEOUT_MILLIS = 10_000;

    /** The same once the group has been silent for a whole timeout. */
    private static final int SHORT_TIMEOUT_MILLIS = 2_000;

    private static final long PROBE_WINDOW_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final LongSupplier nanos;
    private final boolean always;
    private volatile long lastInterest;
    private volatile boolean isProbing;
    private volatile long heard;

    /** When the cluster last recovered from a loss of quorum. */
    private volatile long recovered;

    /**
     * Creates a tracker.
     *
     * @param nanos the monotonic clock
     * @param always whether to probe the group even without interest
     */
    GroupReachability(LongSupplier nanos, boolean always) {
        this.nanos = nanos;
        this.always = always;
        this.lastInterest = now() - PROBE_WINDOW_NANOS;
        this.recovered = lastInterest;
    }

    public long now() {
        return nanos.getAsLong();
    }

    private boolean shouldProbe() {
        return always || now() - lastInterest < PROBE_WINDOW_NANOS;
    }

    /** Called once per second; returns whether to probe the group. */
    public boolean isProbeDue() {
        boolean due = shouldProbe();
        if (due && !isProbing) {
            heard = now(); // nothing is known about the time before
        }
        isProbing = due;
        return due;
    }

    /** Records a response to a probe that was sent at {@code asked}, a value of {@link #now}. */
    public void heard(long asked) {
        heard = asked;
    }

    /** Restores the full request timeout. The group stays in doubt, since it has not responded. */
    void expectLeader() {
        recovered = now();
    }

    private long silentNanos() {
        return isProbing && shouldProbe() ? now() - heard : 0;
    }

    public long silentMillis() {
        return TimeUnit.NANOSECONDS.toMillis(silentNanos());
    }

    /** The request timeout, which is short if the group has been silent for long. */
    public int timeoutMillis() {
        long millis = Math.min(silentMillis(), TimeUnit.NANOSECONDS.toMillis(now() - recovered));
        return millis < TIMEOUT_MILLIS ? TIMEOUT_MILLIS : SHORT_TIMEOUT_MILLIS;
    }

    /** Called when a request has timed out. Starts probing, so that later requests can fail fast. */
    public void onTimeout() {
        lastInterest = now();
    }

    /** Whether the group has been silent long enough to suspect an outage. */
    public boolean isInDoubt() {
        return silentNanos() > DOUBT_NANOS;
    }

    /** Whether the group has been silent for longer than an election takes. */
    public boolean isSilent() {
        return silentNanos() > LOST_NANOS;
    }

    /** Whether the group counts as unreachable, so that requests should not wait for it. Also keeps probing active. */
    public boolean isLost() {
        lastInterest = now();
        return isSilent() && now() - recovered > LOST_NANOS;
    }
}
