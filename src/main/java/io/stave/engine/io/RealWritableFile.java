package io.stave.engine.io;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel.MapMode;

/** The {@link WritableFile} implementation for the real file system. */
final class RealWritableFile implements WritableFile {
    private final String name;
    private final NamedFile file;
    private final PositionalChannel channel;
    private final OverwriteWindow window;

    RealWritableFile(String name, NamedFile file, PositionalChannel channel) {
        this.name = name;
        this.file = file;
        this.channel = channel;
        this.window = new OverwriteWindow(file, channel);
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        channel.write(source, position);
    }

    @Override
    public void overwrite(ByteBuffer source, long position) throws IOException {
        window.write(source, position);
    }

    @Override
    public void extend(long length) throws IOException {
        if (channel.length() < length && !file.tryExtend(length)) {
            channel.write(ByteBuffer.allocate(1), length - 1);
        }
    }

    @Override
    public void force() throws IOException {
        channel.force(false);
    }

    /**
     * Java has no {@code sync_file_range}, but it syncs part of a file through a mapping, which need not be touched.
     */
    @Override
    public void writeBack(long position, long length) throws IOException {
        Mapping range;
        try {
            range = file.map(MapMode.READ_WRITE, position, length);
        } catch (IOException e) {
            return; // perhaps out of descriptors or mappings; the next fsync writes the range
        }
        try {
            ((MappedByteBuffer) range.buffer()).force();
        } catch (UncheckedIOException e) {
            throw new ForceFailedException(file.path().toString(), new IOException(e.getMessage(), e));
        } finally {
            range.release();
        }
    }

    @Override
    public void close() throws IOException {
        window.close();
        channel.close();
    }
}
