package io.stave.compare.report;

import java.util.Locale;

/** Formats numbers to three significant digits. */
final class Text {
    private static final int LINE = 120;

    private Text() {}

    static String rate(double value) {
        if (value >= 999_500) {
            return digits(value / 1e6) + " M";
        }
        return value >= 999.5 ? digits(value / 1e3) + " k" : digits(value);
    }

    static String seconds(double value) {
        if (value >= 1) {
            return digits(value) + " s";
        }
        return value >= 1e-3 ? digits(value * 1e3) + " ms" : digits(value * 1e6) + " µs";
    }

    static String micros(double value) {
        return seconds(value / 1e6);
    }

    static String bytes(double value) {
        if (value >= 1 << 30) {
            return digits(value / (1 << 30)) + " GiB";
        }
        return value >= 1 << 20 ? digits(value / (1 << 20)) + " MiB" : digits(value / 1024) + " KiB";
    }

    /** Formats a ratio. Small ones become fractions, because "0.00 ×" is uninformative. */
    static String times(double ratio) {
        return (ratio < 0.1 ? "1/" + digits(1 / ratio) : digits(ratio)) + " ×";
    }

    static String percent(double share) {
        return Math.round(100 * share) + " %";
    }

    static String whole(double value) {
        return Long.toString(Math.round(value));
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

    static String valueLength(int bytes) {
        return bytes >= 1024 && bytes % 1024 == 0 ? bytes / 1024 + " KiB" : bytes + " B";
    }

    static String count(long count) {
        return count % 1_000_000 == 0 ? count / 1_000_000 + " M" : String.format(Locale.ROOT, "%,d", count);
    }

    static String digits(double value) {
        double size = Math.abs(value);
        String format = size >= 99.95 ? "%,.0f" : size >= 9.995 ? "%.1f" : "%.2f";
        return String.format(Locale.ROOT, format, value);
    }
}
