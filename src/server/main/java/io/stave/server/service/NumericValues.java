package io.stave.server.service;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Parses and formats numbers that values store as ASCII digits. */
public final class NumericValues {

    /** The maximum number of characters in an integer. */
    public static final int MAX_INTEGER_LENGTH = 20;

    private static final int MAX_DECIMAL_LENGTH = 400;
    private static final int DECIMALS = 17;

    private NumericValues() {}

    /**
     * Parses an integer in canonical form: no plus sign, leading zeros or spaces.
     *
     * @return null if it is malformed or does not fit into 64 bits
     */
    public static @Nullable Long parseLong(byte[] text) {
        int length = text.length;
        if (length == 0 || length > MAX_INTEGER_LENGTH) {
            return null;
        }
        boolean negative = text[0] == '-';
        int first = negative ? 1 : 0;
        if (first == length || (text[first] == '0' && length > 1)) {
            return null;
        }
        // Accumulate negatively, because the negative range is larger by one.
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

    /** Whether an addition overflowed. */
    static boolean isOverflow(long number, long by, long sum) {
        return ((number ^ sum) & (by ^ sum)) < 0;
    }

    /**
     * Parses a decimal number with an optional exponent.
     *
     * @return null if it is malformed, or unreasonably long or large
     */
    public static @Nullable BigDecimal parseDecimal(byte[] text) {
        if (text.length == 0 || text.length > MAX_DECIMAL_LENGTH) {
            return null;
        }
        try {
            BigDecimal number = new BigDecimal(new String(text, StandardCharsets.ISO_8859_1));
            // Expanding 1e999999999 would exhaust the heap.
            return Math.abs((long) number.precision() - number.scale()) > MAX_DECIMAL_LENGTH ? null : number;
        } catch (NumberFormatException e) {
            return null;
        }
    }

    /** Formats a decimal number without an exponent, rounded to 17 decimal places. */
    static byte[] format(BigDecimal number) {
        BigDecimal rounded = number.scale() > DECIMALS ? number.setScale(DECIMALS, RoundingMode.HALF_EVEN) : number;
        String text = rounded.signum() == 0 ? "0" : rounded.stripTrailingZeros().toPlainString();
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }
}
