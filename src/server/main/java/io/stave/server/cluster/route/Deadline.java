package io.stave.server.cluster.route;

import io.stave.server.cluster.machine.NodeHost;
import java.util.concurrent.TimeUnit;

/**
 * The time until which a request may be retried. The {@link Router} sets it once for the whole request: finding the
 * shard, waiting for a leader, and trying successive nodes.
 *
 * @param nanos the deadline on the monotonic clock, {@link NodeHost#nanos}
 */
record Deadline(NodeHost machine, long nanos) {

    private static final int REQUEST_TIMEOUT_MILLIS = 10_000;

    /** The default deadline, which outlasts an election or a restart. */
    static Deadline ofRequest(NodeHost machine) {
        return in(REQUEST_TIMEOUT_MILLIS, machine);
    }

    static Deadline in(long millis, NodeHost machine) {
        return new Deadline(machine, machine.nanos() + TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** The earlier of this deadline and {@code millis} from now. */
    Deadline within(long millis) {
        Deadline other = in(millis, machine);
        return other.nanos - nanos < 0 ? other : this;
    }

    boolean isExpired() {
        return machine.nanos() - nanos > 0;
    }
}
