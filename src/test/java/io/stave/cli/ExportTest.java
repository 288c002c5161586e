package io.stave.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.common.OutputFile;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that an export harms no earlier file, and finishes while a writer replaces blobs. */
class ExportTest {

    private static final Options SMALL_BLOBS = Options.defaults().blobThreshold(1 << 20);

    @TempDir
    private Path directory;

    private Path store;
    private Path file;

    @BeforeEach
    void create() throws IOException {
        store = directory.resolve("store");
        file = Files.writeString(Files.createDirectory(directory.resolve("out")).resolve("export"), "previous");
        try (Stave writer = Stave.open(store, SMALL_BLOBS)) {
            writer.put(bytes("first"), bytes("x".repeat(200_000))); // more than the export buffers
            writer.put(bytes("replaced"), bytes("a".repeat(2 << 20)));
            writer.put(bytes("deleted"), bytes("a".repeat(2 << 20)));
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private List<Path> written() throws IOException {
        try (Stream<Path> files = Files.list(file.getParent())) {
            return files.sorted().toList();
        }
    }

    @Test
    void exportWithDamageKeepsThePreviousFile() throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            Path blob = files.filter(one -> one.toString().endsWith(".blob"))
                    .findFirst()
                    .orElseThrow();
            byte[] content = Files.readAllBytes(blob);
            content[content.length / 2] ^= 1;
            Files.write(blob, content);
        }
        CommandResult run = CommandResult.of("export", store, file);
        assertEquals(3, run.code(), run.err());
        Path incomplete = file.resolveSibling("export.incomplete");
        assertEquals(List.of(file, incomplete), written());
        assertEquals("previous", Files.readString(file));
        assertTrue(Files.readString(incomplete).endsWith("{\"entries\":2}\n"));
        assertTrue(run.err().contains(incomplete.toString()), run.err());
    }

    @Test
    void fileOfAStoreIsNeverReplaced() throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            for (Path own : files.filter(Files::isRegularFile).toList()) {
                CommandResult run = CommandResult.of("export", store, own);
                assertEquals(2, run.code(), own + ": " + run.err());
            }
        }
        assertEquals(
                0,
                CommandResult.of("export", store, store.resolve("export.json")).code());
    }

    @Test
    void uncommittedOutputLeavesNoTrace() throws IOException {
        for (Path target : List.of(file, file.resolveSibling("new"))) {
            try (OutputFile out = OutputFile.open(target)) {
                out.stream().write(1);
            }
        }
        assertEquals(List.of(file), written());
        assertEquals("previous", Files.readString(file));
    }

    @ParameterizedTest
    @ValueSource(strings = {"export", "report"})
    @EnabledOnOs({OS.LINUX, OS.MAC})
    void fileIsReplacedRatherThanOverwrittenAndKeepsItsLinkAndPermissions(String command) throws IOException {
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
        Path link = Files.createSymbolicLink(directory.resolve("link"), Path.of("out/export"));
        Path old = Files.createLink(directory.resolve("old"), file);
        assertEquals(
                0,
                CommandResult.of(command, store, command.equals("report") ? "--html=" + link : link)
                        .code());
        assertEquals(8, Files.size(old));
        assertTrue(Files.size(file) > 8 && Files.isSymbolicLink(link));
        assertEquals("rw-r-----", PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
        assertEquals(List.of(file), written());
    }

    @Test
    @EnabledOnOs({OS.LINUX, OS.MAC})
    void namedPipeIsWrittenDirectly() throws Exception {
        Path pipe = directory.resolve("pipe");
        assertEquals(0, new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor());
        CompletableFuture<CommandResult> export =
                CompletableFuture.supplyAsync(() -> CommandResult.of("export", store, pipe));
        assertTrue(Files.readString(pipe).endsWith("{\"entries\":3}\n"));
        assertEquals(0, export.join().code());
        assertFalse(Files.isRegularFile(pipe));
    }

    @Test
    void blobsThatChangeDuringAnExportAreTakenInTheirLaterState() {
        ByteArrayOutputStream out = new ByteArrayOutputStream() {
            @Override
            public synchronized void write(byte[] bytes, int from, int length) {
                if (size() == 0) {
                    CompletableFuture.runAsync(() -> {
                                try (Stave writer = Stave.open(store, SMALL_BLOBS)) {
                                    writer.put(bytes("replaced"), bytes("b".repeat(2 << 20)));
                                    writer.delete(bytes("deleted"));
                                }
                            })
                            .join();
                }
                super.write(bytes, from, length);
            }
        };
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                new PrintStream(out, true, UTF_8), new PrintStream(err, true, UTF_8), Style.PLAIN, Style.PLAIN, false);
        int code = Main.run(terminal, List.of(), new String[] {"export", store.toString()});
        String notes = err.toString(UTF_8);
        assertEquals(0, code, notes);
        assertTrue(out.toString(UTF_8).endsWith("bbb\"}\n{\"entries\":2}\n"));
        assertTrue(notes.contains("key replaced was replaced") && notes.contains("key deleted was deleted"), notes);
    }
}
