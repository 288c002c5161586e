package io.stave.backup.repository;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The parser of a backup's list of files. */
class ManifestJsonTest {

    private static Backup backup(String text, String path) {
        StoredFile file = new StoredFile(path, 7, "ab".repeat(32), text, true, true, 3);
        return new Backup(
                Instant.ofEpochMilli(1234),
                "0123abcd",
                text,
                "1.0",
                9,
                Duration.ofDays(1),
                List.of(file),
                List.of(new StoredShard(1, 2, 3, text, 4)),
                new Lineage("4567abcd", Instant.ofEpochSecond(1)),
                text);
    }

    private static void assertDamaged(byte[] document) {
        assertEquals(
                Reason.DAMAGED,
                assertThrows(BackupException.class, () -> ManifestJson.read(document))
                        .reason());
    }

    @Property(tries = 200, seed = "1")
    void anyTextIsReadBack(@ForAll String text) {
        Backup backup = backup(text, "store/1.seg");
        assertEquals(backup, ManifestJson.read(ManifestJson.write(backup)));
    }

    @Property(tries = 1000, seed = "1")
    void changedBytesGiveABackupOrATypedError(@ForAll long seed) {
        Random random = new Random(seed);
        byte[] document = ManifestJson.write(backup("n\u00f6de", "store/1.seg"));
        byte[] tokens = "{}[]\",:\\u-9e. ".getBytes(StandardCharsets.US_ASCII);
        for (int i = random.nextInt(3); i >= 0; i--) {
            document[random.nextInt(document.length)] =
                    random.nextBoolean() ? (byte) random.nextInt() : tokens[random.nextInt(tokens.length)];
        }
        try {
            Backup read = ManifestJson.read(document);
            assertEquals(read, ManifestJson.read(ManifestJson.write(read)));
        } catch (BackupException e) {
            assertTrue(Set.of(Reason.DAMAGED, Reason.FOREIGN).contains(e.reason()), e::toString);
        }
    }

    @Test
    void everyTruncationIsRefused() {
        byte[] document = ManifestJson.write(backup("node", "store/1.seg"));
        for (int length = 0; length < document.length - 1; length++) {
            assertDamaged(Arrays.copyOf(document, length));
        }
    }

    @Test
    void deepNestingIsRefused() {
        assertDamaged(("{\"new\": " + "[".repeat(100_000)).getBytes(StandardCharsets.US_ASCII));
    }

    @ParameterizedTest
    @ValueSource(strings = {"../x", "store/../../x", "/etc/x", "store//x", "", "C:x", "store\\..\\x", "store/.. /x"})
    void pathOutsideTheBackupIsRefused(String path) {
        assertDamaged(ManifestJson.write(backup("node", path)));
    }

    @Test
    void unknownFieldsAreIgnored() {
        String document =
                "{\"new\": {\"a\": [1.5e3, null]}, \"version\": 5, \"files\": [{\"path\": \"a\", \"b\": []}]}";
        Backup backup = ManifestJson.read(document.getBytes(StandardCharsets.US_ASCII));
        assertEquals(5, backup.version());
        assertEquals(List.of(new StoredFile("a", 0, "", "")), backup.files());
    }
}
