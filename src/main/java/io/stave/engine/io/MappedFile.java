package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The first bytes of a file, read through its mapping, which still works when the file was deleted. Each read copies,
 * so the bytes may be passed to a checksum intrinsic (I9). Closing it leaves the mapping open; the owner of the mapping
 * must not release it meanwhile.
 */
public final class MappedFile implements ReadableFile {

    private final String name;
    private final Mapping mapping;

    /**
     * Reads through a mapping.
     *
     * @param name the name of the file
     * @param mapping what shows its first bytes
     */
    public MappedFile(String name, Mapping mapping) {
        this.name = name;
        this.mapping = mapping;
    }

    @Override
    public String name() {
        return name;
    }

    /** {@inheritDoc} As far as it is mapped. */
    @Override
    public long length() {
        return mapping.buffer().capacity();
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        ByteBuffer bytes = mapping.buffer();
        int length = (int) Math.min(target.remaining(), Math.max(0, bytes.capacity() - position));
        if (length == 0) {
            return 0;
        }
        try {
            target.put(target.position(), bytes, (int) position, length);
        } catch (InternalError e) {
            throw new IOException(
                    name + ": the " + length + " bytes at offset " + position
                            + " cannot be read; the disk failed or somebody truncated the file",
                    e);
        }
        target.position(target.position() + length);
        return length;
    }

    /** Not to be called: it is a mapping already. */
    @Override
    public Mapping map(long position, long length) {
        throw new UnsupportedOperationException(name + " is mapped already");
    }

    @Override
    public void close() {}
}
