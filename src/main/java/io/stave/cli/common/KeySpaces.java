package io.stave.cli.common;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.cli.terminal.Text;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes the keys of key spaces: a name, a zero byte, and the application's key. A store does not record its key
 * spaces, so only printable names are recognized.
 */
public final class KeySpaces {

    /** A key in hexadecimal, possibly shortened. */
    private static final Pattern HEX_KEY = Pattern.compile("0x([0-9a-f]+)(\\.*)");

    private KeySpaces() {}

    /** Returns the name of a key's space, or null if it seems to have none. */
    public static @Nullable String nameOf(byte[] key) {
        int end = 0;
        while (end < key.length && key[end] != 0) {
            end++;
        }
        String name = end == 0 || end == key.length ? null : ByteEncoding.text(Arrays.copyOf(key, end));
        return name != null && Text.safe(name).equals(name) ? name : null;
    }

    /**
     * Rewrites a key that {@code form} has formatted as {@code [users] ada}, if it is in a key space and no encoding
     * was requested. The result cannot be parsed, so it is only for tables and terminals.
     */
    public static String readable(String shown, ByteEncoding form) {
        Matcher hex = HEX_KEY.matcher(shown);
        if (form != ByteEncoding.AUTO || !hex.matches()) {
            return shown;
        }
        byte[] key = HexFormat.of().parseHex(hex.group(1));
        String name = nameOf(key);
        return name == null
                ? shown
                : "[" + name + "] " + form.show(Arrays.copyOfRange(key, name.getBytes(UTF_8).length + 1, key.length))
                        + hex.group(2);
    }

    /** Formats a key like {@link #readable(String, ByteEncoding)}. */
    public static String readable(byte[] key, ByteEncoding form) {
        return readable(form.show(key), form);
    }
}
