package io.stave.crash.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Controls when and how strongly the rules of {@code cluster.btm} fire in a running node, through files that each hold
 * a number. Public because Byteman calls it.
 */
public final class FaultSwitches {

    /** The clock offset in milliseconds. */
    public static final String CLOCK = "clock";

    /** How fast the clock gains, in thousandths. At -1,000 it stands still. */
    public static final String DRIFT = "drift";

    /** Whether fsync reports success without syncing. */
    public static final String LYING_DISK = "lying-disk";

    /** The duration of an fsync in milliseconds. */
    public static final String SLOW_DISK = "slow-disk";

    /** Whether fsync fails. */
    public static final String FAILING_DISK = "failing-disk";

    /** The round-trip time from a peer to this node in milliseconds; see {@link NetworkLatency}. */
    public static final String DISTANCE = "distance";

    /** Whether a snapshot is taken every few seconds. */
    public static final String SNAPSHOTS = "snapshots";

    static final List<String> NAMES = List.of(SNAPSHOTS, DISTANCE, CLOCK, DRIFT, LYING_DISK, SLOW_DISK, FAILING_DISK);

    private static final Path DIRECTORY = Path.of(System.getProperty("stave.crash.switches", "no-switches"));

    /** How long a file's value is cached. A node reads its clock many times per request. */
    private static final long CACHE_NANOS = 10_000_000;

    private record Reading(int number, long at) {}

    private static final Map<String, Reading> READINGS = new ConcurrentHashMap<>();

    /** When the clock began to drift, or 0. */
    private static volatile long began;

    private FaultSwitches() {}

    /** {@return the skewed time for the true time {@code millis}} */
    public static long time(long millis) {
        int drift = number(DRIFT);
        long since = drift == 0 ? 0 : began == 0 ? millis : began;
        began = since;
        return millis + (millis - since) * drift / 1_000 + number(CLOCK);
    }

    /** {@return the number in a file, or 0 if there is no such file} */
    public static int number(String name) {
        Reading last = READINGS.get(name);
        if (last == null || System.nanoTime() - last.at > CACHE_NANOS) {
            last = new Reading(read(name), System.nanoTime());
            READINGS.put(name, last);
        }
        return last.number;
    }

    private static int read(String name) {
        try {
            Path file = DIRECTORY.resolve(name);
            return Files.exists(file) ? Integer.parseInt(Files.readString(file)) : 0;
        } catch (IOException | NumberFormatException e) {
            return 0; // it is being written or deleted
        }
    }
}
