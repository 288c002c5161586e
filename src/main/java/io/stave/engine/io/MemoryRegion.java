package io.stave.engine.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A block of off-heap memory for a keydir table, within a {@link MemorySlab}. Only a prefix is in use; the rest is
 * reserved address space, so that a larger table can reuse the block.
 *
 * <p>Not thread-safe. It is owned by either its user or the {@link MemoryPool}.
 */
final class MemoryRegion {

    static final int PAGE = 4096; // the minimum page size; larger pages are merely touched more than once
    private static final byte[] ZEROS = new byte[64 * 1024];

    private final MemorySlab slab;
    private final ByteBuffer buffer;
    private int touched;

    MemoryRegion(MemorySlab slab, ByteBuffer buffer) {
        this.slab = slab;
        this.buffer = buffer;
    }

    MemorySlab slab() {
        return slab;
    }

    /** The bytes backed by physical memory. */
    int touched() {
        return touched;
    }

    /** Whether an allocation fits into the address space, and would use all memory that is touched. */
    boolean suits(int bytes) {
        return bytes <= buffer.capacity() && (touched == 0 ? slab.isFor(bytes) : touched - bytes < PAGE);
    }

    ByteBuffer prefix(int bytes) {
        return buffer.slice(0, bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * Zeroes the first {@code bytes} and touches each new page, so that any fault surfaces in the allocating thread.
     *
     * @throws InternalError if the file system cannot back the pages
     */
    void prepare(int bytes) {
        int used = Math.min(touched, bytes);
        for (int at = 0; at < used; at += ZEROS.length) {
            buffer.put(at, ZEROS, 0, Math.min(ZEROS.length, used - at));
        }
        for (int at = touched; at >= 0 && at < bytes; at += PAGE) {
            buffer.put(at, (byte) 0);
        }
        MappedCopy.throwPendingError(bytes);
        touched = Math.max(touched, (int) Math.min(bytes + PAGE - 1L & -PAGE, buffer.capacity()));
    }
}
