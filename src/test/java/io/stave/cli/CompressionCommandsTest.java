package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code --compression}, and the other commands on a compressed store. */
class CompressionCommandsTest {

    private static final String TEXT = "to be or not to be ".repeat(20);
    private static final List<String> ENTRIES = IntStream.range(100, 400)
            .mapToObj(i -> "{\"key\":\"k" + i + "\",\"value\":\"" + TEXT + i + "\"}")
            .toList();

    @TempDir
    Path directory;

    private Path store;

    private static String run(Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(0, result.code(), result::toString);
        return result.out();
    }

    @BeforeEach
    void importCompressed() throws IOException {
        store = directory.resolve("store");
        run("import", "--create", "--compression=zstd", store, Files.write(directory.resolve("input"), ENTRIES));
    }

    @Test
    void commandsShowDecompressedValues() throws IOException {
        assertTrue(run("get", store, "k123").startsWith(TEXT + 123));
        assertEquals(
                300,
                run("export", store).lines().filter(line -> line.contains(TEXT)).count());
        run("verify", store);
        try (Stream<Path> files = Files.list(store)) {
            Path segment = files.filter(file -> file.toString().endsWith(".seg"))
                    .findFirst()
                    .orElseThrow();
            Path standalone = Files.copy(segment, directory.resolve(segment.getFileName()));
            for (Path file : List.of(segment, standalone)) {
                assertTrue(run("segment", "dump", "--values", "--utf8", file).contains("= to be or not to be to be"));
            }
        }
    }

    @Test
    void storeStaysCompressedUntilAMergeTurnsItOff() {
        run("put", store, "k100", "new");
        run("merge", store);
        String info = run("info", store);
        assertTrue(info.contains("ratio 0.") && info.contains("in 1 of 1 segment"), info);
        assertTrue(run("info", "--json", store).contains("\"uncompressedBytes\""));

        assertTrue(run("merge", "--compression=none", store).contains("grew by"));
        assertFalse(run("info", "--json", store).contains("\"uncompressedBytes\""));
        assertTrue(run("get", store, "k123").startsWith(TEXT + 123));
    }

    @Test
    void unknownCodecIsAUsageError() {
        CommandResult result = CommandResult.of("merge", "--compression=lz4", store);
        assertEquals(2, result.code());
        assertTrue(result.err().contains("zstd or none"), result::err);
    }
}
