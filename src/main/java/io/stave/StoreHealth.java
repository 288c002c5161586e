package io.stave;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The health of a store and the remedies for any problems, for liveness and readiness probes.
 *
 * <p>{@link #live()} means that this instance is still usable; if not, the store must be reopened. {@link #ready()}
 * means that it can take writes. A store that is live but not ready still serves reads.
 *
 * @param live whether the store is open and serves reads
 * @param recovered whether recovery has finished. Always true for an open store, because {@code open} returns only then
 * @param writable whether writes are accepted: the store is open, has not been stopped by a failure, and its latest
 *     write did not fail in the last ten seconds for lack of a resource such as file descriptors
 * @param lastForceSucceeded whether every fsync since the store was opened has succeeded; a failed one stops the store
 * @param disk the free disk space, or null if the store is closed or the operating system does not report it
 * @param problems the current problems, most severe first, each with its cause and remedy; empty if there are none. Not
 *     all of them affect readiness: a corrupt record, for example, affects only its own key
 * @param scrubAge the time since the last complete pass of the {@linkplain Options#scrubPeriod(Duration) scrub}, or
 *     null if there has been none or the store is closed; since 0.10
 * @since 0.1
 */
public record StoreHealth(
        boolean live,
        boolean recovered,
        boolean writable,
        boolean lastForceSucceeded,
        @Nullable DiskRoom disk,
        List<String> problems,
        @Nullable Duration scrubAge) {

    /** Makes an immutable copy of the list. */
    public StoreHealth {
        problems = List.copyOf(problems);
    }

    /**
     * Creates the health of a store that has not been scrubbed.
     *
     * @param live see {@link #live()}
     * @param recovered see {@link #recovered()}
     * @param writable see {@link #writable()}
     * @param lastForceSucceeded see {@link #lastForceSucceeded()}
     * @param disk see {@link #disk()}
     * @param problems see {@link #problems()}
     */
    public StoreHealth(
            boolean live,
            boolean recovered,
            boolean writable,
            boolean lastForceSucceeded,
            @Nullable DiskRoom disk,
            List<String> problems) {
        this(live, recovered, writable, lastForceSucceeded, disk, problems, null);
    }

    /** {@return whether free space is known to be {@link DiskRoom.Level#AMPLE}, so that writes are not restricted} */
    public boolean diskHeadroom() {
        return disk != null && disk.level() == DiskRoom.Level.AMPLE;
    }

    /**
     * {@return whether the store can take writes: it is recovered and writable, with disk headroom and no failed fsync}
     */
    public boolean ready() {
        return live && recovered && writable && diskHeadroom() && lastForceSucceeded;
    }

    /**
     * Returns a human-readable report: a status line, followed by one line per problem.
     *
     * @return lines separated by {@code \n}, without a trailing newline
     */
    public String describe() {
        StringBuilder text = new StringBuilder(ready() ? "Ready" : live ? "Live, but not ready" : "Closed");
        problems.forEach(problem -> text.append("\n  ").append(problem));
        return text.toString();
    }
}
