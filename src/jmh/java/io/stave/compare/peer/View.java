package io.stave.compare.peer;

import java.util.function.BiConsumer;

/** The reads of a store, or of one of its snapshots. */
public interface View extends AutoCloseable {
    /** Returns a copy of the value, or null. */
    byte[] get(byte[] key) throws Exception;

    /**
     * Visits copies of keys and values in key order. Supported only if {@link Peer#isOrdered()}.
     *
     * @param to the exclusive upper bound, or null for none
     * @param limit the maximum number of entries
     */
    default void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) throws Exception {
        throw new UnsupportedOperationException();
    }
}
