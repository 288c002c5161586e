package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * Allocates the tables of a keydir. Thread-safe.
 *
 * @since 0.1
 */
public interface TableMemory {

    /**
     * Allocates a table. The caller uses absolute indexes only.
     *
     * @param bytes its length, a multiple of 4,096
     * @return a buffer of exactly that capacity, filled with zeros; any byte order; valid until {@link #retire}
     */
    ByteBuffer allocate(int bytes);

    /**
     * Takes back a table from {@link #allocate}. The keydir does not refer to it any more, but readers that entered
     * before may still use it: the owner frees it when all of them have left.
     *
     * @param table the same buffer that was returned
     */
    void retire(ByteBuffer table);
}
