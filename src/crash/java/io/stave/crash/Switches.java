package io.stave.crash;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * How a test tells the rules of {@code cluster.btm} in a running node when to strike, and how hard: by files with a
 * number. Public, for Byteman calls it.
 */
public final class Switches {

    /** By how many milliseconds the clock is wrong. */
    public static final String CLOCK = "clock";

    /** Whether the clock stands still. */
    public static final String STILL_CLOCK = "still-clock";

    /** How many milliseconds a force takes. */
    public static final String SLOW_DISK = "slow-disk";

    /** Whether the disk fails when it is forced. */
    public static final String FAILING_DISK = "failing-disk";

    static final List<String> NAMES = List.of(CLOCK, STILL_CLOCK, SLOW_DISK, FAILING_DISK);

    private static final Path DIRECTORY = Path.of(System.getProperty("stave.crash.switches", "no-switches"));

    /** When the clock began to stand still, or 0. */
    private static volatile long stood;

    private Switches() {}

    /** {@return what the clock says, which should say {@code millis}} */
    public static long time(long millis) {
        if (number(STILL_CLOCK) == 0) {
            stood = 0;
        } else if (stood == 0) {
            stood = millis;
        }
        return (stood == 0 ? millis : stood) + number(CLOCK);
    }

    /** {@return the number in a file, or 0 if there is no such file} */
    public static int number(String name) {
        try {
            Path file = DIRECTORY.resolve(name);
            return Files.exists(file) ? Integer.parseInt(Files.readString(file)) : 0;
        } catch (IOException | NumberFormatException e) {
            return 0; // it is being written or deleted
        }
    }
}
