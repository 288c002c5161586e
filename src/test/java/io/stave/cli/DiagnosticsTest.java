package io.stave.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the inspection commands tell damage from other conditions, and give advice that applies. */
class DiagnosticsTest {

    private static final String HINT = "0000000000000001.hint";

    @TempDir
    Path directory;

    private static String assertPrints(int code, String expected, Object... arguments) {
        CommandResult run = CommandResult.of(arguments);
        String printed = (run.out() + run.err()).replaceAll("\\s+", " ");
        assertEquals(code, run.code(), run::toString);
        assertTrue(printed.contains(expected), run::toString);
        return printed;
    }

    private static void flip(Path file, int offset) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[offset] ^= 1;
        Files.write(file, bytes);
    }

    private void put(String... keys) {
        try (Stave store = Stave.open(directory)) {
            for (String key : keys) {
                store.put(key.getBytes(ISO_8859_1), new byte[1]);
            }
        }
    }

    @Test
    void adviceForADamagedHintIsToRestartTheWriter() throws IOException {
        Path store = GoldenStore.copy(directory);
        flip(store.resolve(HINT), 80);
        assertPrints(3, "while no writer has the store open, or restart the writer", "hint", "verify", store);
        assertPrints(0, "damaged before it opened the store", "help", "hint", "rebuild");
    }

    @ParameterizedTest
    @ValueSource(strings = {"\377form", "\377applied"})
    void hintFindExplainsKeyPrefixInAServersStore(String marker) {
        put("\0hello");
        assertFalse(
                assertPrints(1, "absent", "hint", "find", directory, "hello").contains("server"));
        put(marker);
        assertPrints(1, "look up 0x0068656c6c6f ", "hint", "find", directory, "hello");
        assertPrints(0, "live", "hint", "find", directory, "0x0068656c6c6f");
        assertFalse(
                assertPrints(1, "absent", "hint", "find", directory, "0x0068").contains("server"));
    }

    @Test
    void dumpDoesNotReportAMissingHintAsDamage() throws IOException {
        try (Stave store = Stave.open(directory)) {
            store.put(new byte[1], new byte[1]);
            assertPrints(0, "no hint until the segment is sealed", "hint", "dump", directory, 1);
        }
        Files.delete(directory.resolve(HINT));
        assertPrints(0, "a hint for each sealed segment", "hint", "dump", directory, 1);
    }

    @Test
    void verifyShowsTheFullLengthOfADamagedSegment() throws IOException {
        Path store = GoldenStore.copy(directory);
        Path segment = store.resolve("0000000000000002.seg");
        flip(segment, 90);
        assertPrints(3, "2.seg sealed 241 B unknown", "verify", store);
        assertPrints(3, "2.seg sealed 241 B unknown", "segment", "verify", store, 2);
        assertPrints(3, " 241 B unknown", "segment", "verify", Files.copy(segment, directory.resolve("copy")));
    }

    @Test
    void dumpListsTheEntriesAroundADamagedBlock() throws IOException {
        try (Stave store = Stave.open(directory, Options.defaults().durability(Durability.OS))) {
            for (int i = 1000; i < 1400; i++) {
                store.put(("key" + i).getBytes(ISO_8859_1), new byte[1]);
            }
        }
        flip(directory.resolve(HINT), 5000);
        String printed = assertPrints(3, "key1000", "hint", "dump", directory, 1);
        assertTrue(printed.contains("the block with checksum"), printed);
        assertFalse(printed.contains("key1200"), printed);
        assertTrue(printed.contains("key1399"), printed);
    }

    @Test
    void hintShowReportsManifestAsWrongFileTypeNotAsDamage() {
        Path manifest = GoldenStore.GOLDEN.resolve("MANIFEST");
        String printed = assertPrints(3, "not a hint file", "hint", "show", manifest);
        assertTrue(printed.contains("this is a MANIFEST"), printed);
        assertFalse(printed.contains("damaged"), printed);
    }

    @ParameterizedTest
    @ValueSource(strings = {"show", "verify"})
    void hintOfNewerFormatIsNotReportedAsDamaged(String command) throws IOException {
        Path hint = Files.copy(Path.of("hints", "damaged", "newer-version.hint"), directory.resolve("new.hint"));
        String printed = assertPrints(3, "inspect it with the release that wrote it", "hint", command, hint);
        assertFalse(printed.contains("damaged"), printed);
    }

    @Test
    void restoreHelpDescribesItsSourceAsACheckpoint() {
        assertPrints(0, "STORE The checkpoint", "help", "restore");
        assertPrints(0, "STORE DIRECTORY", "help", "restore");
    }
}
