package io.stave.released;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests that a program compiled against a release still runs, including its own implementations of Stave's interfaces.
 * Covers the library, its adapters and the crash test kit; the Kafka adapter's module checks its own API.
 */
class ReleasedApiTest {

    private static final Path RELEASED = Path.of("src/test/resources/released");

    private static List<String> released;
    private static PublicApi current;

    @BeforeAll
    static void listApis() throws Exception {
        released = Files.readAllLines(RELEASED.resolve("api.txt"));
        current = PublicApi.ofPackagesIn(released);
    }

    @Test
    void apiIsCompatibleWithTheLastRelease() {
        assertEquals(List.of(), current.breaks(released));
    }

    /** Keeps all compatibility tests from falling behind. */
    @Test
    void releaseCommitHasRenewedTheFiles() throws IOException {
        Matcher version = Pattern.compile("<version>(.*?)</version>").matcher(Files.readString(Path.of("pom.xml")));

        assertTrue(version.find());
        assertTrue(
                version.group(1).endsWith("-SNAPSHOT") || Files.isDirectory(RELEASED.resolve(version.group(1))),
                "run src/test/released/renew for release " + version.group(1));
    }

    @Test
    void removalsAreBreaks() {
        assertEquals(
                List.of("io.stave.Gone was removed", "io.stave.KeySpace lost: gone(): void"),
                current.breaks(List.of("io.stave.Gone", "io.stave.KeySpace", "  gone(): void")));
    }

    @Test
    void newAbstractMethodIsABreakInEverySubinterface() {
        List<String> earlier = new ArrayList<>(current.lines());
        earlier.removeIf("  abstract stats()"::equals);

        assertEquals(
                List.of(
                        "io.stave.ReadOnlyStave gained: abstract stats()",
                        "io.stave.Stave gained: abstract stats()",
                        "io.stave.StaveReader gained: abstract stats()"),
                current.breaks(earlier));
    }
}
