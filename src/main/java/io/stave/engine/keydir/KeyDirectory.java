package io.stave.engine.keydir;

import java.util.function.Consumer;

/**
 * The keydir: the in-memory index that maps each key to the location of its latest record. The {@link io.stave.Keydir}
 * option selects the implementation.
 *
 * <p>Every operation takes both the key and its fingerprint, as {@code high} (the first 64 bits) and {@code low} (the
 * last 32). {@link CompactKeydir} uses only the fingerprint. The Chronicle Map keydir stores full keys and uses the
 * fingerprint to select a map. A {@code segment} is the low 32 bits of a segment id. Output parameters are left
 * unchanged when a method returns false.
 *
 * <p>Thread-safe. {@link #find} never waits for a writer's I/O, a mutex or a resize (I11). Operations on one
 * fingerprint are linearizable.
 *
 * <p>The owner of the {@link TableMemory} must not free a retired table while an earlier call is still running, and
 * must prevent new calls before {@link #close}. An exception from the allocator leaves the keydir unchanged.
 */
public interface KeyDirectory extends AutoCloseable {

    /**
     * Looks up a key, and stores its location in {@code out}.
     *
     * @return whether the key was found
     * @throws IllegalStateException if the keydir is closed, which may be detected only on a miss
     */
    boolean find(long high, int low, Key key, Location out);

    /**
     * Prefetches the slot for a fingerprint into the CPU cache, so that the cache misses of several lookups overlap.
     * May do nothing.
     *
     * @return a meaningless value that the caller must consume, or the JIT will eliminate the read
     */
    default long prefetch(long high) {
        return 0;
    }

    /**
     * Inserts or overwrites a key's location.
     *
     * @param offset the record's offset, at most {@link Location#MAX_OFFSET}
     * @param length the record's length, at most {@link Location#MAX_LENGTH}
     * @param flags seven bits, including {@link Location#EXPIRY} and {@link Location#BLOB}
     * @param previous receives the replaced location
     * @return whether a location was replaced
     * @throws IllegalArgumentException if the offset, length or flags are out of range
     * @throws IllegalStateException if the keydir is closed or full
     */
    boolean put(long high, int low, Key key, int segment, int offset, int length, int flags, Location previous);

    /**
     * Removes a key, and stores its last location in {@code previous}.
     *
     * @return whether the key was present
     * @throws IllegalStateException if the keydir is closed
     */
    boolean remove(long high, int low, Key key, Location previous);

    /**
     * Removes a key only if it still points to {@code segment} and {@code offset}, and stores that location in
     * {@code previous}.
     *
     * @return whether the key was removed
     * @throws IllegalStateException if the keydir is closed
     */
    boolean removeIf(long high, int low, Key key, int segment, int offset, Location previous);

    /**
     * Repoints a key only if it still points to {@code segment} and {@code offset}, keeping its flags. Merges use this
     * compare-and-set so that they never overwrite a concurrent put. Compression may change the length.
     *
     * @return whether the key was repointed
     * @throws IllegalArgumentException if the new offset or length is out of range
     * @throws IllegalStateException if the keydir is closed
     */
    boolean replace(long high, int low, Key key, int segment, int offset, int newSegment, int newOffset, int newLength);

    /**
     * Visits, in no particular order, every location that has any of the given {@link Location#flags}. An entry cannot
     * change while it is being visited. The visitor receives the same instance each time.
     *
     * @throws IllegalStateException if the keydir is closed
     */
    void forEach(int flags, Consumer<Location> visitor);

    /** Returns the number of keys, which is exact once the keydir is loaded, if there are no concurrent writes. */
    long count();

    /** Returns the memory used by the current tables in bytes, excluding retired ones. */
    long bytes();

    /** Returns the load factor, or 0 if there are no slots. */
    double load();

    /** Retires all tables, after which other calls throw. Idempotent. */
    @Override
    void close();
}
