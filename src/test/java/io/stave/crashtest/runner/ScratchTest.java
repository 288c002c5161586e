package io.stave.crashtest.runner;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScratchTest {

    @ParameterizedTest
    @CsvSource({
        "pom.xml, false, target/crash",
        "build.gradle, false, build/crash",
        "build.gradle.kts, false, build/crash",
        "settings.gradle.kts, false, build/crash",
        "shop.gradle.kts, true, build/crash",
        "pom.xml build.gradle, true, build/crash",
        "pom.xml build.gradle, false, target/crash",
        "README, false, target/crash"
    })
    void filesGoIntoTheOutputDirectoryOfTheBuildTool(
            String files, boolean runByGradle, String expected, @TempDir Path project) throws IOException {
        for (String file : files.split(" ")) {
            Files.createFile(project.resolve(file));
        }

        assertEquals(project.resolve(expected), Scratch.defaultParent(project, runByGradle));
    }
}
