package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs a program of the tests in another JVM, with a given class path. */
record ChildJvm(List<String> classPath) {

    /** The release of Kafka that the adapter is compiled against. */
    static ChildJvm current() {
        return new ChildJvm(List.of(System.getProperty("java.class.path").split(File.pathSeparator)));
    }

    /** The release whose jars the build has copied for {@code kafka.other}. */
    static ChildJvm other() throws IOException {
        Path directory = Path.of(System.getProperty("stave.kafka.other"));
        if (directory.endsWith("kafka-" + KafkaRelease.version())) {
            return current();
        }
        try (Stream<Path> jars = Files.list(directory)) {
            List<String> rest = current().without("(kafka|rocksdbjni)[-_].*").classPath();
            return new ChildJvm(
                    Stream.concat(jars.map(Path::toString), rest.stream()).toList());
        }
    }

    /** Leaves out the jars whose names match. */
    ChildJvm without(String regex) {
        return new ChildJvm(classPath.stream()
                .filter(jar -> !new File(jar).getName().matches(regex))
                .toList());
    }

    /** Returns the program's output. Its temporary files go to {@code scratch}. */
    String run(Path scratch, int exitCode, Class<?> program, String... arguments) throws Exception {
        List<String> launch = new ArrayList<>(List.of(program.getName()));
        launch.addAll(List.of(arguments));
        return run(scratch, exitCode, launch);
    }

    /** As above, with the arguments of {@code java} that follow the class path. */
    String run(Path scratch, int exitCode, List<String> launch) throws Exception {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Djava.io.tmpdir=" + scratch,
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                "-cp",
                String.join(File.pathSeparator, classPath)));
        command.addAll(launch);
        Path log = Files.createTempFile(scratch, "child", ".log");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            boolean exited = process.waitFor(2, TimeUnit.MINUTES);
            String output = Files.readString(log);
            assertTrue(exited, output);
            assertEquals(exitCode, process.exitValue(), output);
            return output;
        } finally {
            process.destroyForcibly().waitFor();
        }
    }
}
