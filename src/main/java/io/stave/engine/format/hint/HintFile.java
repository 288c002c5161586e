package io.stave.engine.format.hint;

import java.util.HexFormat;

/** File names of hints: the segment's id as 16 lower-case hexadecimal digits, and {@code .hint}. */
public final class HintFile {

    /** The end of each file name. */
    public static final String SUFFIX = ".hint";

    /** Added to the name while a hint is being written. Such a file is a leftover if nobody is writing it. */
    public static final String TEMPORARY_SUFFIX = ".tmp";

    private HintFile() {}

    /** Returns the file name of the hint of a segment. */
    public static String name(long segmentId) {
        return HexFormat.of().toHexDigits(segmentId) + SUFFIX;
    }

    /** Returns the name under which that hint is written. */
    public static String temporaryName(long segmentId) {
        return name(segmentId) + TEMPORARY_SUFFIX;
    }
}
