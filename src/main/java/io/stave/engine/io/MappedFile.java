package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A {@link ReadableFile} backed by a mapping, which remains readable after the file is deleted. Closing does not
 * release the mapping, which its owner must keep alive while this is in use.
 *
 * <p>Reads return a copy, so callers never checksum the mapping itself. An I/O error on a mapped page would crash the
 * JVM inside its checksum intrinsic, whereas during a copy it only throws (invariant I9 in RECOVERY.md).
 */
public final class MappedFile implements ReadableFile {

    private final String name;
    private final Mapping mapping;

    public MappedFile(String name, Mapping mapping) {
        this.name = name;
        this.mapping = mapping;
    }

    @Override
    public String name() {
        return name;
    }

    /** Returns the mapped length. */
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
            MappedCopy.copy(bytes, (int) position, target, length);
        } catch (InternalError e) {
            throw new IOException(
                    name + ": the " + length + " bytes at offset " + position
                            + " cannot be read; the disk failed or the file was truncated",
                    e);
        }
        target.position(target.position() + length);
        return length;
    }

    /** Not supported, since the file is already mapped. */
    @Override
    public Mapping map(long position, long length) {
        throw new UnsupportedOperationException(name + " is already mapped");
    }

    @Override
    public void close() {}
}
