package io.stave.server.service;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Numbers as values hold them, in ASCII digits. */
public final class Numbers {

    /** How many characters the longest whole number has. */
    public static final int LONGEST_WHOLE = 20;

    private static final int LONGEST_DECIMAL = 400;
    private static final int DECIMALS = 17;

    private Numbers() {}

    /**
     * Reads a whole number the way it is written back: no sign but {@code -}, no zeros before it, no spaces.
     *
     * @return null if it is none, or does not fit into 64 bits
     */
    public static @Nullable Long parseLong(byte[] text) {
        int length = text.length;
        if (length == 0 || length > LONGEST_WHOLE) {
            return null;
        }
        boolean negative = text[0] == '-';
        int first = negative ? 1 : 0;
        if (first == length || text[first] == '0' && length > 1) {
            return null;
        }
        // Counted downwards, for there is one more negative number.
        long value = 0;
        for (int i = first; i < length; i++) {
            int digit = text[i] - '0';
            if (digit < 0 || digit > 9 || value < Long.MIN_VALUE / 10) {
                return null;
            }
            value = value * 10 - digit;
            if (value > 0) {
                return null;
            }
        }
        if (negative) {
            return value;
        }
        return value == Long.MIN_VALUE ? null : (Long) (-value);
    }

    /** Whether a sum did not fit into 64 bits. */
    static boolean isOverflow(long number, long by, long sum) {
        return ((number ^ sum) & (by ^ sum)) < 0;
    }

    /**
     * Reads a decimal number, with or without an exponent.
     *
     * @return null if it is none, or longer or larger than anybody writes
     */
    public static @Nullable BigDecimal parseDecimal(byte[] text) {
        if (text.length == 0 || text.length > LONGEST_DECIMAL) {
            return null;
        }
        try {
            BigDecimal number = new BigDecimal(new String(text, StandardCharsets.ISO_8859_1));
            // Written out, 1e999999999 would fill the memory.
            return Math.abs((long) number.precision() - number.scale()) > LONGEST_DECIMAL ? null : number;
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /** Writes a decimal number without an exponent, to 17 places after the point. */
    static byte[] format(BigDecimal number) {
        BigDecimal rounded = number.scale() > DECIMALS ? number.setScale(DECIMALS, RoundingMode.HALF_EVEN) : number;
        String text = rounded.signum() == 0 ? "0" : rounded.stripTrailingZeros().toPlainString();
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }
}
