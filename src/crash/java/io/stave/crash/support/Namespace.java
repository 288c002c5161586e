package io.stave.crash.support;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.crashtest.runner.Jvm;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs a test's main class in a JVM with a private mount namespace, so that its mounts are invisible to other processes
 * and disappear with the JVM. If that is not possible, the test is skipped with the reason.
 */
public final class Namespace {

    private static final List<String> UNSHARE = List.of("unshare", "-m", "--propagation", "private");

    /**
     * Also creates network and PID namespaces, so that all processes and the network end with the first process,
     * however it exits.
     */
    public static final List<String> MACHINE =
            List.of("unshare", "-m", "--propagation", "private", "-n", "-p", "--fork", "--kill-child", "--mount-proc");

    /** Exit code of a main class that could not mount, so that nothing was tested. */
    public static final int CANNOT_MOUNT = 77;

    private Namespace() {}

    /** Runs {@code main} to completion, asserts that it succeeds, and prints its output. */
    public static void run(Class<?> main, Duration timeout, List<String> tools, String... arguments) throws Exception {
        require(tools);
        try (Jvm jvm = Jvm.start(UNSHARE, main, List.of(), Arrays.asList(arguments))) {
            int exit = jvm.join(timeout);
            if (exit == CANNOT_MOUNT) {
                skip("this root may not mount:\n" + jvm.output());
            }
            assertEquals(0, exit, jvm::output);
            System.out.println(jvm.output());
        }
    }

    private static void require(List<String> tools) throws IOException, InterruptedException {
        if (!"root".equals(System.getProperty("user.name"))) {
            skip("it needs root");
        }
        for (String tool : tools) {
            if (!installed(tool)) {
                skip(tool + " is not installed");
            }
        }
        if (!installed(UNSHARE.get(0))) {
            skip("unshare is not installed");
        }
        if (!works(UNSHARE)) {
            skip("this root may not make a mount namespace");
        }
    }

    /** Returns why a {@link #MACHINE} cannot be created here, or null if it can. */
    public static @Nullable String skipReason(List<String> tools) throws IOException, InterruptedException {
        for (String tool : tools) {
            if (!installed(tool)) {
                return tool + " is not installed";
            }
        }
        return installed(MACHINE.get(0)) && works(MACHINE) ? null : "it needs root, and namespaces";
    }

    private static boolean works(List<String> prefix) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(prefix);
        command.add("true");
        return new ProcessBuilder(command).redirectErrorStream(true).start().waitFor() == 0;
    }

    private static boolean installed(String tool) {
        return Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
                .anyMatch(directory -> Files.isExecutable(Path.of(directory, tool)));
    }

    private static void skip(String reason) {
        System.out.println("SKIPPED: " + reason);
        assumeTrue(false, "skipped: " + reason);
    }
}
