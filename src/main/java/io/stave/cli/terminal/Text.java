package io.stave.cli.terminal;

import java.util.HexFormat;

/** Pads, shortens and sanitizes text for terminal output. */
public final class Text {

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
     * bidirectional overrides.
     */
    public static String safe(String text) {
        StringBuilder safe = new StringBuilder(text.length());
        text.codePoints().forEach(point -> {
            int type = Character.getType(point);
            if (Character.isISOControl(point)
                    || type == Character.FORMAT
                    || type == Character.LINE_SEPARATOR
                    || type == Character.PARAGRAPH_SEPARATOR
                    || type == Character.SURROGATE) {
                safe.append("\\u{")
                        .append(HexFormat.of().toHexDigits(point, 6).replaceFirst("^0+(?=.)", ""))
                        .append('}');
            } else {
                safe.appendCodePoint(point);
            }
        });
        return safe.toString();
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
