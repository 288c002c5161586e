package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.cli.terminal.Text;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TypedFormatTest {

    private static final List<String> PIECES = List.of(
            "\"", "\\", ",", "(", ")", " ", "\0", "\1", "\n", "\u202e", "a", "ü", "😀", "7", "-", "0x", "ff", "raw:",
            "\\u{", "}", "d800", "110000");

    private record Key(String name, byte[] tag, double score) {}

    private final Random random = new Random(1);

    private String awkwardText() {
        return random.ints(random.nextInt(7), 0, PIECES.size())
                .mapToObj(PIECES::get)
                .collect(Collectors.joining());
    }

    private byte[] awkwardBytes(int length) {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++) {
            bytes[i] = (byte) (random.nextBoolean() ? random.nextInt(3) - 1 : random.nextInt());
        }
        return bytes;
    }

    private static String assertParsesBack(BytesFormat format, byte[] bytes) {
        String shown = format.show(bytes);
        assertEquals(Text.safe(shown), shown);
        assertArrayEquals(bytes, format.parse(shown), shown);
        return shown;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            long | 800000000000002a | 42
            Integer | 7fffffff | -1
            double | 7fffffffffffffff | -0.0
            double | fff8000000000000 | NaN
            double | fff8000000000001 | raw:0xfff8000000000001
            uuid | 00112233445566778899aabbccddeeff | 00112233-4455-6677-8899-aabbccddeeff
            instant | 800000000000000100000002 | 1970-01-01T00:00:01.000000002Z
            bytes | 616e6e | 0x616e6e
            string | 616e6e | ann
            long | 2a | raw:0x2a
            string,long | 616e6e00018000000000000007 | ("ann", 7)
            string,long | 616e6e000180000007 | raw:0x616e6e000180000007
            (int, (string, bytes)) | 800000016100ff220001ff0001 | (1, "a\\u{0}\\"", 0xff)
            """)
    void bytesAreShownAsTheirType(String type, String hex, String shown) {
        assertEquals(
                shown, assertParsesBack(TypedFormat.of(type), HexFormat.of().parseHex(hex)));
    }

    @Test
    void tuplesOfTheLibraryAreDecodedAndParseBack() {
        Codec<Key> codec =
                Codec.tuple(Key::new, Key::name, Codec.STRING, Key::tag, Codec.BYTES, Key::score, Codec.DOUBLE);
        BytesFormat format = TypedFormat.of("string,bytes,double");
        for (int i = 0; i < 2000; i++) {
            Key key = new Key(awkwardText(), awkwardBytes(i % 4), Double.longBitsToDouble(random.nextLong()));
            assertFalse(TypedFormat.isRaw(assertParsesBack(format, codec.encode(key))));
        }
    }

    @Test
    void anyBytesParseBackWithAnyType() {
        for (ScalarType type : ScalarType.values()) {
            for (String names : List.of(type.toString(), type + ",bytes", "string," + type)) {
                BytesFormat format = TypedFormat.of(names);
                for (int i = 0; i < 200; i++) {
                    assertParsesBack(format, awkwardBytes(i % 20));
                }
            }
        }
    }

    @Test
    void anyTextIsEitherRejectedOrAKey() {
        BytesFormat format = TypedFormat.of("string,string");
        for (int i = 0; i < 3000; i++) {
            byte[] key;
            try {
                key = format.parse(i % 2 == 0 ? awkwardText() : "\"" + awkwardText() + "\"," + awkwardText());
            } catch (IllegalArgumentException e) {
                assertEquals(IllegalArgumentException.class, e.getClass());
                continue;
            }
            assertParsesBack(format, key);
        }
    }

    @Test
    void parenthesesAndQuotesAreOptional() {
        BytesFormat format = TypedFormat.of("string,long");
        for (String text : List.of("ann lee,7", " ( ann lee , 7 ) ", "\"ann\\u{20}lee\",7")) {
            assertEquals("(\"ann lee\", 7)", format.show(format.parse(text)));
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            lung | 1 | unknown type 'lung'
            long, | 1 | unknown type ''
            long | 0x2a | expected a long
            int | 2147483648 | expected an int
            uuid | 1-2-3-4-5 | expected a UUID
            instant | tomorrow | expected an instant
            bytes | ff | hexadecimal digits
            long | raw:0xf | hexadecimal digits
            string,long | ann | expected 2 components (string,long), got 1
            string,long | ann,7,8 | got 3
            string,long | ,7 | a component is missing
            string,long | (ann,7 | closing parenthesis
            string,long | "ann,7 | closing quote
            string,long | "ann" 7 | expected a comma
            string,long | "a\\nn",7 | backslash
            string,string,string | (a,(b,c)) | nested
            """)
    void malformedInputIsRejectedWithItsCause(String type, String text, String cause) {
        String message = assertThrows(
                        IllegalArgumentException.class,
                        () -> TypedFormat.of(type).parse(text))
                .getMessage();
        assertTrue(message.contains(cause), message);
    }
}
