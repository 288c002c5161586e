package io.stave;

import io.stave.internal.Bounds;
import io.stave.internal.Constants;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A set of puts, deletes and drops that is applied atomically, optionally guarded by version conditions.
 *
 * <pre>{@code
 * BatchResult moved = store.apply(new Batch()
 *         .require(from, fromVersion)          // neither key has changed since it was read
 *         .require(to, toVersion)
 *         .put(from, less)
 *         .put(to, more));
 * }</pre>
 *
 * <p>A batch is independent of any store: nothing is locked or written until {@link Stave#apply(Batch)}. Keys and
 * values are copied as they are added, so their arrays and buffers can be reused immediately. Applying a batch does not
 * consume it: it can be applied again, to any store, until {@link #clear()} empties it. Writes take effect in the order
 * they were added, so the last write to a key wins. Passing a {@link KeySpace} or {@link TypedStave} restricts the
 * batch to that {@linkplain #store() store}.
 *
 * <p>{@link #bytes()} is limited to {@value Stave#MAX_BATCH_BYTES}, unless the batch comes from
 * {@link Stave#newBatch()} or {@link #Batch(long)}. An operation that would exceed the limit is rejected and leaves the
 * batch unchanged. A batch occupies about {@code bytes()} of heap, plus its values above 16 MiB, until it is cleared.
 *
 * <p>Not thread-safe. A batch must not be modified while it is being applied, but may be as soon as {@code applyAsync}
 * returns.
 *
 * @since 0.1
 */
public final class Batch {
    /** Size of a record excluding key, value and expiry. A condition is counted as a record. */
    private static final int RECORD_HEADER = 20;

    private static final int EXPIRY = 8;
    private static final int BLOB_REFERENCE = 24;

    private static final int INITIAL_CHUNK_SIZE = 1024;

    /** Four fit into the smallest region of the G1 collector, whereas an array of 1 MiB would take two. */
    private static final int MAX_CHUNK_SIZE = (256 << 10) - 1024;

    /** Number of chunks retained for reuse by {@link #clear()}. */
    private static final int KEPT_CHUNKS = 16;

    private static final byte PUT = 1;
    private static final byte DELETE = 2;
    private static final byte REQUIRE = 3;
    private static final byte DROP = 4;
    private static final byte BLOB = 5;

    /** Size of the prefix common to all entries. */
    private static final int KIND_AND_KEY_LENGTH = 1 + 2;

    /**
     * Entries, packed up to each chunk's position: kind u8, key length u16; for a put, value length i32 and index into
     * {@link #options} i32; for a condition, version i64; for a drop, length of the upper bound i32, or -1; then key
     * and value, or both bounds. A blob is like a put, with an index into {@link #blobs} in place of length and value.
     */
    private final List<ByteBuffer> chunks = new ArrayList<>();

    /** Index of the chunk being filled. Later chunks are empty. */
    private int filling;

    private final List<WriteOptions> options = new ArrayList<>();
    private final List<ByteBuffer> blobs = new ArrayList<>();
    private final long maxBytes;
    private int count;
    private int conditions;
    private long bytes;
    private @Nullable Stave store;

    /** Receives the contents of a batch from {@link Batch#forEach(Visitor)}. Buffers are read-only and big-endian. */
    public interface Visitor {
        /**
         * Visits a put.
         *
         * @param key the key, from position to limit
         * @param value the value, from position to limit
         * @param options the options passed to {@link Batch#put(byte[], byte[], WriteOptions)}
         */
        void put(ByteBuffer key, ByteBuffer value, WriteOptions options);

        /**
         * Visits a delete.
         *
         * @param key the key, from position to limit
         */
        void delete(ByteBuffer key);

        /**
         * Visits a drop. The default throws, so that a visitor that predates drops does not lose one.
         *
         * @param from the inclusive lower bound, which may be empty
         * @param to the exclusive upper bound, or null for none
         * @since 0.8
         */
        default void dropRange(ByteBuffer from, @Nullable ByteBuffer to) {
            throw new UnsupportedOperationException(getClass().getName() + " does not implement dropRange");
        }

        /**
         * Visits a condition.
         *
         * @param key the key, from position to limit
         * @param expectedVersion the version the key must have
         */
        void require(ByteBuffer key, long expectedVersion);
    }

    /** Creates an empty batch. */
    public Batch() {
        this.maxBytes = Constants.MAX_BATCH_BYTES;
    }

    /**
     * Creates an empty batch with a higher size limit. A store applies it only if its actual size is within
     * {@link Options#batchBytes()}.
     *
     * @param maxBytes the limit of {@link #bytes()}, 64 MiB to 1 GiB. Nothing is allocated in advance
     * @throws IllegalArgumentException if it is out of range
     * @since 0.9
     */
    public Batch(long maxBytes) {
        Options.checkBatchBytes("maxBytes", maxBytes);
        this.maxBytes = maxBytes;
    }

    /**
     * Adds a put.
     *
     * @param key the key, 1 to {@value Stave#MAX_KEY_LENGTH} bytes
     * @param value the value. One above {@value Stave#MAX_VALUE_LENGTH} bytes becomes a blob, and counts as 24 bytes
     *     toward the limit. {@code applyAsync} refuses it
     * @param options the expiry of this put. A time to live starts when the batch is applied, at the same instant for
     *     all of its puts. {@code keepExpiry} keeps what the key has after the batch's earlier writes. Durability is
     *     chosen for the whole batch when it is applied
     * @return this batch
     * @throws IllegalArgumentException if a length is out of range, the batch would exceed its size limit, or
     *     {@code options} set a durability
     */
    public Batch put(byte[] key, byte[] value, WriteOptions options) {
        byte[] present = Objects.requireNonNull(value, "value must not be null; use delete to remove a key");
        return put(ByteBuffer.wrap(key), ByteBuffer.wrap(present), options);
    }

    /** Adds a put like {@link #put(byte[], byte[], WriteOptions)}, reading the buffers from position to limit. */
    public Batch put(ByteBuffer key, ByteBuffer value, WriteOptions options) {
        boolean blob = value.remaining() > Constants.MAX_VALUE_LENGTH;
        int valueLength = blob ? BLOB_REFERENCE : value.remaining();
        if (options.durability() != null) {
            throw new IllegalArgumentException("durability is chosen for the whole batch when it is applied, "
                    + "but the options of this put specify " + options.durability());
        }
        boolean expires = options.timeToLive() != null || options.expiry() != null || options.keepExpiry();
        long length = checkFits(key, valueLength + (expires ? EXPIRY : 0), "put");
        int place = indexOfOptions(options);
        ByteBuffer chunk = chunkFor(2 * Integer.BYTES + key.remaining() + valueLength);
        int start = chunk.position();
        try {
            putHeader(chunk, blob ? BLOB : PUT, key)
                    .putInt(blob ? blobs.size() : valueLength)
                    .putInt(place)
                    .put(key.duplicate());
            if (blob) {
                blobs.add(ByteBuffer.allocate(value.remaining())
                        .put(value.duplicate())
                        .flip());
            } else {
                chunk.put(value.duplicate());
            }
        } catch (RuntimeException | Error e) {
            // The value may be a view of a mapped file, so copying it can fail with a disk error.
            chunk.position(start);
            throw e;
        }
        bytes += length;
        count++;
        return this;
    }

    /** Calls {@link #put(byte[], byte[], WriteOptions)} with {@link WriteOptions#defaults()}. */
    public Batch put(byte[] key, byte[] value) {
        return put(key, value, WriteOptions.defaults());
    }

    /** Calls {@link #put(ByteBuffer, ByteBuffer, WriteOptions)} with {@link WriteOptions#defaults()}. */
    public Batch put(ByteBuffer key, ByteBuffer value) {
        return put(key, value, WriteOptions.defaults());
    }

    /**
     * Adds a put in a key space, like {@link #put(byte[], byte[], WriteOptions)}.
     *
     * @since 0.5
     */
    public Batch put(KeySpace space, byte[] key, byte[] value, WriteOptions options) {
        return put(storeKey(space, key), value, options);
    }

    /**
     * Adds a put in a key space, without an expiry.
     *
     * @since 0.5
     */
    public Batch put(KeySpace space, byte[] key, byte[] value) {
        return put(space, key, value, WriteOptions.defaults());
    }

    /**
     * Adds a put of a typed key, like {@link #put(byte[], byte[], WriteOptions)}.
     *
     * @since 0.5
     */
    public <K, V> Batch put(TypedStave<K, V> typed, K key, V value, WriteOptions options) {
        return put(typed.space(), typed.keys().encode(key), typed.values().encode(value), options);
    }

    /**
     * Adds a put of a typed key, without an expiry.
     *
     * @since 0.5
     */
    public <K, V> Batch put(TypedStave<K, V> typed, K key, V value) {
        return put(typed, key, value, WriteOptions.defaults());
    }

    /**
     * Adds a delete. Unlike {@link Stave#delete(byte[])}, it is written and assigned a version even if the key is
     * absent.
     *
     * @param key the key, 1 to {@value Stave#MAX_KEY_LENGTH} bytes
     * @return this batch
     * @throws IllegalArgumentException if the key length is out of range or the batch would exceed its size limit
     */
    public Batch delete(byte[] key) {
        return delete(ByteBuffer.wrap(key));
    }

    /** Adds a delete like {@link #delete(byte[])}, reading the buffer from position to limit. */
    public Batch delete(ByteBuffer key) {
        long length = checkFits(key, 0, "delete");
        putHeader(chunkFor(key.remaining()), DELETE, key).put(key.duplicate());
        bytes += length;
        count++;
        return this;
    }

    /**
     * Adds a delete in a key space, like {@link #delete(byte[])}.
     *
     * @since 0.5
     */
    public Batch delete(KeySpace space, byte[] key) {
        return delete(storeKey(space, key));
    }

    /**
     * Adds a delete of a typed key, like {@link #delete(byte[])}.
     *
     * @since 0.5
     */
    public <K> Batch delete(TypedStave<K, ?> typed, K key) {
        return delete(typed.space(), typed.keys().encode(key));
    }

    /**
     * Adds a {@linkplain Stave#dropRange(byte[], byte[], WriteOptions) drop}, which also deletes the keys that this
     * batch has put so far. It counts as one write. An empty range adds nothing.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @return this batch
     * @throws IllegalArgumentException if a bound is longer than a key may be, or the batch would exceed its size limit
     * @since 0.8
     */
    public Batch dropRange(byte @Nullable [] from, byte @Nullable [] to) {
        Bounds range = Bounds.toDrop(from, to);
        if (!range.isEmpty()) {
            int bounds = range.from().length + (to == null ? 0 : to.length);
            long length = checkFits(RECORD_HEADER + 1L + bounds, "drop");
            putHeader(chunkFor(Integer.BYTES + bounds), DROP, ByteBuffer.wrap(range.from()))
                    .putInt(to == null ? -1 : to.length)
                    .put(range.from())
                    .put(to == null ? new byte[0] : to);
            bytes += length;
            count++;
        }
        return this;
    }

    /**
     * Adds a drop of the keys that have a prefix, like {@link #dropRange(byte[], byte[])}.
     *
     * @since 0.8
     */
    public Batch dropPrefix(byte[] prefix) {
        return dropRange(prefix, Bounds.endOfPrefix(prefix));
    }

    /**
     * Adds a drop in a key space, like {@link #dropRange(byte[], byte[])}.
     *
     * @since 0.8
     */
    public Batch dropRange(KeySpace space, byte @Nullable [] from, byte @Nullable [] to) {
        return dropRange(
                storeKey(space, from == null ? new byte[0] : from),
                space.reader().upperBound(to));
    }

    /**
     * Adds a drop of the typed keys that {@link TypedStave#range} matches, like {@link #dropRange(byte[], byte[])}.
     *
     * @since 0.8
     */
    public <K> Batch dropRange(TypedStave<K, ?> typed, @Nullable K from, @Nullable K to) {
        return dropRange(typed.space(), typed.encodeBound(from), typed.encodeBound(to));
    }

    /**
     * Adds a drop of a whole key space, like {@link #dropRange(byte[], byte[])}.
     *
     * @since 0.8
     */
    public Batch drop(KeySpace space) {
        return dropRange(space, null, null);
    }

    /**
     * Adds a drop of a whole table, like {@link #dropRange(byte[], byte[])}.
     *
     * @since 0.8
     */
    public Batch drop(TypedStave<?, ?> typed) {
        return drop(typed.space());
    }

    /**
     * Adds a condition: the batch is applied only if the key has the given version. All conditions are evaluated
     * atomically before any of the batch's writes, regardless of the order in which they were added. Evaluation blocks
     * other writes for about a microsecond per condition when the records are in memory.
     *
     * @param key the key, 1 to {@value Stave#MAX_KEY_LENGTH} bytes
     * @param expectedVersion the required version, or {@link Constants#NO_VERSION} if the key must be absent
     * @return this batch
     * @throws IllegalArgumentException if the key length is out of range, the version is negative, or the batch would
     *     exceed its size limit
     */
    public Batch require(byte[] key, long expectedVersion) {
        return require(ByteBuffer.wrap(key), expectedVersion);
    }

    /**
     * Adds a condition like {@link #require(byte[], long)}.
     *
     * @param key the key, from position to limit
     * @param expectedVersion the required version, or {@link Constants#NO_VERSION} if the key must be absent
     * @return this batch
     */
    public Batch require(ByteBuffer key, long expectedVersion) {
        if (expectedVersion < Constants.NO_VERSION) {
            throw new IllegalArgumentException("version must not be negative: " + expectedVersion);
        }
        long length = checkFits(key, 0, "condition");
        putHeader(chunkFor(Long.BYTES + key.remaining()), REQUIRE, key)
                .putLong(expectedVersion)
                .put(key.duplicate());
        bytes += length;
        conditions++;
        return this;
    }

    /**
     * Adds a condition in a key space, like {@link #require(byte[], long)}.
     *
     * @since 0.5
     */
    public Batch require(KeySpace space, byte[] key, long expectedVersion) {
        return require(storeKey(space, key), expectedVersion);
    }

    /**
     * Adds a condition on a typed key, like {@link #require(byte[], long)}.
     *
     * @since 0.5
     */
    public <K> Batch require(TypedStave<K, ?> typed, K key, long expectedVersion) {
        return require(typed.space(), typed.keys().encode(key), expectedVersion);
    }

    private byte[] storeKey(KeySpace space, byte[] key) {
        if (store != null && !space.belongsTo(store)) {
            throw new IllegalArgumentException(space + " belongs to another store than this batch's other key spaces");
        }
        store = space.store();
        return space.key(key);
    }

    /**
     * {@return the store whose key spaces this batch uses, or null if it uses none} Other stores reject the batch.
     *
     * @since 0.5
     */
    public @Nullable Stave store() {
        return store;
    }

    /** {@return the number of puts, deletes and drops} */
    public int count() {
        return count;
    }

    /** {@return the number of conditions} */
    public int conditions() {
        return conditions;
    }

    /** {@return the size in bytes of the records this batch writes, counting each condition as a delete} */
    public long bytes() {
        return bytes;
    }

    /** {@return whether this batch has no writes and no conditions} */
    public boolean isEmpty() {
        return count == 0 && conditions == 0;
    }

    /**
     * Empties this batch for reuse, retaining up to 4 MiB of buffers.
     *
     * @return this batch
     */
    public Batch clear() {
        chunks.removeIf(chunk -> chunk.capacity() > MAX_CHUNK_SIZE);
        if (chunks.size() > KEPT_CHUNKS) {
            chunks.subList(0, chunks.size() - KEPT_CHUNKS).clear();
        }
        chunks.forEach(ByteBuffer::clear);
        filling = 0;
        options.clear();
        blobs.clear();
        count = 0;
        conditions = 0;
        bytes = 0;
        store = null;
        return this;
    }

    /**
     * Visits all writes and conditions in the order they were added.
     *
     * @param visitor called on this thread, once per write or condition; must not modify the batch
     */
    public void forEach(Visitor visitor) {
        for (ByteBuffer chunk : chunks) {
            ByteBuffer entries = chunk.asReadOnlyBuffer().flip();
            while (entries.hasRemaining()) {
                byte kind = entries.get();
                int keyLength = Short.toUnsignedInt(entries.getShort());
                switch (kind) {
                    case PUT -> {
                        int valueLength = entries.getInt();
                        WriteOptions how = options.get(entries.getInt());
                        visitor.put(next(entries, keyLength), next(entries, valueLength), how);
                    }
                    case BLOB -> {
                        ByteBuffer value = blobs.get(entries.getInt()).asReadOnlyBuffer();
                        WriteOptions how = options.get(entries.getInt());
                        visitor.put(next(entries, keyLength), value, how);
                    }
                    case DELETE -> visitor.delete(next(entries, keyLength));
                    case DROP -> {
                        int toLength = entries.getInt();
                        visitor.dropRange(next(entries, keyLength), toLength < 0 ? null : next(entries, toLength));
                    }
                    default -> {
                        long expectedVersion = entries.getLong();
                        visitor.require(next(entries, keyLength), expectedVersion);
                    }
                }
            }
        }
    }

    private static ByteBuffer next(ByteBuffer entries, int length) {
        int at = entries.position();
        entries.position(at + length);
        return entries.slice(at, length);
    }

    /** Validates the lengths before anything is added, and returns the size of the new entry. */
    private long checkFits(ByteBuffer key, int more, String what) {
        int keyLength = key.remaining();
        if (keyLength < 1 || keyLength > Constants.MAX_KEY_LENGTH) {
            throw new IllegalArgumentException(
                    "key must be 1 to " + Constants.MAX_KEY_LENGTH + " bytes, got " + keyLength);
        }
        return checkFits(RECORD_HEADER + keyLength + (long) more, what);
    }

    private long checkFits(long length, String what) {
        if (bytes + length > maxBytes) {
            throw new IllegalArgumentException(
                    "batch would exceed " + maxBytes + " bytes: it holds " + bytes + " and the " + what + " adds "
                            + length
                            + ". Split it, or raise Options.batchBytes to up to 1 GiB and create the batch with Stave.newBatch()");
        }
        return length;
    }

    private int indexOfOptions(WriteOptions how) {
        int last = options.size() - 1;
        if (last < 0 || !options.get(last).equals(how)) {
            options.add(how);
            last++;
        }
        return last;
    }

    /** Returns a chunk with room for the whole entry, allocating one if necessary. */
    private ByteBuffer chunkFor(int length) {
        int needed = KIND_AND_KEY_LENGTH + length;
        for (; filling < chunks.size(); filling++) {
            ByteBuffer chunk = chunks.get(filling);
            if (chunk.remaining() >= needed) {
                return chunk;
            }
        }
        int longer = filling == 0
                ? INITIAL_CHUNK_SIZE
                : Math.min(2 * chunks.get(filling - 1).capacity(), MAX_CHUNK_SIZE);
        ByteBuffer chunk = ByteBuffer.allocate(needed > longer / 2 ? needed : longer);
        chunks.add(chunk);
        return chunk;
    }

    private static ByteBuffer putHeader(ByteBuffer chunk, byte kind, ByteBuffer key) {
        return chunk.put(kind).putShort((short) key.remaining());
    }

    @Override
    public String toString() {
        return "Batch[count=" + count + ", conditions=" + conditions + ", bytes=" + bytes + "]";
    }
}
