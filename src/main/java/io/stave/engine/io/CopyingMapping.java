package io.stave.engine.io;

import java.nio.ByteBuffer;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * A mapping that gives callers copies instead of views of its memory, so that releasing it always unmaps the file. On
 * Java 17 to 21 a view keeps the file mapped until it is garbage collected, and Windows could neither truncate nor
 * delete the file until then.
 */
final class CopyingMapping implements Mapping {

    private final Mapping mapping;

    /** Keeps a release from unmapping the memory during a copy (I9). */
    private final ReadWriteLock lock = new ReentrantReadWriteLock();

    CopyingMapping(Mapping mapping) {
        this.mapping = mapping;
    }

    @Override
    public ByteBuffer buffer() {
        return mapping.buffer();
    }

    @Override
    public int length() {
        return mapping.length();
    }

    @Override
    public ByteBuffer lend(int offset, int length) {
        lock.readLock().lock();
        try {
            ByteBuffer part = mapping.buffer().slice(offset, length);
            return ByteBuffer.allocate(length).put(part).flip().asReadOnlyBuffer();
        } finally {
            lock.readLock().unlock();
        }
    }

    @Override
    public void endLoan() {}

    @Override
    public void release() {
        lock.writeLock().lock();
        try {
            mapping.release();
        } finally {
            lock.writeLock().unlock();
        }
    }
}
