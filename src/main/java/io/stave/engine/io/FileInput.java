package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;

/** A stream over a range of a file. Not thread-safe. */
public final class FileInput extends InputStream {

    private final ReadableFile file;
    private final long end;
    private final Closeable resource;
    private long position;

    /** Reads up to {@code end} or the end of the file. Closing the stream closes {@code resource}. */
    public FileInput(ReadableFile file, long from, long end, Closeable resource) {
        this.file = file;
        this.position = from;
        this.end = end;
        this.resource = resource;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        int count = file.read(ByteBuffer.wrap(bytes, offset, (int) Math.min(length, end - position)), position);
        position += count;
        return count == 0 && length > 0 ? -1 : count;
    }

    @Override
    public void close() throws IOException {
        resource.close();
    }
}
