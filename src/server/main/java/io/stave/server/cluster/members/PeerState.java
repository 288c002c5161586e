package io.stave.server.cluster.members;

import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.cluster.members.GroupMonitor.PeerStatus;
import io.stave.server.cluster.route.Rebuild;
import io.stave.server.cluster.route.ShardState;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A peer's last report and liveness, as tracked by {@link PeerMonitor}. */
final class PeerState {

    private static final long RESPONSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long FIRST_RESPONSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(15);

    private final long createdAt = System.nanoTime();
    volatile @Nullable NodeReport report;

    /** Its last report if that showed a release that is too old; otherwise null. */
    volatile @Nullable NodeReport refused;

    volatile long respondedAt;

    /** When the poll that returned the report was sent. */
    volatile long polledAt;

    volatile boolean pollInFlight;

    /** Whether the last poll failed to connect. */
    volatile boolean connectionRefused;

    /** How far it was ahead of this node at its last report. */
    volatile long entriesAhead;

    volatile long millisAhead;

    // Confined to the polling thread.
    boolean loggedAsMissing;

    boolean hasResponded() {
        return respondedAt != 0;
    }

    boolean responds() {
        return silentNanos() < RESPONSE_TIMEOUT_NANOS;
    }

    /** The time since its last response or, if there has been none, since it became known. */
    long silentNanos() {
        return System.nanoTime() - (hasResponded() ? respondedAt : createdAt);
    }

    /** Whether it is overdue. The first response may take longer, because all nodes may be starting. */
    boolean isMissing() {
        return !responds() && (hasResponded() || System.nanoTime() - createdAt > FIRST_RESPONSE_TIMEOUT_NANOS);
    }

    /** Its last reported shard replicas. */
    List<ShardState> replicas() {
        NodeReport last = report;
        return last == null ? List.of() : last.replicas();
    }

    /** Its region; empty if it has reported none. */
    String region() {
        NodeReport last = report;
        return last == null ? "" : last.state().region();
    }

    int maxFeatureVersion() {
        NodeReport last = report;
        return last == null ? 0 : last.maxFeatureVersion();
    }

    boolean isHealthy() {
        NodeReport last = report;
        return responds() && last != null && last.state().problem().isEmpty();
    }

    /** The age of its report that it accepts no hand-offs; the maximum value if it has reported otherwise. */
    long quietReportAgeNanos() {
        NodeReport last = report;
        return last != null && last.quiet() ? System.nanoTime() - polledAt : Long.MAX_VALUE;
    }

    /** Its status in the home group, for a {@link GroupMonitor}. */
    PeerStatus asMember() {
        NodeReport last = report;
        if (last == null) {
            return new PeerStatus(
                    responds(),
                    connectionRefused || isMissing(),
                    false,
                    false,
                    false,
                    0,
                    0,
                    new Result(0, ""),
                    Rebuild.NONE);
        }
        return new PeerStatus(
                responds(),
                connectionRefused || isMissing(),
                isHealthy(),
                last.state().leads(),
                last.state().shortOfSpace(),
                last.state().applied(),
                entriesAhead,
                last.compared(),
                last.rebuild());
    }

    /** The status of its replica of a shard. */
    PeerStatus asMember(ShardState replica, long applied) {
        NodeReport last = report;
        return new PeerStatus(
                responds(),
                connectionRefused || isMissing(),
                responds() && !replica.stopped() && replica.problem().isEmpty(),
                replica.leads(),
                last != null && last.state().shortOfSpace(),
                replica.applied(),
                replica.applied() - applied,
                replica.compared(),
                replica.rebuild());
    }
}
