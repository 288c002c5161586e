package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.cli.terminal.StandardOutput;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests commands whose output fails or whose pipe is closed early. */
class OutputTest {

    @TempDir
    Path directory;

    private Path store;

    @BeforeEach
    void fillStore() {
        store = directory.resolve("store");
        try (Stave open = Stave.open(store)) {
            Batch batch = new Batch();
            for (int i = 0; i < 300; i++) {
                batch.put(("key-" + i).getBytes(StandardCharsets.UTF_8), new byte[1000]);
            }
            open.apply(batch);
        }
    }

    @Test
    void everyCommandFailsIfOutputDiskIsFull() {
        assertAll(Stream.of(
                        "get STORE key-1",
                        "get --json STORE key-1",
                        "put STORE key-1 value",
                        "delete STORE key-2",
                        "scan STORE",
                        "export STORE",
                        "info STORE",
                        "info --json STORE",
                        "stats STORE",
                        "verify STORE",
                        "hint show STORE 1",
                        "hint dump STORE 1",
                        "segment dump --json STORE 1",
                        "merge STORE",
                        "report --html=STORE/../page.html STORE",
                        "completion",
                        "help",
                        "help hint show",
                        "merge --help",
                        "--version")
                .map(command -> () -> {
                    FailingOutput disk = new FailingOutput(0, "No space left on device");
                    String complaint = run(1, disk, command);
                    assertEquals(
                            "stave: cannot write to standard output: No space left on device\n", complaint, command);
                }));
    }

    @Tag("long")
    @Test
    @EnabledOnOs(OS.LINUX)
    void realProcessFailsIfOutputDiskIsFull() throws Exception {
        Process version = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        "--version")
                .redirectOutput(new File("/dev/full"))
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertEquals(1, version.waitFor());
    }

    /**
     * {@code stave scan store | head -1} must not abort a script that stops on errors. Only an export is useless when
     * partial.
     */
    @Test
    void brokenPipeIsNotAnError() {
        for (String command : List.of("info STORE", "put STORE a b", "scan STORE", "segment dump --values STORE 1")) {
            FailingOutput head = new FailingOutput(0, "Broken pipe");
            assertEquals("", run(0, head, command), command);
            assertTrue(head.writes <= 5 || command.startsWith("info"), () -> command + " kept writing: " + head.writes);
        }
        FailingOutput head = new FailingOutput(1, "Broken pipe");
        assertEquals("", run(141, head, "export STORE"));
        assertTrue(head.writes <= 5, () -> "export kept writing: " + head.writes);
    }

    /** A wrapped line takes two rows, so each refresh would start lower than the previous one. */
    @Test
    void watchDisablesLineWrappingOnATerminal() throws IOException {
        Files.writeString(store.resolve("STATS"), "stave-stats 1\nkeys 1\nend\n");
        ByteArrayOutputStream screen = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(screen, true, StandardCharsets.UTF_8);
        Terminal terminal = new Terminal(out, out, Style.PLAIN, Style.PLAIN, true, true);
        assertEquals(0, Main.run(terminal, List.of(), "watch", "--count=1", store.toString()));
        String shown = screen.toString(StandardCharsets.UTF_8);
        assertTrue(shown.startsWith("\u001b[?7l") && shown.endsWith("\u001b[?7h"), shown);
    }

    private String run(int code, OutputStream out, String command) {
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                new PrintStream(new StandardOutput(out, false), true, StandardCharsets.UTF_8),
                new PrintStream(err, true, StandardCharsets.UTF_8),
                Style.PLAIN,
                Style.PLAIN,
                false);
        String[] words = command.replace("STORE", store.toString()).split(" ");
        assertEquals(code, Main.run(terminal, List.of(), words), () -> command + err.toString(StandardCharsets.UTF_8));
        return err.toString(StandardCharsets.UTF_8);
    }

    /** Accepts a fixed number of writes, then fails. */
    private static final class FailingOutput extends OutputStream {
        private final int taken;
        private final String reason;
        private int writes;

        FailingOutput(int taken, String reason) {
            this.taken = taken;
            this.reason = reason;
        }

        @Override
        public void write(int one) throws IOException {
            write(new byte[1], 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            if (++writes > taken) {
                throw new IOException(reason);
            }
        }
    }
}
