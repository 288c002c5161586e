package io.stave.compare.peer;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * An open peer. Thread-safe. The caller reuses the arrays that it passes in, so a peer that retains them must copy
 * them.
 */
public interface Store extends View {
    /** A bulk writer, used by one thread. */
    interface Bulk {
        /** Writes a record, now or later. */
        void put(byte[] key, byte[] value) throws Exception;

        /** Returns when all records are acknowledged. */
        void finish() throws Exception;
    }

    /** Returns when the put is acknowledged with the durability of the mode that the store was opened in. */
    void put(byte[] key, byte[] value) throws Exception;

    /** Returns the values of several keys, in one call if the peer has one. */
    default List<byte[]> getAll(List<byte[]> keys) throws Exception {
        List<byte[]> values = new ArrayList<>(keys.size());
        for (byte[] key : keys) {
            values.add(get(key));
        }
        return values;
    }

    /** Opens a snapshot, for one thread at a time. Supported only if {@link Peer#isOrdered()}. */
    default View snapshot() {
        throw new UnsupportedOperationException();
    }

    /**
     * Visits copies of the keys in unsigned byte order. Supported only if {@link Peer#isOrdered()}.
     *
     * @return the number of keys visited
     */
    default long keys(byte[] from, long most, Consumer<byte[]> keys) throws Exception {
        throw new UnsupportedOperationException();
    }

    /** Removes a key. */
    void delete(byte[] key) throws Exception;

    /** Returns when all acknowledged writes are on stable storage; throws if the peer has no such call. */
    void sync() throws Exception;

    /**
     * Starts a bulk write with one of the methods in {@link Peer#ways()}.
     *
     * @param ascending whether each key is greater than all earlier and existing keys, which some peers can exploit
     */
    default Bulk bulk(WriteMethod way, boolean ascending) {
        if (way != WriteMethod.PUT) {
            throw new IllegalArgumentException("has no " + way);
        }
        return new Bulk() {
            @Override
            public void put(byte[] key, byte[] value) throws Exception {
                Store.this.put(key, value);
            }

            @Override
            public void finish() {}
        };
    }

    /** A put that is acknowledged by its future. Only if {@link Peer#ways()} has {@link WriteMethod#ASYNC}. */
    default CompletionStage<?> putAsync(byte[] key, byte[] value) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException());
    }

    /** Durably adds a backup to a directory, reusing the files of earlier ones. Only Stave and RocksDB support it. */
    default void backUp(Path backups) throws Exception {
        throw new UnsupportedOperationException();
    }

    /** Whether a merge or compaction is running, or null if the peer does not report it. */
    default Boolean merging() throws Exception {
        return null;
    }

    /** Waits until merging or compaction has caught up, if the peer reports it. */
    default void settle() throws Exception {
        while (Boolean.TRUE.equals(merging())) {
            Thread.onSpinWait();
            java.util.concurrent.locks.LockSupport.parkNanos(1_000_000);
        }
    }

    /** The peer's own statistics, for information. */
    default Map<String, Double> figures() throws Exception {
        return Map.of();
    }

    @Override
    void close() throws Exception;
}
