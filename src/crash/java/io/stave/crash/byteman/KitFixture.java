package io.stave.crash.byteman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.Stave;
import io.stave.TypedStave;
import io.stave.crashtest.CrashTest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Runs a {@link CrashTest} in a temporary directory, captures its report, and checks that no child outlives it. */
public abstract class KitFixture {

    protected static final String DIRECTORY = "stave.crash.dir";
    protected static final CrashTest.Check ANYTHING = (store, done) -> {};

    protected final ByteArrayOutputStream printed = new ByteArrayOutputStream();

    @TempDir
    protected Path directory;

    private final PrintStream out = System.out;
    private final String defaultDirectory = System.getProperty(DIRECTORY, "target/crash");
    private final Set<ProcessHandle> otherChildren =
            ProcessHandle.current().children().collect(Collectors.toSet());

    @BeforeEach
    protected void redirect() {
        System.setProperty(DIRECTORY, directory.toString());
        System.setOut(new PrintStream(printed, true, UTF_8));
    }

    @AfterEach
    protected void noChildIsLeft() {
        System.setProperty(DIRECTORY, defaultDirectory);
        System.setOut(out);
        out.print(printed.toString(UTF_8));
        assertTrue(ProcessHandle.current().children().allMatch(otherChildren::contains));
    }

    protected static TypedStave<String, String> strings(Stave store) {
        return store.typed(Codec.STRING, Codec.STRING);
    }

    protected static String failure(CrashTest test, CrashTest.Check check) {
        return assertThrows(AssertionError.class, () -> test.verify(check)).getMessage();
    }

    protected static void assertFinds(String regex, Object text) {
        assertTrue(Pattern.compile(regex).matcher(text.toString()).find(), text::toString);
    }

    /** The directories that the kit has kept. */
    protected List<Path> kept() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(Files::isDirectory).toList();
        }
    }

    protected void assertNothingIsLeft() throws IOException {
        assertEquals(List.of(), kept());
    }
}
