package io.stave.engine.keydir;

import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;

/**
 * Heap-backed table memory that tracks allocations and poisons released tables, so that a single-threaded test detects
 * a read of a retired table.
 */
class HeapMemory implements TableMemory {

    private final Set<ByteBuffer> out = Collections.newSetFromMap(new IdentityHashMap<>());
    private long bytes;
    private long peak;
    private int left = Integer.MAX_VALUE;

    /** Thrown by an allocation that was made to fail. */
    static final class Refused extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    @Override
    public synchronized ByteBuffer allocate(int length) {
        if (length < TableSizing.PAGE || length % TableSizing.PAGE != 0) {
            throw new AssertionError("requested " + length + " bytes, which is not a multiple of the page size");
        }
        if (left-- == 0) {
            left = 0;
            throw new Refused();
        }
        ByteBuffer table = ByteBuffer.allocate(length);
        out.add(table);
        bytes += length;
        peak = Math.max(peak, bytes);
        return table;
    }

    @Override
    public synchronized void retire(ByteBuffer table) {

        if (!out.remove(table)) {
            throw new AssertionError("released twice, or never allocated");
        }
        bytes -= table.capacity();
        free(table);
    }

    /** Frees a resource other than a table immediately, so that a remaining reader finds it closed. */
    void retire(Runnable free) {
        free.run();
    }

    private void free(ByteBuffer table) {
        retire(() -> poison(table));
    }

    static void poison(ByteBuffer table) {
        int length = table.capacity() / Integer.BYTES * Integer.BYTES;
        if (length > 0) {
            table.putInt(0, 0xDEADBEEF);
        }
        for (int filled = Integer.BYTES; filled < length; filled *= 2) {
            table.put(filled, table, 0, Math.min(filled, length - filled));
        }
    }

    /** Bytes that were allocated and not retired. */
    synchronized long bytes() {
        return bytes;
    }

    /** Returns the peak of allocated bytes. */
    synchronized long peak() {
        return peak;
    }

    /** Lets the given number of allocations succeed, and fails all later ones. */
    synchronized void refuseAfter(int allocations) {
        left = allocations;
    }
}
