package io.stave.cli.common;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes an application's keys readable without knowing their types. The key of a key space is a name, a zero byte, and
 * the application's key. A store does not record its key spaces, so only printable names are recognized.
 */
public final class KeySpaces {

    /** A key in hexadecimal, possibly shortened. */
    private static final Pattern HEX_KEY = Pattern.compile("0x([0-9a-f]+)(\\.*)");

    /** Excludes the replacement character, which stands for bytes that are not UTF-8. */
    private static final Pattern PRINTABLE = Pattern.compile("[^\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}\\x{fffd}]+");

    /** Numbers often contain a few printable bytes, but rarely this many letters or digits in a row. */
    private static final Pattern WORD = Pattern.compile("[\\p{L}\\p{N}]{4}");

    /** Follows a string in a tuple, so that even a short one is recognized. */
    private static final String END_OF_COMPONENT = "\0\1";

    private static final int MIN_HEX_WIDTH = 12;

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
     * Rewrites a key that {@code form} has formatted, unless an encoding was requested: the key of a key space as
     * {@code [users] ada}, and a binary key {@linkplain #withText with its text}. The result cannot be parsed, so it is
     * only for tables and terminals.
     */
    public static String readable(String shown, ByteEncoding form) {
        return readable(shown, form, Integer.MAX_VALUE, Style.PLAIN);
    }

    /** Formats a key like {@link #readable(String, ByteEncoding)}. */
    public static String readable(byte[] key, ByteEncoding form) {
        return readable(form.show(key), form);
    }

    /** Like {@link #readable(String, ByteEncoding)}, shortened to a width. Digits are elided before text is. */
    public static String readable(String shown, ByteEncoding form, int width, Style style) {
        Matcher hex = HEX_KEY.matcher(shown);
        if (form != ByteEncoding.AUTO || !hex.matches()) {
            return Text.shorten(shown, width, style);
        }
        byte[] stored = HexFormat.of().parseHex(hex.group(1));
        String name = nameOf(stored);
        byte[] key = name == null ? stored : Arrays.copyOfRange(stored, name.getBytes(UTF_8).length + 1, stored.length);
        String space = name == null ? "" : "[" + name + "] ";
        String body = form.show(key) + hex.group(2);
        String text = textWithin(key);
        if (!text.isEmpty()) {
            body = Text.shorten(body, Math.max(MIN_HEX_WIDTH, width - space.length() - text.length()), style);
        }
        return Text.shorten(space + body + text, width, style);
    }

    /**
     * Formats a key as an argument, followed by the text within it if it is binary: {@code 0x616e6e000180000007 "ann"}.
     */
    static String withText(byte[] key) {
        return ByteEncoding.AUTO.show(key) + textWithin(key);
    }

    /** Returns the runs of text in a binary key, each quoted and after a space. */
    private static String textWithin(byte[] key) {
        String decoded = new String(key, UTF_8);
        StringBuilder text = new StringBuilder();
        for (Matcher run = PRINTABLE.matcher(decoded); run.find(); ) {
            boolean whole = run.group().length() == decoded.length();
            if (!whole
                    && (decoded.startsWith(END_OF_COMPONENT, run.end())
                            || WORD.matcher(run.group()).find())) {
                text.append(' ').append(TupleSyntax.quote(run.group()));
            }
        }
        return text.toString();
    }
}
