package io.stave.crashtest.runner;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * A scratch directory for one test. It is under {@code target/crash} so that it is on a real disk, which {@code /tmp}
 * may not be. It is deleted if the test passes and kept for diagnosis if it fails.
 */
public final class Scratch {

    private final Path path;

    private Scratch(Path path) {
        this.path = path;
    }

    /** Creates a scratch directory; {@code -Dstave.crash.dir=…} puts it on another file system. */
    public static Scratch create(String name) throws IOException {
        Path parent = Files.createDirectories(
                Path.of(System.getProperty("stave.crash.dir", "target/crash")).toAbsolutePath());
        return new Scratch(Files.createTempDirectory(parent, name + '-'));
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
