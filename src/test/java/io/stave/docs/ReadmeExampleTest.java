package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Codec;
import io.stave.Stave;
import io.stave.docs.Pages.Block;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the README's example compiles unchanged and behaves as described. */
class ReadmeExampleTest {

    @TempDir
    private Path directory;

    @Test
    void readmeExampleCompilesAndRuns() throws Exception {
        Path store = directory.resolve("store");
        String printed = ExampleCode.run(directory, "Hello", example(), store);

        assertEquals("7 in stock", printed.strip());
        try (Stave reopened = Stave.open(store)) {
            assertEquals(
                    Map.of("in stock", 7L, "sold", 3L),
                    Map.copyOf(reopened.space("books")
                            .typed(Codec.STRING, Codec.LONG)
                            .asMap()));
        }
    }

    private static String example() {
        List<Block> blocks = Pages.page("README.md").blocks("java");
        assertEquals(1, blocks.size(), "each example needs a test");
        List<String> lines = blocks.get(0).lines();

        return String.join("\n", lines) + "\n";
    }
}
