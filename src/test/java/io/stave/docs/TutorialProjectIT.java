package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.crashtest.runner.Byteman;
import io.stave.docs.Pages.Page;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Builds the tutorial's Maven project, exactly as the page shows it, outside the checkout. */
@Tag("long")
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "symbolic links need a privilege")
class TutorialProjectIT {

    private final Page page = Pages.page("docs/manual/START.md");

    @TempDir
    Path directory;

    @Test
    void mavenRunsTheCrashTest() throws Exception {
        assumeTrue(
                Stream.of(System.getenv("PATH").split(File.pathSeparator))
                        .anyMatch(bin -> Files.isExecutable(Path.of(bin, "mvn"))),
                "SKIPPED: mvn is not on the PATH");
        Path project = directory.resolve("project");
        write(project.resolve("pom.xml"), "xml", 0);
        Files.copy(
                Pages.root().resolve("docs/examples/JobQueue.java"),
                Files.createDirectories(project.resolve("src/main/java")).resolve("JobQueue.java"));
        write(project.resolve("src/test/java/JobQueueTest.java"), "java", 1);
        Path log = directory.resolve("log");

        Process maven = new ProcessBuilder(
                        "mvn", "-B", "-Dmaven.repo.local=" + repository(), "-Dbyteman=replay,write 1 fails", "test")
                .directory(project.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            assertEquals(0, maven.waitFor(), () -> Pages.text(log));
        } finally {
            maven.descendants().forEach(ProcessHandle::destroyForcibly);
            maven.destroyForcibly();
        }

        assertTrue(page.blocks("console").get(1).showsOutput(Pages.text(log)), () -> Pages.text(log));
    }

    private void write(Path file, String language, int block) throws IOException {
        Files.createDirectories(file.getParent());
        Files.write(file, page.blocks(language).get(block).lines());
    }

    /** Returns a local repository with this build's jars, which shares everything else with the user's. */
    private Path repository() throws IOException {
        Path shared = Stream.iterate(Byteman.jar(), Path::getParent)
                .skip(6) // org/jboss/byteman/byteman/VERSION/JAR
                .findFirst()
                .orElseThrow();
        Path repository = directory.resolve("repository");
        linkAllBut("io", shared, repository);
        linkAllBut("stave", shared.resolve("io"), repository.resolve("io"));
        install("src/pom.xml", repository, "stave-parent", ".pom");
        install("pom.xml", repository, "stave", ".pom");
        for (String suffix : List.of(".jar", "-crashtest.jar")) {
            install("target/stave-" + Pages.version() + suffix, repository, "stave", suffix);
        }
        return repository;
    }

    private static void linkAllBut(String name, Path from, Path to) throws IOException {
        Files.createDirectories(to);
        try (Stream<Path> entries = Files.list(from)) {
            for (Path entry : entries.filter(each -> !each.endsWith(name)).toList()) {
                Files.createSymbolicLink(to.resolve(entry.getFileName()), entry);
            }
        }
    }

    private static void install(String file, Path repository, String artifact, String suffix) throws IOException {
        Path source = Pages.root().resolve(file);
        assumeTrue(Files.exists(source), "SKIPPED: run 'mvn package' to build the jars");
        Path target = Files.createDirectories(repository.resolve("io/stave/" + artifact + '/' + Pages.version()));
        Files.copy(source, target.resolve(artifact + '-' + Pages.version() + suffix));
    }
}
