package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreLockedException;
import io.stave.TestDepth;
import io.stave.cli.Main;
import io.stave.crashtest.runner.Jvm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests that a reader sees every acknowledged write of another process that has stopped writing. */
@Tag("long")
@Tag("proof")
@Timeout(600)
class LastWriteTest {

    private static final byte[] KEY = LastWriter.bytes(LastWriter.KEY);
    private static final byte[] LAST = LastWriter.bytes("" + LastWriter.WRITES);

    @TempDir
    Path directory;

    static List<String> modes() {
        return TestDepth.some(List.of("OS", "INTERVAL", "SYNC"), 3);
    }

    private Jvm start(String mode, String end) throws IOException {
        return Jvm.start(LastWriter.class, List.of(), List.of(store().toString(), mode, end));
    }

    private Path store() {
        return directory.resolve("store");
    }

    @ParameterizedTest
    @MethodSource("modes")
    void readerSeesTheLastWriteOfAnIdleWriter(String mode) throws Exception {
        try (Jvm writer = start(mode, "idle")) {
            writer.await(Run.WARMED_UP);
            try (ReadOnlyStave reader = Stave.openReadOnly(store())) {
                while (!Arrays.equals(LAST, reader.get(KEY))) {
                    TimeUnit.MILLISECONDS.sleep(10);
                    reader.refresh();
                }
                assertThrows(
                        StoreLockedException.class,
                        () -> Stave.open(store()),
                        "a reader does not affect the writer's lock");
                assertEquals(Jvm.KILLED, writer.kill());
                assertFalse(reader.refresh(), "there are no further writes");
            }
        }
    }

    @ParameterizedTest
    @MethodSource("modes")
    void readerSeesTheLastWriteOfAKilledWriter(String mode) throws Exception {
        try (Jvm writer = start(mode, "die")) {
            assertEquals(Jvm.KILLED, writer.join(), writer::output);
        }
        try (ReadOnlyStave reader = Stave.openReadOnly(store())) {
            assertArrayEquals(LAST, reader.get(KEY));
        }
    }

    /** Each command runs in its own process. */
    @Test
    void cliCommandsSeeTheLastWriteOfAKilledWriter() throws Exception {
        readerSeesTheLastWriteOfAKilledWriter("SYNC");
        assertEquals(List.of("3"), run("get", store(), LastWriter.KEY));
        assertTrue(run("scan", store()).toString().contains(LastWriter.KEY));
        assertTrue(run("export", store()).toString().contains(LastWriter.KEY));
        run("checkpoint", store(), directory.resolve("backup"));
        assertEquals(List.of("3"), run("get", directory.resolve("backup"), LastWriter.KEY));
    }

    private static List<String> run(Object... arguments) throws Exception {
        List<String> texts = Arrays.stream(arguments).map(String::valueOf).toList();
        try (Jvm command = Jvm.start(Main.class, List.of(), texts)) {
            assertEquals(0, command.join(), command::output);
            return command.lines("");
        }
    }
}
