package io.stave.cli.common;

import io.stave.cli.terminal.Text;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Encodings of keys and values in arguments and output. No encoding emits terminal control characters, and the output
 * of {@link #AUTO}, {@link #HEX} and {@link #BASE64} parses back to the same bytes.
 */
public enum ByteEncoding implements BytesFormat {
    /** Text if printable, otherwise hexadecimal with a {@code 0x} prefix. */
    AUTO,
    /** UTF-8 text, with unprintable characters escaped. */
    UTF8,
    /** Hexadecimal. */
    HEX,
    /** Base64. */
    BASE64;

    private static final String PREFIX = "0x";

    @Override
    public String show(byte[] bytes) {
        return switch (this) {
            case AUTO -> readable(bytes);
            case UTF8 -> Text.safe(new String(bytes, StandardCharsets.UTF_8));
            case HEX -> HexFormat.of().formatHex(bytes);
            case BASE64 -> Base64.getEncoder().encodeToString(bytes);
        };
    }

    @Override
    public byte[] parse(String text) {
        return switch (this) {
            case AUTO -> isHex(text) ? hex(text) : text.getBytes(StandardCharsets.UTF_8);
            case UTF8 -> text.getBytes(StandardCharsets.UTF_8);
            case HEX -> hex(text);
            case BASE64 -> Base64.getDecoder().decode(text);
        };
    }

    private static String readable(byte[] bytes) {
        String text = text(bytes);
        if (text != null && Text.safe(text).equals(text) && !text.startsWith(PREFIX)) {
            return text;
        }
        return PREFIX + HexFormat.of().formatHex(bytes);
    }

    /** Decodes bytes as UTF-8, or returns null if they are malformed. */
    public static @Nullable String text(byte[] bytes) {
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
        } catch (CharacterCodingException e) {
            return null;
        }
    }

    private static boolean isHex(String text) {
        return text.matches("0x([0-9a-fA-F]{2})+");
    }

    private static byte[] hex(String text) {
        return HexFormat.of().parseHex(text.startsWith(PREFIX) ? text.substring(PREFIX.length()) : text);
    }
}
