package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Runs cluster scenarios, each in a process with its own network and disks. */
final class Scenarios {

    /** The tools that a scenario needs in addition to a JDK. */
    private static final List<String> TOOLS = List.of("ip", "tc", "nsenter", "mkfs.ext4", "xfs_io", "mount", "umount");

    private static final Duration TIMEOUT = Duration.ofMinutes(20);

    private Scenarios() {}

    /** Why a scenario cannot get its own network and disks, or null if it can. */
    static @Nullable String skipReason() throws Exception {
        return Namespace.skipReason(TOOLS);
    }

    /**
     * Waits until no other test JVM runs a large scenario, and returns the lock. Several clusters at once starve two
     * cores so badly that a node cannot start within its timeout.
     */
    static Closeable lockForLargeScenario() throws IOException {
        FileChannel file = FileChannel.open(
                Path.of("target", "large-scenario.lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        try {
            file.lock();
            return file;
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    /** Parses a scenario's {@code name=value} arguments. */
    static Map<String, String> settings(String[] arguments) {
        Map<String, String> settings = new HashMap<>();
        for (String argument : arguments) {
            int equals = argument.indexOf('=');
            settings.put(argument.substring(0, equals), argument.substring(equals + 1));
        }
        return settings;
    }

    /**
     * Runs a scenario. Returns its output if it found a violation, otherwise an empty string.
     *
     * @param isolated whether it gets its own network and disks
     * @param violationExpected whether a violation is expected, so that no evidence needs to be kept
     * @param minutes the scenario's own duration
     */
    static String run(Class<?> main, boolean isolated, boolean violationExpected, int minutes, List<String> settings)
            throws Exception {
        Scratch scratch = Scratch.create("cluster");
        List<String> arguments = new ArrayList<>(List.of("directory=" + scratch.path(), "isolated=" + isolated));
        arguments.addAll(settings);
        System.out.println(main.getSimpleName() + " "
                + arguments.stream().filter(one -> !one.startsWith("release=")).toList());
        try (Jvm scenario = Jvm.start(isolated ? Namespace.MACHINE : List.of(), main, List.of(), arguments)) {
            int exit = scenario.join(TIMEOUT.plusMinutes(minutes));
            System.out.println(scenario.output());
            assertTrue(
                    exit == 0 || exit == ClusterScenario.VIOLATION_EXIT_CODE,
                    () -> "Exit " + exit + ", evidence in " + scratch.path() + ":\n" + scenario.output());
            if (exit == 0 || violationExpected) {
                scratch.delete();
            }
            return exit == 0 ? "" : scenario.output();
        }
    }
}
