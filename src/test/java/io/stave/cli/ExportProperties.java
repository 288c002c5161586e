package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.terminal.Units;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Property tests: import reads back exactly what export wrote. */
class ExportProperties {

    private static final int ENTRIES = 3000;

    @TempDir
    Path directory;

    private record Entry(byte[] value, Instant expires) {}

    @Test
    void arbitraryBytesAndExpiriesRoundTrip() throws IOException {
        Random random = new Random(7);
        Map<String, Entry> entries = new TreeMap<>();
        Path from = directory.resolve("from");
        Batch batch = new Batch();
        try (Stave store = Stave.open(from)) {
            while (entries.size() < ENTRIES) {
                byte[] key = bytes(random, 1 + random.nextInt(30));
                byte[] value = bytes(random, random.nextInt(20) == 0 ? 9000 : random.nextInt(60));
                Instant expires = random.nextInt(3) > 0
                        ? null
                        : Instant.ofEpochMilli(Long.MAX_VALUE - 1 - random.nextLong(1L << random.nextInt(1, 63)));
                WriteOptions how = WriteOptions.defaults();
                batch.put(key, value, expires == null ? how : how.expiry(expires));
                entries.put(new String(key, StandardCharsets.ISO_8859_1), new Entry(value, expires));
            }
            store.apply(batch);
        }
        Path file = directory.resolve("file");
        Path to = directory.resolve("to");
        assertEquals(0, CommandResult.of("export", from, file).code());
        CommandResult run = CommandResult.of("import", "--create", to, file);
        assertEquals("put " + Units.count(ENTRIES) + " entries\n", run.out(), run.err());
        try (Stave store = Stave.open(to)) {
            for (Map.Entry<String, Entry> entry : entries.entrySet()) {
                byte[] key = entry.getKey().getBytes(StandardCharsets.ISO_8859_1);
                try (BlobReader value = store.openReader(key)) {
                    assertArrayEquals(entry.getValue().value, value.stream().readAllBytes());
                    assertEquals(entry.getValue().expires, value.expiry());
                }
            }
        }
    }

    /** Returns bytes of a typical kind: random, text, mostly zeros, or text with rare characters. */
    private static byte[] bytes(Random random, int length) {
        byte[] bytes = new byte[length];
        switch (random.nextInt(4)) {
            case 0 -> random.nextBytes(bytes);
            case 1 -> {
                for (int i = 0; i < length; i++) {
                    bytes[i] = (byte) random.nextInt(128);
                }
            }
            case 2 -> Arrays.fill(bytes, length / 2, length, (byte) 1);
            default -> {
                StringBuilder text = new StringBuilder(random.nextBoolean() ? "x" : "");
                while (text.length() < length) {
                    text.appendCodePoint(
                            random.nextBoolean() ? 0x1F600 + random.nextInt(64) : 0x7F + random.nextInt(0xD000));
                }
                return text.toString().getBytes(StandardCharsets.UTF_8);
            }
        }
        return bytes;
    }

    @Test
    void binaryValuesAreExportedCompactly() throws IOException {
        Path store = directory.resolve("store");
        Path file = directory.resolve("file");
        try (Stave open = Stave.open(store)) {
            long unused = open.put("zeros".getBytes(StandardCharsets.UTF_8), new byte[6000]);
            unused = open.put(
                    "faces".getBytes(StandardCharsets.UTF_8), "😀".repeat(1500).getBytes(StandardCharsets.UTF_8));
        }
        assertEquals(0, CommandResult.of("export", store, file).code());
        assertTrue(Files.size(file) < 15_000, () -> file.toFile().length() + " bytes");
    }
}
