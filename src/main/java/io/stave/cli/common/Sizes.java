package io.stave.cli.common;

import java.math.BigDecimal;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses command-line sizes such as {@code 512}, {@code 500M} and {@code 1.5 TiB}. Units are binary: K is 1,024. */
public final class Sizes {

    private static final String UNITS = " KMGTPE";
    private static final Pattern SYNTAX =
            Pattern.compile("(\\d{1,19})(\\.\\d{1,9}(?= ?[KMGTPE]))? ?(?:([KMGTPE])I?)?B?");

    private Sizes() {}

    /**
     * Parses a size in bytes.
     *
     * @throws IllegalArgumentException if it is malformed or overflows a {@code long}
     */
    public static long parse(String text) {
        Matcher matcher = SYNTAX.matcher(text.strip().toUpperCase(Locale.ROOT));
        if (!matcher.matches()) {
            throw new IllegalArgumentException("not a size like 500M or 10G: " + text);
        }
        String unit = matcher.group(3) == null ? " " : matcher.group(3);
        String fraction = matcher.group(2) == null ? "" : matcher.group(2);
        BigDecimal bytes = new BigDecimal(matcher.group(1) + fraction)
                .multiply(BigDecimal.valueOf(1L << (10 * UNITS.indexOf(unit))));
        if (bytes.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
            throw new IllegalArgumentException("size must be less than 8E: " + text);
        }
        return bytes.longValue();
    }
}
