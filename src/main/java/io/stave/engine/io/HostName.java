package io.stave.engine.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** The local host name, determined once and without a network lookup (I12). */
public final class HostName {

    private static final Path KERNEL = Path.of("/proc/sys/kernel/hostname");
    private static final String NAME = find();

    private HostName() {}

    /** Returns the name from the kernel or the environment, or "unknown". */
    public static String get() {
        return NAME;
    }

    private static String find() {
        try {
            return Files.readString(KERNEL, StandardCharsets.UTF_8).strip();
        } catch (IOException e) {
            // Not Linux, or /proc is not mounted.
            return System.getenv().getOrDefault("HOSTNAME", System.getenv().getOrDefault("COMPUTERNAME", "unknown"));
        }
    }
}
