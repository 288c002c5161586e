package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * Allocates the tables of a keydir. Thread-safe.
 *
 * @since 0.1
 */
public interface TableMemory {

    /**
     * Allocates a zeroed table of exactly {@code bytes}, a multiple of 4,096. The buffer may have any byte order, is
     * used with absolute access only, and stays valid until {@link #retire}.
     */
    ByteBuffer allocate(int bytes);

    /**
     * Takes back a buffer returned by {@link #allocate}. Readers that started earlier may still be using it, so it must
     * not be freed until they have left.
     */
    void retire(ByteBuffer table);
}
