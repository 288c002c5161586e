package io.stave.compare.report;

import java.util.List;
import java.util.Locale;

/** Formats numbers and paragraphs. */
final class Text {
    private static final int LINE = 120;

    private Text() {}

    /** Formats a ratio with at least two significant digits. */
    static String times(double ratio) {
        String format = ratio >= 9.95 ? "%,.0f×" : ratio >= 1.995 ? "%.1f×" : ratio >= 0.1 ? "%.2f×" : "%.2g×";
        return String.format(Locale.ROOT, format, ratio);
    }

    static String paragraph(String text) {
        return wrap(text, "") + "\n\n";
    }

    static String row(String... cells) {
        return "| " + String.join(" | ", cells) + " |\n";
    }

    /** Joins items as "a, b and c". */
    static String enumerate(List<String> items) {
        int last = items.size() - 1;
        return last < 1
                ? String.join("", items)
                : String.join(", ", items.subList(0, last)) + " and " + items.get(last);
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
