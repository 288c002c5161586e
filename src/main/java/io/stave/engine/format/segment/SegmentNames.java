package io.stave.engine.format.segment;

import java.util.HexFormat;
import java.util.OptionalLong;

/** Segment file names: the id as 16 lowercase hex digits, followed by {@code .seg}. */
public final class SegmentNames {

    private static final String SUFFIX = ".seg";
    private static final int DIGITS = 16;

    private SegmentNames() {}

    public static String segment(long id) {
        return HexFormat.of().toHexDigits(id) + SUFFIX;
    }

    /** The inverse of {@link #segment}. Returns empty for any other file name. */
    public static OptionalLong parse(String name) {
        if (name.length() != DIGITS + SUFFIX.length() || !name.endsWith(SUFFIX)) {
            return OptionalLong.empty();
        }
        for (int i = 0; i < DIGITS; i++) {
            char c = name.charAt(i);
            if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'f')) {
                return OptionalLong.empty();
            }
        }
        return OptionalLong.of(HexFormat.fromHexDigitsToLong(name, 0, DIGITS));
    }
}
