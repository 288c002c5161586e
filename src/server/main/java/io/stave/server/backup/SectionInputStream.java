package io.stave.server.backup;

import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/** A stream over a byte range of another stream. */
final class SectionInputStream extends FilterInputStream {

    private long left;

    /**
     * Skips to {@code from}, closing the stream on failure.
     *
     * @throws IOException if the stream ends before {@code from}
     */
    SectionInputStream(InputStream in, long from, long length) throws IOException {
        super(in);
        left = length;
        try {
            in.skipNBytes(from);
        } catch (EOFException e) {
            in.close();
            throw new EOFException("the stream ends before byte " + from);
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
