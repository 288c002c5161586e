package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how the inspection commands report blobs. Here, values over 1,000 bytes are blobs, with 512-byte chunks. */
@Tag("long")
class LargeValuesTest {

    private static final int HEADER = 64;
    private static final int CHUNK = 512;

    private static final Options OPTIONS = Options.defaults()
            .mergePolicy(MergePolicy.manual())
            .blobThreshold(1000)
            .blobChunkLength(CHUNK);

    @TempDir
    Path directory;

    private Path store;
    private Path first;

    @BeforeEach
    void fillStore() throws IOException {
        store = directory.resolve("store");
        try (Stave open = Stave.open(store, OPTIONS)) {
            open.put("a".getBytes(), value(1, 5000));
            first = blobs().get(0);
            open.put("b".getBytes(), value(2, 3000));
            open.put("small".getBytes(), "little".getBytes());
        }
    }

    private static byte[] value(int seed, int length) {
        byte[] value = new byte[length];
        new Random(seed).nextBytes(value);
        return value;
    }

    private List<Path> blobs() throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(file -> file.toString().endsWith(".blob"))
                    .sorted()
                    .toList();
        }
    }

    @Test
    void verifyReadsEveryChunkAndInfoCountsBlobs() {
        CommandResult verify = CommandResult.of("verify", store);
        assertEquals(0, verify.code(), verify.out());
        assertTrue(verify.out().contains("all chunks are valid: 7.8 KiB in 2 blobs\n"), verify.out());
        assertTrue(CommandResult.of("verify", "--json", store).out().contains("\"damaged\" : 0"));
        CommandResult info = CommandResult.of("info", store);
        assertEquals(0, info.code(), info.out());
        assertTrue(info.out().matches("(?s).*blobs +7.8 KiB in 2 blobs\n.*"), info.out());
        assertTrue(info.out().contains(", blobs 8.0 KiB, other files "), info.out());
        CommandResult quick = CommandResult.of("info", "--quick", store);
        assertTrue(quick.out().matches("(?s).*blobs +2 files of 8.0 KiB\n.*"), quick.out());
        assertTrue(CommandResult.of("info", "--json", store).out().contains("\"liveBytes\" : 8000"));
    }

    @Test
    void blobsAreNotMentionedIfThereAreNone() {
        Path plain = directory.resolve("plain");
        assertEquals(
                0, CommandResult.of("put", "--create", plain, "key", "value").code());
        for (List<Object> command : List.<List<Object>>of(
                List.of("verify", plain), List.of("verify", "--json", plain), List.of("info", plain))) {
            CommandResult run = CommandResult.of(command.toArray());
            assertFalse(run.out().contains("blobs"), run.out());
        }
    }

    @Test
    void corruptChunkIsReported() throws IOException {
        byte[] bytes = Files.readAllBytes(first);
        bytes[HEADER + CHUNK + 7] ^= 1;
        Files.write(first, bytes);
        CommandResult verify = CommandResult.of("verify", store);
        assertEquals(3, verify.code(), verify.out());
        String name = String.valueOf(first.getFileName());
        assertTrue(verify.out().contains(name + " at offset " + (HEADER + CHUNK)), verify.out());
        assertTrue(verify.out().contains("a chunk with checksum"), verify.out());
        assertTrue(verify.out().contains("1 damaged or missing: 7.8 KiB in 2 blobs"), verify.out());
        assertTrue(verify.out().contains("matches the segments"), "a corrupt blob does not affect the keydir check");
        assertEquals(3, CommandResult.of("get", store, "a").code());
        assertEquals(0, CommandResult.of("get", store, "b").code());
        CommandResult export = CommandResult.of("export", store);
        assertEquals(3, export.code());
        assertTrue(export.out().endsWith("{\"entries\":2}\n"), export.out());
        assertTrue(export.err().contains(name), export.err());
    }

    @Test
    void verifyReportsCorruptAndMissingBlobFiles() throws IOException {
        byte[] bytes = Files.readAllBytes(first);
        bytes[bytes.length - 1] ^= 1;
        Files.write(first, bytes);
        Files.delete(blobs().get(1));
        CommandResult verify = CommandResult.of("verify", store);
        assertEquals(3, verify.code(), verify.out());
        assertTrue(verify.out().contains("at offset 5,064"), verify.out());
        assertTrue(verify.out().contains("a blob of 3000 bytes"), verify.out());
        assertTrue(verify.out().contains("no file"), verify.out());
        assertTrue(verify.out().contains("2 damaged or missing: 7.8 KiB in 2 blobs"), verify.out());
    }

    @Test
    void orphanBlobsAndPendingUploadsAreListedButAreNotErrors() throws IOException {
        try (Stave open = Stave.open(store, OPTIONS);
                BlobUpload upload = open.beginUpload("c".getBytes())) {
            upload.write(1, ByteBuffer.allocate(CHUNK));
        }
        Files.copy(first, store.resolve("0000000000ffffff.blob"));
        for (String command : List.of("verify", "info")) {
            CommandResult run = CommandResult.of(command, store);
            assertEquals(0, run.code(), run.out());
            assertTrue(run.out().contains("1 file of 5.0 KiB that no live record refers to"), run.out());
            assertTrue(run.out().contains("1 pending upload, 512 B received"), run.out());
        }
    }

    /** A blob may be deleted before the record that supersedes it is synced. That is not corruption. */
    @Test
    void blobJustDeletedByWriterIsNotReportedMissing() throws Exception {
        try (Stave open = Stave.open(store, OPTIONS)) {
            open.put("a".getBytes(), value(3, 4000));
            assertTrue(open.delete("b".getBytes()) > 0);
            awaitBlobs(1);
            CommandResult beside = CommandResult.of("verify", store);
            assertEquals(0, beside.code(), beside.out());
            Files.delete(blobs().get(blobs().size() - 1));
            CommandResult missing = CommandResult.of("verify", store);
            assertEquals(3, missing.code(), missing.out());
            assertTrue(missing.out().contains("a blob of 4000 bytes"), missing.out());
        }
    }

    private void awaitBlobs(int left) throws Exception {
        await(() -> blobs().size() <= left, "what was given up is not deleted");
    }

    private static void await(Callable<Boolean> condition, String otherwise) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(600);
        while (!condition.call()) {
            assertTrue(System.nanoTime() < deadline, otherwise);
            TimeUnit.MILLISECONDS.sleep(2); // polls, as there is no signal to wait for
        }
    }

    /** Readers see the new value only shortly after the old blob file is deleted. */
    @Test
    void getFindsValueThatJustReplacedABlob() throws Exception {
        try (Stave open = Stave.open(store, OPTIONS)) {
            assertTrue(open.delete("b".getBytes()) > 0);
            open.put("a".getBytes(), "short".getBytes());
            awaitBlobs(0);
            CommandResult get = CommandResult.of("get", store, "a");
            assertEquals("short", get.out(), get.err());
            open.put("a".getBytes(), value(3, 4000));
            await(
                    () -> CommandResult.of("scan", store).out().contains("<large value of 4,000 bytes>"),
                    "it is not shown");
            open.put("a".getBytes(), "shorter".getBytes());
            awaitBlobs(0);
            CommandResult scan = CommandResult.of("scan", "--prefix=a", store);
            assertEquals("a\tshorter\n", scan.out(), scan.err());
        }
    }

    @Test
    void scanShowsBlobLengthWithoutReadingIt() throws IOException {
        assertTrue(
                CommandResult.of("scan", "--prefix=a", store).out().contains("a\t<large value of 5,000 bytes>\n"),
                "also in an ordered scan");
        Files.delete(first);
        CommandResult scan = CommandResult.of("scan", store);
        assertEquals(0, scan.code(), scan.err());
        assertTrue(scan.out().contains("a\t<large value of 5,000 bytes>\n"), scan.out());
        assertTrue(scan.out().contains("small\tlittle\n"), scan.out());
    }
}
