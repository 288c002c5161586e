package io.stave.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@code stave scan} with bounds returns only the keys in range, in order. */
class ScanInOrderTest {

    @TempDir
    Path store;

    @BeforeEach
    void fill() {
        try (Stave open = Stave.open(store)) {
            for (String key : new String[] {"c", "b2", "a", "b1", "d", "b"}) {
                open.put(key.getBytes(), ("value " + key).getBytes());
            }
        }
    }

    private void assertScan(String expected, Object... arguments) {
        CommandResult run = CommandResult.of(arguments);
        assertEquals("", run.err());
        assertEquals(expected.replace(" ", "\n"), run.out());
        assertEquals(0, run.code());
    }

    @Test
    void boundsLimitTheScan() {
        assertScan("b b1 b2 ", "scan", "--keys", "--prefix=b", store);
        assertScan("b1 b2 c ", "scan", "--keys", "--from=b1", "--to=d", store);
        assertScan("c d ", "scan", "--keys", "--from=bb", store);
        assertScan("a b ", "scan", "--keys", "--to=x", "--limit=2", store);
        assertScan("62 6231 ", "scan", "--keys", "--hex", "--prefix=62", "--limit=2", store);
        assertEquals(
                "b1\tvalue b1\n", CommandResult.of("scan", "--prefix=b1", store).out());
        assertEquals(2, CommandResult.of("scan", "--prefix=b1", "--to=c", store).code());
    }

    @Test
    void corruptValueIsReportedAndSkipped() throws IOException {
        Path segment = store.resolve("0000000000000001.seg");
        byte[] bytes = Files.readAllBytes(segment);
        bytes[new String(bytes, ISO_8859_1).indexOf("value b1")] ^= 1;
        Files.write(segment, bytes);
        CommandResult run = CommandResult.of("scan", "--prefix=b", store);
        assertEquals("b\tvalue b\nb2\tvalue b2\n", run.out());
        assertTrue(run.err().contains("skipped the key b1"), run.err());
        assertEquals(3, run.code());
    }
}
