package io.stave.engine.io;

import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** A mapping whose bytes can also be read from its file, which is opened on demand and closed with the mapping. */
final class FileMapping implements Mapping {

    /** A cached page is read in about 1 µs, and one from a fast SSD in 20 µs or more. */
    private static final long MAX_CACHED_READ_NANOS = 15_000;

    private static final int MIN_CACHED_BYTES_PER_NANO = 2;

    private final Mapping memory;
    private final NamedFile name;
    private final OpenFileCache.CachedFile file;
    private final long position;

    /** Null until first needed. */
    private volatile @Nullable Boolean estimatesResidency;

    /** Takes ownership of {@code memory}, which maps the file from {@code position} on. */
    FileMapping(Mapping memory, NamedFile name, long position) {
        this.memory = memory;
        this.name = name;
        this.file = OpenFileCache.SHARED.file(name::openSame);
        this.position = position;
    }

    @Override
    public ByteBuffer buffer() {
        return memory.buffer();
    }

    @Override
    public int length() {
        return memory.length();
    }

    @Override
    public boolean canLend() {
        return memory.canLend();
    }

    @Override
    public ByteBuffer lend(int offset, int length) {
        return memory.lend(offset, length);
    }

    @Override
    public void endLoan() {
        memory.endLoan();
    }

    @Override
    public boolean resident(int offset, int length) {
        if (!estimatesResidency()) {
            return memory.resident(offset, length);
        }
        long started = Platform.nanoTime();
        return !load(offset, length)
                || Platform.nanoTime() - started <= MAX_CACHED_READ_NANOS + length / MIN_CACHED_BYTES_PER_NANO
                || !DiskReadCounter.hasAdvanced();
    }

    @Override
    public boolean estimatesResidency() {
        Boolean known = estimatesResidency;
        if (known == null) {
            known = name.hidesResidency();
            estimatesResidency = known;
        }
        return known;
    }

    @Override
    public boolean readFile(ByteBuffer target, int offset) {
        int length = target.remaining();
        try {
            return offset >= 0 && length <= length() - offset && file.read(target, position + offset) == length;
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public boolean isUnlinked() {
        try {
            return !name.isSameFile();
        } catch (IOException e) {
            return false; // a failing disk is reported by the next write
        }
    }

    @Override
    public void release() {
        file.close();
        memory.release();
    }
}
