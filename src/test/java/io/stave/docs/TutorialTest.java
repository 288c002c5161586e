package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.CommandResult;
import io.stave.docs.Pages.Block;
import io.stave.docs.Pages.Page;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows the tutorial: compiles and runs its queue and its crash test, and compares the output of its commands. */
class TutorialTest {

    /** Runs the tutorial's program, and then checks the leases on another store. */
    private static final String CRASH_TEST = """
            class Launcher {
                public static void main(String[] args) throws Exception {
                    JobQueueTest.class.getDeclaredMethod("noJobIsLostOrCompletedTwice").invoke(new JobQueueTest());
                }
            }
            """;

    private final Page page = Pages.page("docs/manual/START.md");
    private final String queue = Pages.text(Pages.root().resolve("docs/examples/JobQueue.java"));

    @TempDir
    private Path directory;

    /** Joins the queue, the page's test and a launcher into one file. */
    private String source(String launcher) {
        return Stream.concat(queue.lines(), page.blocks("java").get(1).lines().stream())
                .sorted(Comparator.comparing(line -> !line.startsWith("import ")))
                .collect(Collectors.joining("\n", "", "\n" + launcher));
    }

    @Test
    void excerptIsPartOfTheProgram() {
        String excerpt = String.join("\n", page.blocks("java").get(0).lines());
        assertTrue(queue.replaceAll("\\s+", " ").contains(excerpt.replaceAll("\\s+", " ")));
    }

    @Test
    void programAndCommandsPrintWhatThePageShows() throws Exception {
        Path store = directory.resolve("queue-store");
        List<Block> consoles = page.blocks("console");
        List<String> program = consoles.get(0).lines();
        assertEquals(
                program.subList(1, program.size()),
                ExampleCode.run(directory, "JobQueue", queue, store).lines().toList());

        assertEquals(4, consoles.size()); // TutorialProjectIT runs the second
        for (Block console : consoles.subList(2, consoles.size())) {
            for (String example : String.join("\n", console.lines()).split("\n(?=\\$ )")) {
                runCommand(example.lines().toList(), store);
            }
        }
    }

    /** Runs the first line. The others are its output, unless the page omits that. */
    private static void runCommand(List<String> lines, Path store) {
        CommandResult result = CommandResult.of(
                Stream.of(lines.get(0).replace("$ ./stave ", "").split(" "))
                        .map(word -> word.equals("queue-store") ? store : word)
                        .toArray());
        assertEquals(0, result.code(), lines.get(0) + ": " + result);
        if (lines.size() > 1) {
            assertEquals(lines.subList(1, lines.size()), result.out().lines().toList());
        }
    }

    @Tag("long")
    @Test
    void crashTestPasses() throws Exception {
        String fewFaults = source(CRASH_TEST).replace(".verify(", ".only(\"after write,batch: last record\").verify(");
        String printed = ExampleCode.run(directory, "Launcher", fewFaults, directory);
        assertTrue(printed.contains("PASSED: 5 of 5 rules fired"), printed);
    }
}
