package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.cli.terminal.Text;
import java.nio.charset.StandardCharsets;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class ByteEncodingTest {

    @Property(tries = 1000)
    void displayedBytesParseBack(@ForAll byte[] bytes) {
        assertReadAgain(bytes);
    }

    @Property(tries = 1000)
    void displayedTextParsesBack(@ForAll String text) {
        assertReadAgain(text.getBytes(StandardCharsets.UTF_8));
    }

    private static void assertReadAgain(byte[] bytes) {
        for (ByteEncoding form : new ByteEncoding[] {ByteEncoding.AUTO, ByteEncoding.HEX, ByteEncoding.BASE64}) {
            String shown = form.show(bytes);
            assertEquals(Text.safe(shown), shown);
            if (bytes.length > 0) {
                assertArrayEquals(bytes, form.parse(shown), shown);
            }
        }
    }

    @Test
    void textThatLooksLikeHexIsShownAsHex() {
        assertEquals("0x30783030", ByteEncoding.AUTO.show("0x00".getBytes(StandardCharsets.UTF_8)));
        assertEquals("grün", ByteEncoding.AUTO.show("grün".getBytes(StandardCharsets.UTF_8)));
        assertEquals("\\u{1b}[2J", ByteEncoding.UTF8.show("\u001b[2J".getBytes(StandardCharsets.UTF_8)));
    }

    @Test
    void malformedInputIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> ByteEncoding.HEX.parse("0"));
        assertThrows(IllegalArgumentException.class, () -> ByteEncoding.BASE64.parse("?"));
        assertArrayEquals("0xz".getBytes(StandardCharsets.UTF_8), ByteEncoding.AUTO.parse("0xz"));
    }
}
