package io.stave.engine.cache;

import io.stave.engine.io.Mapping;
import io.stave.engine.lock.StackGuard;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Allocates the chunks of a cache as they are needed, several at a time. Nothing is freed before the end, so a reader
 * that is late may find other bytes, but never unmapped memory (I9). Thread-safe; no call waits for another.
 */
final class CacheMemory {

    private static final int FIRST_BLOCK = 64 << 10;

    /** The get that allocates a block touches all its pages, which takes a few milliseconds. */
    private static final int USUAL_BLOCK = 2 << 20;

    /** A very large cache takes longer blocks, since Linux allows a process only 65,530 mappings. */
    private static final int MAX_BLOCKS = 4096;

    /** After a failure, this many requests are refused before memory is tried again. */
    private static final int RETRY_REQUESTS = 1024;

    final int chunkBytes;
    private final long limit;
    private final LongSupplier available;
    private final AtomicBoolean busy = new AtomicBoolean();
    private volatile long allocated;
    private volatile int refusalsLeft;

    // Guarded by busy.
    private final ArrayList<Mapping> blocks = new ArrayList<>();
    private ByteBuffer block = ByteBuffer.allocate(0);
    private int taken;
    private boolean reported;

    CacheMemory(int chunkBytes, long chunks, LongSupplier available) {
        this.chunkBytes = chunkBytes;
        this.limit = chunks * chunkBytes;
        this.available = available;
    }

    /** Returns null if another thread is allocating, or if the memory {@linkplain #hasRunOut has run out}. */
    @Nullable
    Chunk take(int number, RecordCache.Host host) {
        if (!busy.compareAndSet(false, true)) {
            return null;
        }
        try {
            if (taken == block.capacity() && !grow(host)) {
                return null;
            }
            Chunk chunk = new Chunk(block, taken, number);
            taken += chunkBytes;
            return chunk;
        } finally {
            busy.set(false);
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer at a time
    private boolean grow(RecordCache.Host host) {
        if (refusalsLeft > 1 || allocated == limit) {
            refusalsLeft = Math.max(1, refusalsLeft - 1);
            return false;
        }
        long longest = Math.max(USUAL_BLOCK, Long.highestOneBit(limit / MAX_BLOCKS));
        long doubling = Math.max(allocated, Math.max(FIRST_BLOCK, chunkBytes));
        long bytes = Math.min(limit - allocated, Math.min(longest, doubling));
        Throwable failure = null;
        try {
            StackGuard.ensureRoom();
            // An allocation beyond a container's limit would not fail: the kernel would kill the process.
            if (available.getAsLong() >= bytes) {
                blocks.ensureCapacity(blocks.size() + 1);
                Mapping mapping = host.allocate(bytes);
                blocks.add(mapping);
                allocated += bytes;
                block = mapping.buffer();
                taken = 0;
                refusalsLeft = 0;
                return true;
            }
        } catch (StackOverflowError e) {
            return false; // a get needs less stack than an allocation, and another one will try again
        } catch (UncheckedIOException | OutOfMemoryError e) {
            failure = e;
        }
        refusalsLeft = RETRY_REQUESTS;
        if (!reported) {
            reported = true;
            host.outOfMemory(allocated, failure);
        }
        return false;
    }

    /** Whether the last attempt to grow has failed, so that shards must make room in the chunks that they have. */
    boolean hasRunOut() {
        return refusalsLeft > 0;
    }

    long bytes() {
        return allocated;
    }

    /** No other call may be running or follow. It allocates nothing, since the heap may be full (I22). */
    void free() {
        while (!blocks.isEmpty()) {
            blocks.remove(blocks.size() - 1).release();
        }
        allocated = 0;
    }
}
