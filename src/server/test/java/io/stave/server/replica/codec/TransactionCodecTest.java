package io.stave.server.replica.codec;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.ServiceException;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/** Tests log entries that this release must not apply. */
class TransactionCodecTest {

    private static final String HEAD = "01 00000123456789ab 00 00000000 00000001 ";

    private static byte[] hex(String bytes) {
        return HexFormat.of().parseHex(bytes.replace(" ", ""));
    }

    @Test
    void truncatedOrUnknownLogEntryEncodingsAreRejected() {
        byte[] known = hex(HEAD + "01 0002 006b");
        assertEquals(1, TransactionCodec.read(known).commands().size());
        for (int length = 0; length < known.length; length++) {
            refused(Arrays.copyOf(known, length));
        }
        refused(Arrays.copyOf(known, known.length + 1));
        refused(hex("02" + HexFormat.of().formatHex(known).substring(2)));
        refused(hex(HEAD.replace("ab 00", "ab 20") + "01 0002 006b"));
        refused(hex(HEAD + "0d 0002 006b"));
        refused(hex(HEAD + "08 0002 006b 7fffffff 61"));
    }

    @Test
    void logEntryCountsAsExpiredOnlyAfterItsDeadline() {
        byte[] entry = hex(HEAD + "01 0002 006b");
        assertFalse(TransactionCodec.hasExpired(entry, Long.MAX_VALUE));
        TransactionCodec.expire(entry, 10);
        assertFalse(TransactionCodec.hasExpired(entry, 10));
        assertTrue(TransactionCodec.hasExpired(entry, 11));
    }

    private static void refused(byte[] bytes) {
        assertThrows(ServiceException.class, () -> TransactionCodec.read(bytes));
    }
}
