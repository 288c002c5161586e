package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobReader;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that commands stream values that are larger than their heap. */
@Tag("long")
class LargeValueMemoryTest {

    private static final int LENGTH = (48 << 20) + 1;
    private static final int TIMEOUT_SECONDS = 600;

    @TempDir
    Path directory;

    private Path value;
    private Path store;

    @BeforeEach
    void createValue() throws IOException {
        value = directory.resolve("value");
        store = directory.resolve("store");
        byte[] piece = new byte[1 << 20];
        Random random = new Random(1);
        try (OutputStream out = Files.newOutputStream(value)) {
            for (int left = LENGTH; left > 0; left -= piece.length) {
                random.nextBytes(piece);
                out.write(piece, 0, Math.min(left, piece.length));
            }
        }
    }

    @Test
    void valueLargerThanHeapRoundTrips() throws Exception {
        Path export = directory.resolve("export");
        Path copy = directory.resolve("copy");
        Path got = directory.resolve("got");
        assertEquals(
                "put 50,331,649 bytes, version 1\n",
                run("put", "--create", store, "large", "--ttl=7d", "--file", value));
        stave(Redirect.PIPE, got, "get", store, "large");
        assertEquals(-1, Files.mismatch(value, got));
        assertTrue(run("verify", store).contains("all chunks are valid: 48.0 MiB in 1 blob\n"));
        run("export", store, export);
        assertEquals("put 1 entry\n", run("import", "--create", copy, export));
        assertSame(copy);
        stave(Redirect.from(value.toFile()), got, "put", copy, "large");
        assertEquals(1, blobs(copy), "the replaced blob is deleted");
        stave(Redirect.PIPE, got, "get", "--json", copy, "large");
        try (InputStream in = Files.newInputStream(got)) {
            String begin = "{\"schema\":1,\"key\":\"large\",\"value64\":\"";
            assertEquals(begin, new String(in.readNBytes(begin.length()), StandardCharsets.US_ASCII));
        }
        assertTrue(Files.size(got) > LENGTH / 3L * 4);
    }

    private void assertSame(Path copy) throws IOException {
        try (ReadOnlyStave from = Stave.openReadOnly(store);
                ReadOnlyStave to = Stave.openReadOnly(copy);
                BlobReader original = from.openReader("large".getBytes(StandardCharsets.US_ASCII));
                BlobReader imported = to.openReader("large".getBytes(StandardCharsets.US_ASCII));
                InputStream expected = Files.newInputStream(value)) {
            assertEquals(original.expiry(), imported.expiry());
            byte[] piece = new byte[1 << 20];
            for (int count = expected.read(piece); count >= 0; count = expected.read(piece)) {
                byte[] found = imported.stream().readNBytes(count);
                assertTrue(Arrays.equals(found, 0, found.length, piece, 0, count));
            }
            assertEquals(LENGTH, imported.size());
        }
    }

    @Test
    void importTruncatedInsideBlobLeavesKeyUnchanged() throws Exception {
        Path export = directory.resolve("export");
        run("put", "--create", store, "large", "--file", value);
        run("export", store, export);
        try (var file = Files.newByteChannel(export, StandardOpenOption.WRITE)) {
            file.truncate(Files.size(export) / 2);
        }
        Path copy = directory.resolve("copy");
        run("put", "--create", copy, "large", "old");
        CommandResult torn = CommandResult.of("import", copy, export);
        assertEquals(1, torn.code(), torn.out());
        assertTrue(torn.err().contains("line 2"), torn.err());
        assertEquals("old", CommandResult.of("get", copy, "large").out());
        assertEquals(0, blobs(copy));
        String long64 = Files.readString(export).replaceFirst("(?s).*\"value64\":\"", "");
        Path swapped = directory.resolve("swapped");
        Files.writeString(swapped, "{\"value64\":\"" + long64);
        CommandResult before = CommandResult.of("import", copy, swapped);
        assertEquals(1, before.code());
        assertTrue(before.err().contains("the key must precede"), before.err());
    }

    private static long blobs(Path store) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(file -> file.toString().endsWith(".blob")).count();
        }
    }

    private String run(Object... arguments) throws Exception {
        Path out = directory.resolve("out");
        stave(Redirect.PIPE, out, arguments);
        return Files.readString(out);
    }

    /** Runs a command in a separate process and asserts that it succeeds. */
    private void stave(Redirect in, Path out, Object... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx64m",
                "-XX:MaxDirectMemorySize=64m",
                "-XX:+UseSerialGC",
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName()));
        Stream.of(arguments).map(String::valueOf).forEach(command::add);
        Path err = directory.resolve("err");
        Process process = new ProcessBuilder(command)
                .redirectInput(in)
                .redirectOutput(out.toFile())
                .redirectError(err.toFile())
                .start();
        try {
            assertTrue(process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS), "the command did not exit");
            assertEquals(0, process.exitValue(), () -> String.join(" ", command) + "\n" + read(err));
        } finally {
            process.destroyForcibly();
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            return e.toString();
        }
    }
}
