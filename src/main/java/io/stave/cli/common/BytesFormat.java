package io.stave.cli.common;

/** How keys or values are written in arguments and output. */
public sealed interface BytesFormat permits ByteEncoding, TypedFormat {

    /** Formats bytes for display, without terminal control characters. */
    String show(byte[] bytes);

    /**
     * Parses a command-line argument into bytes.
     *
     * @throws IllegalArgumentException if it is not valid in this format
     */
    byte[] parse(String text);

    /** Parses the beginning of a key, like {@link #parse}. */
    default byte[] parsePrefix(String text) {
        return parse(text);
    }
}
