package io.stave.engine.io;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Mutex;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * A bounded pool of direct buffers through which file I/O is copied.
 *
 * <p>The library keeps its buffers on the heap, because a direct buffer is freed only by a garbage collection that it
 * does nothing to trigger. System calls need native memory, though, and the JDK would cache a temporary buffer for
 * every thread that ever did I/O. The buffers here are shared by all threads and stores, allocated on demand and never
 * freed.
 *
 * <p>Thread-safe. A buffer is borrowed for the duration of one method, and no reference to it may outlive that.
 */
public final class TransferBuffers {

    /** The capacity of a pooled buffer, in bytes. */
    public static final int LENGTH = PageCache.PIECE;

    /** The pool of the process. With {@link #LONG}, it takes 4 MiB at most. */
    public static final TransferBuffers SHARED = new TransferBuffers(56, LENGTH, ByteBuffer::allocateDirect);

    /** The capacity of a buffer of {@link #LONG}. */
    public static final int LONG_LENGTH = 2 * LENGTH;

    /** For cold reads that should reach the disk as one request. */
    public static final TransferBuffers LONG = new TransferBuffers(4, LONG_LENGTH, ByteBuffer::allocateDirect);

    /** The capacity of an overflow buffer. Small, because the JDK caches as much native memory for the thread. */
    static final int OVERFLOW_LENGTH = 16 * 1024;

    private final int maxBuffers;
    private final int length;
    private final IntFunction<ByteBuffer> allocator;
    private final Mutex lock = new Mutex();
    private final Condition returned = lock.newCondition();

    @GuardedBy("lock")
    private final ArrayDeque<ByteBuffer> free;

    @GuardedBy("lock")
    private int allocated;

    @GuardedBy("lock")
    private int allocating;

    TransferBuffers(int maxBuffers, int length, IntFunction<ByteBuffer> allocator) {
        this.maxBuffers = maxBuffers;
        this.length = length;
        this.allocator = allocator;
        this.free = new ArrayDeque<>(maxBuffers);
    }

    /**
     * Returns a cleared buffer with arbitrary content, to be passed to {@link #release} exactly once. If all pooled
     * buffers are in use, it is a smaller heap buffer, so that a stalled disk does not block I/O on other disks. Waits
     * only if the JVM is out of direct memory; an interrupt does not end that wait (I13).
     *
     * @throws OutOfMemoryError if the pool has no buffer at all and cannot allocate one
     */
    public ByteBuffer acquire() {
        lock.lock();
        try {
            if (!free.isEmpty()) {
                return free.pop();
            }
            if (allocated + allocating == maxBuffers) {
                return ByteBuffer.allocate(OVERFLOW_LENGTH);
            }
            allocating++;
        } finally {
            lock.unlock();
        }
        return grow();
    }

    /** Allocates outside the lock, because the JDK retries for half a second before it fails. */
    private ByteBuffer grow() {
        ByteBuffer buffer = null;
        try {
            buffer = allocator.apply(length);
            return buffer;
        } catch (OutOfMemoryError e) {
            return awaitReturned(e);
        } finally {
            endAllocation(buffer);
        }
    }

    private void endAllocation(@Nullable ByteBuffer buffer) {
        lock.lock();
        try {
            allocating--;
            allocated += buffer == null ? 0 : 1;
        } finally {
            lock.unlock();
        }
    }

    /** An overflow buffer would not help here: the JDK would need direct memory to transfer it. */
    private ByteBuffer awaitReturned(OutOfMemoryError failure) {
        lock.lock();
        try {
            if (allocated == 0) {
                throw failure;
            }
            while (free.isEmpty()) {
                returned.awaitUninterruptibly();
            }
            return free.pop();
        } finally {
            lock.unlock();
        }
    }

    /** Takes back a buffer from {@link #acquire}. */
    public void release(ByteBuffer buffer) {
        if (!buffer.isDirect()) {
            return;
        }
        lock.lock();
        try {
            free.push(buffer.clear());
            returned.signal();
        } finally {
            lock.unlock();
        }
    }
}
