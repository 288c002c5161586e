package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.engine.io.SimulatedDirectory;

/** Sets {@code Options.maxDiskBytes} in the runs that have it, and watches the directory's size after each write. */
final class SizeLimit {

    private final Simulation run;
    private long bytes;
    private long peak;
    private boolean lowered;

    SizeLimit(Simulation run) {
        this.run = run;
        this.bytes = run.configuration.isLimited() ? Configuration.LIMIT : 0;
    }

    Options applyTo(Options options) {
        return options.maxDiskBytes(bytes);
    }

    /** The bytes that are left below the limit, if there is one. */
    long left() {
        return bytes == 0 ? Long.MAX_VALUE : Math.max(0, bytes - run.host.disk().length());
    }

    void grown(ProcessDirectory process) {
        if (bytes > 0 && !lowered && process == run.host.process()) {
            peak = Math.max(peak, run.host.disk().length());
        }
    }

    void check() {
        if (bytes > 0) {
            run.ledger.make(
                    Check.DISK_LIMIT, () -> assertTrue(peak <= bytes, () -> peak + " bytes with a limit of " + bytes));
            peak = 0;
        }
    }

    /** Raises the limit, if there is one, for files that were written without it. */
    void makeRoomFor(SimulatedDirectory files, long spare) {
        bytes = bytes == 0 ? 0 : Math.max(bytes, files.length() + spare);
    }

    /** Restarts the store with a limit that is {@code more} bytes higher. */
    void raise(long more, Dice dice) {
        bytes += more;
        run.host.restartWithoutFaults(dice);
    }

    /** Restarts it with a lower one, which does not hold until the store has {@link #shrunk}. */
    void lower(long less, Dice dice) {
        run.host.close(dice);
        bytes -= less;
        lowered = true;
        run.reachIf(left() == 0, Milestone.OPENED_ABOVE_LIMIT);
        run.host.open(dice, false);
    }

    void shrunk() {
        lowered = false;
    }
}
