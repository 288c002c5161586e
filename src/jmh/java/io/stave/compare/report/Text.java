package io.stave.compare.report;

import java.util.Locale;

/** Formats numbers and paragraphs. */
final class Text {
    private static final int LINE = 120;

    private Text() {}

    /** Formats a ratio. Small ones become fractions, because "0.00×" is uninformative. */
    static String times(double ratio) {
        String format = ratio >= 9.95 ? "%,.0f×" : ratio >= 1.995 ? "%.1f×" : "%.2f×";
        return ratio < 0.1 ? "1/" + times(1 / ratio) : String.format(Locale.ROOT, format, ratio);
    }

    /** Word-wraps text, indenting all lines after the first. */
    static String wrap(String text, String indent) {
        StringBuilder lines = new StringBuilder();
        int column = 0;
        for (String word : text.split(" ")) {
            if (column > 0 && column + 1 + word.length() > LINE) {
                lines.append('\n').append(indent);
                column = indent.length();
            } else if (column > 0) {
                lines.append(' ');
                column++;
            }
            lines.append(word);
            column += word.length();
        }
        return lines.toString();
    }

    static String count(long count) {
        return count % 1_000_000 == 0 ? count / 1_000_000 + " million" : String.format(Locale.ROOT, "%,d", count);
    }

    /** Rounds to three significant digits, but to at most two decimals. */
    static String digits(double value) {
        double size = Math.abs(value);
        String format = size >= 99.95 ? "%,.0f" : size >= 9.995 ? "%.1f" : "%.2f";
        return String.format(Locale.ROOT, format, value);
    }
}
