package io.stave.server.cluster.route;

import io.stave.server.cluster.machine.Machine;
import java.util.concurrent.TimeUnit;

/**
 * Until when a request may be tried again. The {@link Router} sets it once, for all that is done for the request:
 * finding the shard, waiting for a leader, and asking one node after the other.
 *
 * @param nanos as {@link Machine#nanos} has it
 */
record Deadline(Machine machine, long nanos) {

    private static final int PATIENCE_MILLIS = 10_000;

    /** Elections and restarts take some seconds. */
    static Deadline ofRequest(Machine machine) {
        return in(PATIENCE_MILLIS, machine);
    }

    static Deadline in(long millis, Machine machine) {
        return new Deadline(machine, machine.nanos() + TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** This one, or one in so many milliseconds if that is earlier. */
    Deadline within(long millis) {
        Deadline other = in(millis, machine);
        return other.nanos - nanos < 0 ? other : this;
    }

    boolean isOver() {
        return machine.nanos() - nanos > 0;
    }
}
