package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.docs.Pages.Block;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compiles and runs each program in {@code docs/examples}, and compares its output with the README there. */
class ExamplesTest {

    private static final Path EXAMPLES = Pages.root().resolve("docs/examples");

    /** JUnit closes the stream. */
    static Stream<String> examples() throws IOException {
        return Files.list(EXAMPLES)
                .map(file -> file.getFileName().toString())
                .filter(name -> name.endsWith(".java"))
                .map(name -> name.replace(".java", ""))
                .sorted();
    }

    @ParameterizedTest
    @MethodSource("examples")
    void examplePrintsWhatThePageShows(String name, @TempDir Path directory) throws Exception {
        Block shown = Pages.page("docs/examples/README.md").blocks("console").stream()
                .filter(block -> block.lines().get(0).equals("$ docs/examples/run " + name))
                .findFirst()
                .orElseThrow(() -> new AssertionError("the page does not show " + name));
        String source = Pages.text(EXAMPLES.resolve(name + ".java"));

        String printed = ExampleCode.run(directory, name, source, directory.resolve("data"));

        assertTrue(shown.showsOutput(printed), printed);
    }
}
