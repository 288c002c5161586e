package io.stave.engine.read;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Presents a segment as a {@link ReadableFile} for scans. While the segment is part of the store it is read through its
 * mapping, which needs no system call and works even if the file was deleted.
 */
public final class SegmentFile implements ReadableFile {

    private final ReadPath reads;
    private final Segment segment;
    private final Replaced replaced;
    private final Mutex lock = new Mutex(LockRank.SEGMENT);
    private volatile @Nullable ReadableFile fallback;

    /** Opens a segment that a merge has replaced, or throws. */
    @FunctionalInterface
    public interface Replaced {
        ReadableFile open(Segment segment) throws IOException;
    }

    public SegmentFile(ReadPath reads, Segment segment, Replaced replaced) {
        this.reads = reads;
        this.segment = segment;
        this.replaced = replaced;
    }

    /** For the reads of a frozen view, whose segments are never replaced. */
    public static SegmentFile ofFrozen(ReadPath reads, Segment segment) {
        return new SegmentFile(reads, segment, replaced -> {
            throw new IllegalStateException("the snapshot does not have " + replaced.name());
        });
    }

    @Override
    public String name() {
        return segment.name();
    }

    @Override
    public long length() {
        return segment.length();
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        if (fallback == null) {
            int read = reads.copy(segment, target, position);
            if (read >= 0) {
                return read;
            }
        }
        return fallback().read(target, position);
    }

    private ReadableFile fallback() throws IOException {
        lock.lock();
        try {
            ReadableFile open = fallback;
            if (open == null) {
                open = replaced.open(segment);
                fallback = open;
            }
            return open;
        } finally {
            lock.unlock();
        }
    }

    /** Not supported, because the segment is already mapped. */
    @Override
    public Mapping map(long position, long length) {
        throw new UnsupportedOperationException(name() + " is mapped already");
    }

    /** Does nothing. A file opened by {@link Replaced} is closed by its owner. */
    @Override
    public void close() {}
}
