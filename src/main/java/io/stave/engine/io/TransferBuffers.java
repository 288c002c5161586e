package io.stave.engine.io;

import io.stave.engine.lock.Interrupts;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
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
 * <p>Thread-safe and lock-free. A buffer is borrowed for the duration of one method, and no reference to it may outlive
 * that.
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

    private static final long POLL_NANOS = 100_000;

    private final int maxBuffers;
    private final int length;
    private final IntFunction<ByteBuffer> allocator;

    /** The unused buffers, in any slots. */
    private final AtomicReferenceArray<@Nullable ByteBuffer> free;

    /** The number of buffers, including those that are being allocated. */
    private final AtomicInteger claimed = new AtomicInteger();

    private volatile boolean hasBuffer;

    TransferBuffers(int maxBuffers, int length, IntFunction<ByteBuffer> allocator) {
        this.maxBuffers = maxBuffers;
        this.length = length;
        this.allocator = allocator;
        this.free = new AtomicReferenceArray<>(maxBuffers);
        // The first use of each access allocates, which must not lose a buffer on a full heap (I22).
        boolean unused = free.compareAndSet(0, free.get(0), null);
    }

    /**
     * Returns a cleared buffer with arbitrary content, to be passed to {@link #release} exactly once. If all pooled
     * buffers are in use, it is a smaller heap buffer, so that a stalled disk does not block I/O on other disks. Waits
     * only if the JVM is out of direct memory; an interrupt does not end that wait (I13).
     *
     * @throws OutOfMemoryError if the pool has no buffer at all and cannot allocate one
     */
    public ByteBuffer acquire() {
        ByteBuffer buffer = poll();
        if (buffer != null) {
            return buffer;
        }
        for (int count = claimed.get(); count < maxBuffers; count = claimed.get()) {
            if (claimed.compareAndSet(count, count + 1)) {
                return grow();
            }
        }
        return ByteBuffer.allocate(OVERFLOW_LENGTH);
    }

    /** May miss a buffer that is released meanwhile. */
    private @Nullable ByteBuffer poll() {
        for (int slot = 0; slot < maxBuffers; slot++) {
            ByteBuffer buffer = free.get(slot);
            if (buffer != null && free.compareAndSet(slot, buffer, null)) {
                return buffer;
            }
        }
        return null;
    }

    private ByteBuffer grow() {
        try {
            ByteBuffer buffer = allocator.apply(length);
            hasBuffer = true;
            return buffer;
        } catch (OutOfMemoryError e) {
            claimed.decrementAndGet();
            if (!hasBuffer) {
                throw e;
            }
            return awaitReleased();
        }
    }

    /** An overflow buffer would not help here: the JDK would need direct memory to transfer it. */
    private ByteBuffer awaitReleased() {
        ByteBuffer buffer;
        while ((buffer = poll()) == null) {
            Interrupts.sleepThrough(POLL_NANOS);
        }
        return buffer;
    }

    /** Takes back a buffer from {@link #acquire}. */
    public void release(ByteBuffer buffer) {
        if (!buffer.isDirect()) {
            return;
        }
        buffer.clear();
        int slot = 0;
        // There are as many slots as buffers, so one is always empty.
        while (free.get(slot) != null || !free.compareAndSet(slot, null, buffer)) {
            slot = (slot + 1) % maxBuffers;
        }
    }
}
