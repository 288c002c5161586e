package io.stave.server.backup;

import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/** Some bytes from the middle of a stream. */
final class Section extends FilterInputStream {

    private long left;

    /**
     * Creates it, and closes the stream if that fails.
     *
     * @throws IOException if the stream ends before {@code from}
     */
    Section(InputStream in, long from, long length) throws IOException {
        super(in);
        left = length;
        try {
            in.skipNBytes(from);
        } catch (EOFException e) {
            in.close();
            throw new EOFException("there is nothing at byte " + from);
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }

    @Override
    public int read() throws IOException {
        int next = left == 0 ? -1 : in.read();
        left -= next < 0 ? 0 : 1;
        return next;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (left == 0) {
            return -1;
        }
        int count = in.read(bytes, offset, (int) Math.min(length, left));
        left -= Math.max(0, count);
        return count;
    }

    @Override
    public boolean markSupported() {
        return false;
    }
}
