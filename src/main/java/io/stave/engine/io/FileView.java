package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A file of a fixed length whose bytes come from elsewhere. It cannot be mapped. */
public final class FileView implements ReadableFile {

    /** Supplies the bytes, like {@link ReadableFile#read}. It is never asked for any beyond the length. */
    public interface Source {
        int read(ByteBuffer target, long position) throws IOException;
    }

    private final String name;
    private final long length;
    private final Source source;
    private final Closeable resource;

    /** Closing the view closes {@code resource}. */
    public FileView(String name, long length, Source source, Closeable resource) {
        this.name = name;
        this.length = length;
        this.source = source;
        this.resource = resource;
    }

    public static FileView of(String name, ByteBuffer content) {
        Source source = (target, position) -> {
            int count = target.remaining();
            target.put(content.slice((int) position, count));
            return count;
        };
        return new FileView(name, content.limit(), source, () -> {});
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public long length() {
        return length;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        int count = (int) Math.max(0, Math.min(target.remaining(), length - position));
        if (count == 0) {
            return 0;
        }
        int limit = target.limit();
        try {
            return source.read(target.limit(target.position() + count), position);
        } finally {
            target.limit(limit);
        }
    }

    @Override
    public Mapping map(long position, long count) throws IOException {
        throw new IOException(name + " cannot be mapped");
    }

    @Override
    public void close() throws IOException {
        resource.close();
    }
}
