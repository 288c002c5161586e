package io.stave.engine.format.hint;

import java.nio.ByteBuffer;
import java.util.HexFormat;

/** Hint file names: the segment id as 16 lowercase hex digits, followed by {@code .hint}. */
public final class HintFile {

    public static final String SUFFIX = ".hint";

    /** Appended to the name while a hint file is being written. A crash may leave such a file behind. */
    public static final String TEMPORARY_SUFFIX = ".tmp";

    private HintFile() {}

    public static String name(long segmentId) {
        return HexFormat.of().toHexDigits(segmentId) + SUFFIX;
    }

    /** Returns the name that a hint file has while it is being written. */
    public static String temporaryName(long segmentId) {
        return name(segmentId) + TEMPORARY_SUFFIX;
    }

    /** Returns where the index and its checksum end, given the file's little-endian header. Verifies nothing. */
    public static long indexEnd(ByteBuffer header, long fileLength) {
        return fileLength - HintFormat.CHECKSUM_LENGTH - HintFormat.filterBytes(header);
    }
}
