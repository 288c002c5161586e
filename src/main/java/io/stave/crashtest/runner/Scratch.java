package io.stave.crashtest.runner;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * A scratch directory for one test. It is in the build tool's output directory, so that it is on a real disk, which
 * {@code /tmp} may not be. It is deleted if the test passes and kept for diagnosis if it fails.
 */
public final class Scratch {

    private final Path path;

    private Scratch(Path path) {
        this.path = path;
    }

    /** Creates a scratch directory; {@code -Dstave.crash.dir=…} puts it on another file system. */
    public static Scratch create(String name) throws IOException {
        String chosen = System.getProperty("stave.crash.dir");
        Path parent = chosen == null
                ? defaultParent(Path.of(""), System.getProperty("org.gradle.test.worker") != null)
                : Path.of(chosen);
        return new Scratch(Files.createTempDirectory(Files.createDirectories(parent.toAbsolutePath()), name + '-'));
    }

    /** An IDE may run the tests of a Gradle project itself, so the project's files count too. */
    static Path defaultParent(Path project, boolean runByGradle) {
        boolean gradleProject = Files.notExists(project.resolve("pom.xml"))
                && Stream.of("build.gradle", "build.gradle.kts", "settings.gradle", "settings.gradle.kts")
                        .anyMatch(script -> Files.exists(project.resolve(script)));
        return project.resolve(runByGradle || gradleProject ? "build/crash" : "target/crash");
    }

    public Path path() {
        return path;
    }

    public Path resolve(String name) {
        return path.resolve(name);
    }

    /** Creates a subdirectory. */
    public Path directory(String name) throws IOException {
        return Files.createDirectory(path.resolve(name));
    }

    /** Wraps a failure. The message starts with what failed and where the evidence is, in case the rest is cut off. */
    public AssertionError failed(String which, Throwable e) {
        return new AssertionError(which + ", evidence in " + path + ": " + e, e);
    }

    /** Deletes the directory after the test has passed. */
    public void delete() throws IOException {
        deleteAll(path);
    }

    public static void deleteAll(Path top) throws IOException {
        try (Stream<Path> tree = Files.walk(top)) {
            for (Path path : tree.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        }
    }
}
