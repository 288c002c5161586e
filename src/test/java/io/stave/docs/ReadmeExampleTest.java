package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import io.stave.Entry;
import io.stave.Stave;
import io.stave.docs.Pages.Block;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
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

        assertEquals("Hello, moon", printed.strip());
        try (Stave reopened = Stave.open(store)) {
            Entry entry = reopened.getEntry("planet".getBytes(StandardCharsets.UTF_8));
            assertNotNull(entry);
            assertArrayEquals("moon".getBytes(StandardCharsets.UTF_8), entry.value());
            assertEquals(2, entry.version(), "the put was version 1, the compare-and-set version 2");
        }
    }

    private static String example() {
        List<Block> blocks = Pages.page("README.md").blocks("java");
        assertEquals(2, blocks.size(), "this example, and the one that CrashTestJarsIT runs");
        List<String> lines = blocks.get(0).lines();

        return String.join("\n", lines) + "\n";
    }
}
