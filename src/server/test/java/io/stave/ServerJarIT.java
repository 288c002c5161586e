package io.stave;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.docs.Pages;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarFile;
import org.junit.jupiter.api.Test;

class ServerJarIT {

    @Test
    void serverJarIncludesLicencesAndNoticesOfBundledLibraries() throws IOException {
        RunnableJarsIT.assertIncludesLicences("server");
    }

    @Test
    void serverJarContainsNothingOfTheCrashTestKit() throws IOException {
        Path path = Pages.root().resolve("target/stave-" + Pages.version() + "-server.jar");
        try (JarFile jar = new JarFile(path.toFile())) {
            assertEquals(
                    List.of(),
                    jar.stream()
                            .filter(entry -> entry.getName().startsWith("io/stave/crash"))
                            .toList());
        }
    }
}
