package io.stave.engine.io;

import io.stave.ClassPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs a child JVM, usually with {@link IoProgram}, on the current JDK or another installed one. */
public final class ChildJvm {
    private static final long TIMEOUT_SECONDS = 600;

    /** A process's exit code and output. */
    public record Outcome(int exit, String out, String err) {}

    private ChildJvm() {}

    /** Returns the Java home of this JVM. */
    public static Path thisJava() {
        return Path.of(System.getProperty("java.home"));
    }

    /** Returns the newest Java home of at least this version, among this JVM's and its sibling directories. */
    static Optional<Path> newest(int atLeast) throws IOException {
        try (Stream<Path> homes = Files.list(thisJava().toRealPath().getParent())) {
            return Stream.concat(homes, Stream.of(thisJava()))
                    .filter(home -> version(home) >= atLeast)
                    .max((a, b) -> Integer.compare(version(a), version(b)));
        }
    }

    private static int version(Path home) {
        try {
            return Files.readAllLines(home.resolve("release")).stream()
                    .filter(line -> line.startsWith("JAVA_VERSION="))
                    .mapToInt(line -> Integer.parseInt(line.replaceAll("^[^0-9]*([0-9]+).*$", "$1")))
                    .findFirst()
                    .orElse(0);
        } catch (IOException | NumberFormatException e) {
            return 0; // not a Java home
        }
    }

    static List<String> command(Path java, List<String> flags, String... arguments) {
        List<String> command = new ArrayList<>();
        command.add(java.resolve("bin/java").toString());
        command.addAll(flags);
        command.add("-cp");
        command.add(ClassPaths.of(OverwriteWindow.class, RealDirectory.class, IoProgram.class));
        command.add(IoProgram.class.getName());
        command.addAll(List.of(arguments));
        return command;
    }

    /** Runs the program to completion. */
    static Outcome run(Path java, List<String> flags, String... arguments) throws Exception {
        return run(command(java, flags, arguments));
    }

    /** Runs an arbitrary command to completion. */
    public static Outcome run(List<String> command) throws Exception {
        Path out = Files.createTempFile("child", ".out");
        Path err = Files.createTempFile("child", ".err");
        try {
            ProcessBuilder builder =
                    new ProcessBuilder(command).redirectOutput(out.toFile()).redirectError(err.toFile());
            // Java would print them.
            builder.environment().keySet().removeAll(List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"));
            Process process = builder.start();
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly().waitFor();
                throw new AssertionError("still running: " + command + "\n" + Files.readString(err));
            }
            return new Outcome(process.exitValue(), read(out), read(err));
        } finally {
            Files.delete(out);
            Files.delete(err);
        }
    }

    private static String read(Path file) throws IOException {
        return Files.readString(file, StandardCharsets.UTF_8);
    }
}
