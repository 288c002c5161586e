package io.stave.server.replica.codec;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.NumericValues;
import io.stave.server.service.ServiceException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/** Tests the stored encoding: values from later releases, namespace prefixes, and number parsing. */
class ValueCodecTest {

    @Test
    void valueInANewerFormatIsRejected() {
        assertThrows(ServiceException.class, () -> ValueCodec.decode(ByteBuffer.wrap(new byte[] {2, 0, 1}), 1));
        byte[] laterFlag = {1, 64, 0, 0, 0, 0, 0, 0, 1};
        assertThrows(ServiceException.class, () -> ValueCodec.decode(ByteBuffer.wrap(laterFlag), 1));
    }

    @Test
    void keysArePrefixedWithTheirNamespace() {
        assertEquals("00" + "61", hex(NamespacedKey.of(Namespace.DEFAULT, new byte[] {'a'})));
        assertEquals("036f7267" + "61", hex(NamespacedKey.of(Namespace.of("org"), new byte[] {'a'})));
        assertEquals(Namespace.DEFAULT, Namespace.of("0"));
        assertThrows(ServiceException.class, () -> Namespace.of("a b"));
    }

    @Test
    void keysWithCollidingHashCodesStillCompareByTheirBytes() {
        NamespacedKey one = NamespacedKey.of(Namespace.DEFAULT, "Aa".getBytes(StandardCharsets.US_ASCII));
        NamespacedKey other = NamespacedKey.of(Namespace.DEFAULT, "BB".getBytes(StandardCharsets.US_ASCII));
        assertEquals(one.hashCode(), other.hashCode());
        assertTrue(one.compareTo(other) < 0);
    }

    private static String hex(NamespacedKey key) {
        return HexFormat.of().formatHex(key.stored());
    }

    @Test
    void onlyCanonicalDecimalIntegersAreParsedAsNumbers() {
        assertEquals(Long.MIN_VALUE, parse("-9223372036854775808"));
        assertEquals(Long.MAX_VALUE, parse("9223372036854775807"));
        assertEquals(0, parse("0"));
        for (String none :
                new String[] {"9223372036854775808", "-9223372036854775809", "", "-", "-0", "01", "+1", " 1", "1a"}) {
            assertNull(parse(none), none);
        }
        assertNull(NumericValues.parseDecimal("1e999999999".getBytes(StandardCharsets.US_ASCII)));
    }

    private static Long parse(String text) {
        return NumericValues.parseLong(text.getBytes(StandardCharsets.US_ASCII));
    }
}
