package io.stave.cli.terminal;

import java.io.IOException;
import java.io.OutputStream;

/**
 * Wraps standard output so that the first failed write aborts the command with an {@link OutputException}.
 *
 * <p>A closed pipe, as with {@code head}, is not an error: the enclosing {@link java.io.PrintStream} records it and the
 * command finishes normally.
 */
public final class StandardOutput extends OutputStream {

    private final OutputStream to;
    private final boolean failureMeansNoReader;

    /**
     * Wraps a stream.
     *
     * @param unread whether a write can only fail for lack of a reader, because the stream is a pipe or socket or was
     *     closed at startup. The exception's message is localized, so it cannot be relied on for this
     */
    public StandardOutput(OutputStream to, boolean unread) {
        this.to = to;
        this.failureMeansNoReader = unread;
    }

    @Override
    public void write(int one) throws IOException {
        write(new byte[] {(byte) one}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
            to.write(bytes, offset, length);
        } catch (IOException e) {
            handleFailure(e);
        }
    }

    @Override
    public void flush() throws IOException {
        try {
            to.flush();
        } catch (IOException e) {
            handleFailure(e);
        }
    }

    private void handleFailure(IOException failure) throws IOException {
        if (failureMeansNoReader || String.valueOf(failure.getMessage()).contains("Broken pipe")) {
            throw failure;
        }
        throw new OutputException(failure);
    }
}
