package io.stave.server.redis.lua;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Parses and formats numbers as the C library does. */
public final class LuaNumbers {

    /** Significant digits when a number is converted to a string. */
    private static final int DIGITS = 14;

    private static final double MIN_SCIENTIFIC = 1e14;

    /** Longer text is not accepted as a number. */
    private static final int MAX_TEXT_LENGTH = 400;

    private LuaNumbers() {}

    public static boolean isDigit(int character) {
        return character >= '0' && character <= '9';
    }

    /** Parses a number, ignoring surrounding whitespace. Returns null if it is invalid. */
    public static @Nullable Double parse(String written) {
        String text = written.strip();
        if (text.isEmpty() || text.length() > MAX_TEXT_LENGTH) {
            return null;
        }
        boolean isNegative = text.startsWith("-");
        String digits = isNegative || text.startsWith("+") ? text.substring(1) : text;
        if (digits.equalsIgnoreCase("inf") || digits.equalsIgnoreCase("infinity")) {
            return isNegative ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
        }
        if (digits.startsWith("0x") || digits.startsWith("0X")) {
            Double number = parse(digits.substring(2), 16);
            return number == null || !isNegative ? number : (Double) (-number);
        }
        for (int i = 0; i < text.length(); i++) {
            if ("0123456789.eE+-".indexOf(text.charAt(i)) < 0) {
                return null;
            }
        }
        try {
            return Double.valueOf(text);
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /** Parses an unsigned integer in the given base. */
    public static @Nullable Double parse(String digits, int base) {
        double number = 0;
        for (int i = 0; i < digits.length(); i++) {
            int digit = digits.charAt(i) < 0x80 ? Character.digit(digits.charAt(i), base) : -1;
            if (digit < 0) {
                return null;
            }
            number = number * base + digit;
        }
        return digits.isEmpty() ? null : (Double) number;
    }

    /** Formats a number as {@code tostring} does. */
    public static String format(double number) {
        return isInteger(number) && Math.abs(number) < MIN_SCIENTIFIC && !isMinusZero(number)
                ? Long.toString((long) number)
                : general(number, DIGITS, false);
    }

    private static boolean isInteger(double number) {
        return number == Math.rint(number) && !Double.isInfinite(number);
    }

    private static boolean isMinusZero(double number) {
        return number == 0 && 1 / number < 0;
    }

    /** Formats a number losslessly, for use as a command argument. Integers have no fraction or exponent. */
    public static String exact(double number) {
        if (isInteger(number) && number >= Long.MIN_VALUE && number < 0x1p63) {
            return Long.toString((long) number);
        }
        String shortest = "";
        for (int digits = 15; digits <= 17 && (digits == 15 || Double.parseDouble(shortest) != number); digits++) {
            shortest = general(number, digits, false);
            if (Double.isNaN(number) || Double.isInfinite(number)) {
                return shortest;
            }
        }
        return shortest;
    }

    /** Formats like {@code %g}. {@code full} keeps trailing zeros. */
    public static String general(double number, int precision, boolean full) {
        if (Double.isNaN(number) || Double.isInfinite(number)) {
            return special(number);
        }
        int digits = Math.max(1, precision);
        int exponent = number == 0
                ? 0
                : exponent(new BigDecimal(number).round(new MathContext(digits, RoundingMode.HALF_EVEN)));
        if (exponent < -4 || exponent >= digits) {
            String text = scientific(number, digits - 1);
            int end = text.indexOf('e');
            return full ? text : withoutZeros(text.substring(0, end)) + text.substring(end);
        }
        String text = fixed(number, digits - 1 - exponent);
        return full ? text : withoutZeros(text);
    }

    private static int exponent(BigDecimal number) {
        return number.precision() - number.scale() - 1;
    }

    private static String withoutZeros(String text) {
        if (text.indexOf('.') < 0) {
            return text;
        }
        int end = text.length();
        while (text.charAt(end - 1) == '0') {
            end--;
        }
        return text.substring(0, text.charAt(end - 1) == '.' ? end - 1 : end);
    }

    public static String special(double number) {
        return Double.isNaN(number) ? "-nan" : number < 0 ? "-inf" : "inf";
    }

    /** Formats like {@code %f}. */
    public static String fixed(double number, int decimals) {
        if (Double.isNaN(number) || Double.isInfinite(number)) {
            return special(number);
        }
        String text = new BigDecimal(number)
                .setScale(decimals, RoundingMode.HALF_EVEN)
                .toPlainString();
        return isNegative(number) && !text.startsWith("-") ? "-" + text : text;
    }

    private static boolean isNegative(double number) {
        return number < 0 || isMinusZero(number);
    }

    /** Formats like {@code %e}. */
    public static String scientific(double number, int decimals) {
        if (Double.isNaN(number) || Double.isInfinite(number)) {
            return special(number);
        }
        BigDecimal rounded =
                new BigDecimal(Math.abs(number)).round(new MathContext(decimals + 1, RoundingMode.HALF_EVEN));
        int exponent = number == 0 ? 0 : exponent(rounded);
        String digits = rounded.movePointLeft(exponent)
                .setScale(decimals, RoundingMode.HALF_EVEN)
                .toPlainString();
        return (isNegative(number) ? "-" : "") + digits + "e" + (exponent < 0 ? "-" : "+")
                + String.format(Locale.ROOT, "%02d", Math.abs(exponent));
    }
}
