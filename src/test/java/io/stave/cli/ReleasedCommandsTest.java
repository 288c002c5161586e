package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Tests script compatibility: every released command still exists and accepts its released options. */
class ReleasedCommandsTest {

    @TestFactory
    Stream<DynamicTest> everyReleasedCommandAcceptsItsOptions() throws IOException {
        return Files.readAllLines(Path.of("src/test/resources/released/cli.txt")).stream()
                .map(line -> DynamicTest.dynamicTest(line, () -> assertAcceptsOptions(line.split(": ", 2))));
    }

    private static void assertAcceptsOptions(String... commandAndOptions) {
        CommandResult help = CommandResult.of((Object[]) (commandAndOptions[0] + " --help").split(" "));
        assertEquals(0, help.code(), help.err());
        for (String option : commandAndOptions[1].trim().split(" ")) {
            assertTrue(
                    Arrays.asList(help.out().split("[^a-z0-9-]+")).contains(option),
                    () -> option + " is gone:\n" + help.out());
        }
    }
}
