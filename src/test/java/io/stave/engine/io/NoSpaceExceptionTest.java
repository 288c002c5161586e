package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a full disk is recognised in any locale. */
class NoSpaceExceptionTest {

    private static final String GERMAN = "Auf dem Gerät ist kein Speicherplatz mehr verfügbar";

    @Test
    void fullDiskIsRecognisedByLocalisedMessage() {
        assertTrue(NoSpaceException.isNoSpace(GERMAN, GERMAN));
        assertTrue(NoSpaceException.isNoSpace(NoSpaceException.NO_SPACE, GERMAN));
        assertFalse(NoSpaceException.isNoSpace("Eingabe-/Ausgabefehler", GERMAN));
        assertFalse(NoSpaceException.isNoSpace("Input/output error", null));
    }

    @Test
    void localisedDiskFullMessageIsReadFromDevFull() throws IOException {
        Path full = Path.of("/dev/full");
        assumeTrue(Files.exists(full), "requires " + full);
        try (PositionalChannel channel = PositionalChannel.open(full, StandardOpenOption.WRITE)) {
            NoSpaceException said =
                    assertThrows(NoSpaceException.class, () -> channel.write(ByteBuffer.allocate(1), 0));
            assertEquals(said.getReason(), NoSpaceException.localText());
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Disk quota exceeded",
                "Der zugewiesene Plattenplatz (Quota) ist überschritten",
                "Débordement du quota d'espace disque",
                "Se ha excedido la cuota de disco",
                "Превышена дисковая квота",
                "ディスク使用量制限を超過しました",
                "超出磁盘限额"
            })
    void exceededQuotaCountsAsFullDisk(String reason) {
        assertTrue(NoSpaceException.isNoSpace(reason, null));
    }
}
