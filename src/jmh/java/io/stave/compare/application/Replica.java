package io.stave.compare.application;

import java.nio.ByteBuffer;
import java.nio.file.Path;

/** The storage of a replicated service, for its log or its state. Keys are numbers. */
interface Replica extends AutoCloseable {

    /** Writes one batch. */
    void put(long[] keys, byte[] value, boolean durable) throws Exception;

    /** Durably deletes the keys from {@code from}, inclusive, to {@code to}, exclusive. */
    void drop(long from, long to) throws Exception;

    /** Returns the length of a value, which must exist. */
    int get(long key) throws Exception;

    /** Returns the total length of the values of the next {@code count} keys, which must exist. */
    int scan(long from, int count) throws Exception;

    /** Returns the lowest key, which must exist. */
    long first() throws Exception;

    /** Creates a hard-linked copy in a new directory. */
    void checkpoint(Path target) throws Exception;

    /** Waits for the work that an open has left to the background. */
    default void awaitLoaded() {}

    /** Compacts all files, for a store that may otherwise keep dropped keys until further writes arrive. */
    default void compact() throws Exception {}

    @Override
    void close();

    static byte[] key(long number) {
        return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    }
}
