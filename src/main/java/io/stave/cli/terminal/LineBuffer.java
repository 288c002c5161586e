package io.stave.cli.terminal;

import java.io.PrintStream;

/** Buffered line output that detects a closed pipe, so that {@code stave scan ... | head} terminates. */
public final class LineBuffer implements AutoCloseable {

    private static final int FLUSH_THRESHOLD = 32 * 1024;

    private final PrintStream out;
    private final StringBuilder buffer = new StringBuilder();
    private boolean broken;

    /** Wraps a stream, which is never closed. */
    public LineBuffer(PrintStream out) {
        this.out = out;
    }

    /** Buffers a line. Returns false once the reader has gone away. */
    public boolean line(String line) {
        buffer.append(line).append(System.lineSeparator());
        if (buffer.length() >= FLUSH_THRESHOLD) {
            close();
        }
        return !broken;
    }

    /** Flushes the buffer. */
    @Override
    public void close() {
        out.print(buffer);
        buffer.setLength(0);
        broken = out.checkError();
    }
}
