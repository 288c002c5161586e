package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** The start time of a local process, which distinguishes it from later processes that reuse its pid. */
public final class ProcessStart {

    private static final Path BOOT = Path.of("/proc/sys/kernel/random/boot_id");

    /** The zombie and dead states. Such a process stays listed until its parent reaps it, which may never happen. */
    private static final String ENDED = "ZX";

    /**
     * The index of the start time in {@code /proc/PID/stat}, counted from the state field after the parenthesized name.
     */
    private static final int START_TIME = 22 - 3;

    private ProcessStart() {}

    /**
     * Returns an opaque start time that can be compared across processes, or null if the process does not exist, has
     * exited, or cannot be inspected.
     */
    public static @Nullable String of(long pid) {
        try {
            // Use ticks since boot, because the JDK's start time shifts when the clock is set.
            String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
            String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", 0);
            return ENDED.contains(fields[0]) ? null : Files.readString(BOOT).strip() + "/" + fields[START_TIME];
        } catch (IOException | IndexOutOfBoundsException e) {
            return ProcessHandle.of(pid)
                    .flatMap(process -> process.info().startInstant())
                    .map(Instant::toString)
                    .orElse(null);
        }
    }
}
