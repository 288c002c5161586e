package io.stave.cli.terminal;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Pads, shortens and sanitizes text for terminal output. */
public final class Text {

    /** The zero-width space, non-joiner and joiner, which emoji and many scripts need. */
    private static final int FIRST_JOINER = 0x200B;

    private static final int LAST_JOINER = 0x200D;

    private static final int BLACK_FLAG = 0x1F3F4;

    /** The flag of a region such as Scotland: a black flag, and the region's code in invisible tag characters. */
    private static final Pattern REGION_FLAG =
            Pattern.compile("\\x{1F3F4}[\\x{E0030}-\\x{E0039}\\x{E0061}-\\x{E007A}]{3,7}\\x{E007F}");

    private Text() {}

    /** Pads on the right, to a width in characters. */
    public static String left(String text, int width) {
        return text + " ".repeat(Math.max(0, width - text.length()));
    }

    /** Pads on the left, to a width in characters. */
    public static String right(String text, int width) {
        return " ".repeat(Math.max(0, width - text.length())) + text;
    }

    /**
     * Sanitizes untrusted text, such as a file name, by escaping control and formatting characters, including
     * bidirectional overrides. Those that are part of an emoji or a word are kept.
     */
    public static String safe(String text) {
        StringBuilder safe = new StringBuilder(text.length());
        int previous = 0;
        int flagEnd = 0;
        for (int at = 0; at < text.length(); at += Character.charCount(previous)) {
            int point = text.codePointAt(at);
            if (point == BLACK_FLAG) {
                Matcher flag = REGION_FLAG.matcher(text).region(at, text.length());
                flagEnd = flag.lookingAt() ? flag.end() : 0;
            }
            if (!isInvisible(point) || at < flagEnd || joins(previous, point)) {
                safe.appendCodePoint(point);
            } else {
                safe.append("\\u{").append(Integer.toHexString(point)).append('}');
            }
            previous = point;
        }
        return safe.toString();
    }

    private static boolean isInvisible(int point) {
        int type = Character.getType(point);
        return Character.isISOControl(point)
                || type == Character.FORMAT
                || type == Character.LINE_SEPARATOR
                || type == Character.PARAGRAPH_SEPARATOR
                || type == Character.SURROGATE;
    }

    /** After ASCII, a joiner would only make two different keys look the same. */
    private static boolean joins(int previous, int point) {
        return point >= FIRST_JOINER && point <= LAST_JOINER && previous > Byte.MAX_VALUE && !isInvisible(previous);
    }

    /** Shortens text to a width by eliding its middle, since both ends of a path are informative. */
    public static String shorten(String text, int width, Style style) {
        String gap = style.ellipsis();
        if (text.length() <= width || width <= gap.length()) {
            return text;
        }
        int kept = width - gap.length();
        int head = kept / 2;
        int tail = text.length() - (kept - head);
        // Do not split a surrogate pair.
        if (Character.isHighSurrogate(text.charAt(Math.max(0, head - 1)))) {
            head--;
        }
        if (Character.isLowSurrogate(text.charAt(tail))) {
            tail++;
        }
        return text.substring(0, Math.max(0, head)) + gap + text.substring(tail);
    }
}
