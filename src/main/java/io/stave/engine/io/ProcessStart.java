package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * When a process of this machine began: with its pid that tells it from every other one, also from a later one that
 * gets the same pid.
 */
public final class ProcessStart {

    private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");

    /**
     * States of a process that has ended, but is listed until its parent asks for the exit code, which may never be.
     */
    private static final String ENDED = "ZX";

    /**
     * The place of the start time in {@code /proc/PID/stat}, counted from the state, which follows the name in
     * parentheses.
     */
    private static final int START_TIME = 22 - 3;

    private ProcessStart() {}

    /**
     * Returns the start of a process.
     *
     * @param pid its id
     * @return text to be compared with what this method returned before, in any process; null if there is no such
     *     process, it has ended, or nothing is known of it
     */
    public static @Nullable String of(long pid) {
        try {
            // In ticks since the machine was started, for the JDK's time moves when somebody sets the clock.
            String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
            return ENDED.contains(fields[0]) ? null : Files.readString(BOOT).strip() + "/" + fields[START_TIME];
        } catch (IOException | IndexOutOfBoundsException e) {
            return ProcessHandle.of(pid)
                    .flatMap(process -> process.info().startInstant())
                    .map(Instant::toString)
                    .orElse(null);
        }
    }
}
