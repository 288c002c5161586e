package io.stave.engine.io;

import java.nio.ByteBuffer;

/**
 * A private mapping whose first part is in use. The rest takes only addresses until it is needed.
 *
 * <p>Not thread-safe: it belongs to its user, or to the {@link SpareMemory}.
 */
final class MemoryRegion {

    static final int PAGE = 4096; // the smallest there is; larger ones are touched more often than needed
    private static final byte[] ZEROS = new byte[64 * 1024];

    private final Mapping mapping;
    private int touched;

    MemoryRegion(Mapping mapping) {
        this.mapping = mapping;
    }

    /** The bytes that there are addresses for. */
    int length() {
        return mapping.length();
    }

    /** The bytes that take memory. */
    int touched() {
        return touched;
    }

    Mapping mapping() {
        return mapping;
    }

    /**
     * Makes the first bytes zeros, and every page of them ours, by a store into each, while a fault is still an
     * exception for whoever allocates.
     *
     * @throws InternalError if the file system cannot back them
     */
    void prepare(int bytes) {
        ByteBuffer buffer = mapping.buffer();
        int used = Math.min(touched, bytes);
        for (int at = 0; at < used; at += ZEROS.length) {
            buffer.put(at, ZEROS, 0, Math.min(ZEROS.length, used - at));
        }
        for (int at = touched; at >= 0 && at < bytes; at += PAGE) {
            buffer.put(at, (byte) 0);
        }
        touched = Math.max(touched, (int) Math.min(bytes + PAGE - 1L & -PAGE, length()));
    }
}
