package io.stave.engine.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** The local host name, determined once and without a network lookup (I12). */
public final class HostName {

    private static final Path KERNEL = Path.of("/proc/sys/kernel/hostname");
    private static final String UNKNOWN = "unknown";
    private static final long TIMEOUT_SECONDS = 1;

    private static final String NAME = find(KERNEL, System.getenv());

    private HostName() {}

    /** Returns the name from the kernel or the environment, or "unknown". */
    public static String get() {
        return NAME;
    }

    static String find(Path kernel, Map<String, String> environment) {
        try {
            return Files.readString(kernel, StandardCharsets.UTF_8).strip();
        } catch (IOException e) {
            // Not Linux, or /proc is not mounted.
            String name = environment.getOrDefault("HOSTNAME", environment.get("COMPUTERNAME"));
            return name != null ? name : uname();
        }
    }

    /** For macOS, whose shells export no name. {@code InetAddress} would resolve it, which can take seconds there. */
    private static String uname() {
        try {
            Process uname = new ProcessBuilder("/usr/bin/uname", "-n").start();
            try {
                boolean succeeded = uname.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) && uname.exitValue() == 0;
                return succeeded
                        ? new String(uname.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip()
                        : UNKNOWN;
            } finally {
                uname.destroy();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return UNKNOWN;
        } catch (IOException | SecurityException e) {
            return UNKNOWN;
        }
    }
}
