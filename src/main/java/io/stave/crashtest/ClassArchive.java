package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.Stave;
import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Jvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A class data sharing archive of the JDK's and Stave's classes, because a child spends most of its time loading them.
 * It is created from the classes that one baseline loads, and serves all crash tests of this JVM. A child that cannot
 * use it ignores it.
 */
final class ClassArchive {

    private static final String CLASS_LIST = "classes.txt";

    // Guarded by the class.
    private static boolean attempted;

    private static volatile @Nullable Path archive;

    private ClassArchive() {}

    /** The first entry of a child's class path. It must be the same for the archive, and cannot be a directory. */
    static Path firstJar() {
        Path stave = Byteman.location(Stave.class);
        return Files.isRegularFile(stave) ? stave : Byteman.jar();
    }

    /** The JVM options that use the archive, or none if there is no archive. */
    static List<String> options() {
        Path file = archive;
        return file == null ? List.of() : List.of("-XX:SharedArchiveFile=" + file);
    }

    /** The JVM option that lists a child's classes in its directory. */
    static String listOption(Path directory) {
        return "-XX:DumpLoadedClassList=" + directory.resolve(CLASS_LIST);
    }

    /** Archives the classes that are listed in the directory, unless that has been tried before. */
    static synchronized void create(Path directory) throws IOException, InterruptedException {
        Path list = directory.resolve(CLASS_LIST);
        if (attempted || !Files.exists(list)) {
            return;
        }
        attempted = true;
        Files.write(
                list,
                new String(Files.readAllBytes(list), UTF_8)
                        .lines()
                        .filter(ClassArchive::isSafeToArchive)
                        .toList());
        Path file = Files.createTempFile("stave-crash-test-", ".jsa");
        file.toFile().deleteOnExit();
        List<String> options = List.of(
                "-Xshare:dump",
                "-XX:SharedClassListFile=" + list,
                "-XX:SharedArchiveFile=" + file,
                "-Xbootclasspath/a:" + Byteman.jar());
        // A dump runs no main class.
        try (Jvm dump = Jvm.start(directory, firstJar().toString(), "none", options, List.of())) {
            if (dump.join() == 0) {
                archive = file;
            }
        }
    }

    /**
     * Byteman does not start from an archive, and the JVM crashes when it passes a regenerated holder of method handles
     * to an agent. Classes with a source belong to the application's own loaders.
     */
    private static boolean isSafeToArchive(String line) {
        return (!line.startsWith("@") || line.startsWith("@lambda-proxy"))
                && !line.contains("byteman")
                && !line.contains("$Holder")
                && !line.contains(" source: ");
    }
}
