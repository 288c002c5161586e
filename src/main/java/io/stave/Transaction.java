package io.stave;

import io.stave.internal.Attempt;
import io.stave.internal.Bounds;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes several keys atomically, in any key spaces of one store.
 * {@link Stave#transaction(java.util.function.Function)} passes one to a function and commits it when that returns.
 * {@link Stave#begin()} returns a {@link TransactionHandle} instead, which its caller commits.
 *
 * <pre>{@code
 * boolean booked = store.transaction(tx -> {
 *     TransactionTable<Seat, String> taken = tx.on(seats);
 *     if (taken.prefix(show, Codec.STRING).count() == 3) {
 *         return false;
 *     }
 *     taken.put(new Seat(show, customer), "booked");
 *     return true;
 * });
 * }</pre>
 *
 * <p>In short: the function may run several times, so it should have no side effects. It reads and writes through the
 * transaction, mostly through the tables that {@code on} returns. The caller acts on its result. The rest of this page
 * gives the details for functions; where a handle differs, its own page says so.
 *
 * <p><b>Isolation.</b> Transactions are optimistic and serializable, read-only ones included. Writes are buffered, and
 * committed as one {@link Batch} that requires every key read to have the same version still, or still to be absent.
 * Otherwise the writes are discarded and the function runs again, at most {@value #MAX_ATTEMPTS} times in total. A key
 * that expires counts as changed; an absent key that is created and deleted again does not. Calls on the store or a key
 * space itself are not part of the transaction.
 *
 * <p><b>Ranges.</b> {@link #range} and {@link #prefix} read ranges of the store, and a {@link TransactionTable} those
 * of a key space or typed view. The function runs again if, after a cursor has started, any key is put, is deleted or
 * expires in the part that the cursor has read. That part ends at the last key that {@code hasNext} found, or at the
 * end of the range if it found none. Taking the first entry of a queue therefore does not conflict with appends. A
 * cursor sees the transaction's own puts and deletes, even those made ahead of it while it is open, but an element that
 * {@code hasNext} has already found does not reflect a later write. Cursors are closed when the function returns.
 *
 * <p><b>What the function may see.</b> It reads its own writes, and a repeated {@code get} returns the same value.
 * Different keys and ranges are read at different times, however, so an attempt that is going to be retried may see a
 * combination of values that never existed. It also sees <em>pending</em> writes, which other threads have committed
 * but which still wait for their fsync; this lets conflicting transactions share one. A crash or a full disk can undo a
 * pending write, and a {@code get} on the store itself does not show it yet. The function should therefore have no side
 * effects, and must terminate on such values.
 *
 * <p><b>What the caller may see.</b> The call returns or throws only once every write that the function has read is
 * acknowledged, with that write's durability, even if the transaction writes nothing. If such a write fails, the
 * function runs again, or the call throws that failure. The caller never receives the result of an attempt that saw an
 * impossible combination, nor an exception or {@link AssertionError} from it.
 *
 * <p><b>Direct writes.</b> If the function writes a key that it has read, or one in the part of a range that it has
 * read, through the store or a view instead of the transaction, that write is applied at once and invalidates the
 * attempt, even if the cursor is closed by then. Such a write throws {@link IllegalStateException} if an earlier
 * attempt wrote the same key that way, or if eight attempts have made such writes. The earlier writes all stay applied.
 * Writes by other threads count as ordinary conflicts. An attempt that reads a single key and writes nothing through
 * the transaction is never invalidated, since one read is consistent by itself.
 *
 * <p><b>Contention.</b> Transactions and {@linkplain Stave#update updates} that conflict queue for their keys and
 * ranges, so they do not starve each other. Among them, a function that takes up to five seconds, and reads the same
 * keys or ranges each time, commits within a few attempts. A slower one that keeps another call waiting loses its place
 * for good, and may run out of attempts. Calls on other keys do not wait, and plain writes never do. Those can exhaust
 * the attempts of a transaction if they change what it reads faster than the function runs, and so can keys that keep
 * expiring in a range that it reads. Read such data from a {@link Snapshot}. Waits are transitive, but functions that
 * block cost a waiter only one timeout. An interrupt does not end a transaction, and the flag stays set. An attempt
 * that throws an exception with an {@link InterruptedException} among its causes is not retried, even if its reads were
 * inconsistent.
 *
 * <p><b>Limits.</b> All writes and the keys read one by one may take {@link Options#batchBytes()}. Values above 16 MiB
 * do not count: they stay on the heap, and each commit that is attempted writes them as blobs. The call that would
 * exceed the limit throws, and the attempt then cannot commit; only a range delete that is too large just does nothing.
 * Each write takes about 110 bytes of heap in addition, and 150 during the commit. The values of those keys stay on the
 * heap until the attempt ends, unless only {@code contains} has read them, or they are blobs that were only streamed.
 * Each cursor keeps about 400 bytes and twice its bounds and last key until the attempt ends, however much it reads and
 * however much is written meanwhile. Beyond 10,000 cursors, that may add up to another 64 MiB. Arrays are copied in
 * both directions. Methods throw {@link IllegalArgumentException} for a key space of another store, and
 * {@link IllegalStateException} if called by another thread or after the function has returned; so do the ranges,
 * cursors and readers of a transaction.
 *
 * @since 0.4
 */
public sealed class Transaction implements ReadView permits TransactionHandle {

    /** How often the function runs before {@link TransactionConflictException} is thrown. */
    public static final int MAX_ATTEMPTS = 1000;

    /**
     * The {@linkplain Entry#version() version} of an entry that the transaction has put itself. The commit assigns the
     * real one, so no condition ever matches this.
     *
     * @since 0.6
     */
    public static final long UNCOMMITTED_VERSION = Long.MAX_VALUE;

    private final Stave store;
    private final ReadView reads;
    private final Attempt<ReadView, WriteOptions> attempt;
    private @Nullable QueueWrites queueWrites;

    Transaction(Stave store, Attempt<ReadView, WriteOptions> attempt) {
        this.store = store;
        this.reads = attempt.reads();
        this.attempt = attempt;
    }

    /**
     * {@return a view that reads and writes a typed table in this transaction}
     *
     * @param table a table of this transaction's store
     * @param <K> the key type
     * @param <V> the value type
     * @since 0.7
     */
    public <K, V> TransactionTable<K, V> on(TypedStave<K, V> table) {
        own(table.space());
        return new TransactionTable<>(this, table, false);
    }

    /**
     * {@return a view that reads and writes a key space in this transaction}
     *
     * @param space a key space of this transaction's store
     * @since 0.7
     */
    public TransactionTable<byte[], byte[]> on(KeySpace space) {
        return new TransactionTable<>(this, own(space).typed(Codec.BYTES, Codec.BYTES), true);
    }

    /** {@return the value of a key in a new array, or null if the key is absent} */
    @Override
    public byte @Nullable [] get(byte[] key) {
        return reads.get(key);
    }

    /**
     * {@return the value of a key of a key space in a new array, or null if the key is absent}
     *
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public byte @Nullable [] get(KeySpace space, byte[] key) {
        return get(storeKey(space, key));
    }

    /**
     * {@return the value of a typed key, or null if the key is absent}
     *
     * @deprecated Use {@link #on(TypedStave)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public <K, V> @Nullable V get(TypedStave<K, V> typed, K key) {
        return typed.decodeValue(get(storeKey(typed, key)));
    }

    /**
     * {@return the value of a typed key, or {@code defaultValue} if the key is absent}
     *
     * @deprecated Use {@link #on(TypedStave)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public <K, V> V getOrDefault(TypedStave<K, V> typed, K key, V defaultValue) {
        V value = get(typed, key);
        return value == null ? defaultValue : value;
    }

    /**
     * {@return the value of a key with its version and expiry, or null if the key is absent} If the transaction has put
     * the key, the version is {@link #UNCOMMITTED_VERSION}, and a time to live is counted from now.
     *
     * @since 0.6
     */
    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return reads.getEntry(key);
    }

    /**
     * {@return the entry of a key of a key space, as {@link #getEntry(byte[])} returns it}
     *
     * @since 0.6
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public @Nullable Entry getEntry(KeySpace space, byte[] key) {
        return own(space).in(this).getEntry(key);
    }

    /**
     * {@return the entry of a typed key, as {@link #getEntry(byte[])} returns it}
     *
     * @since 0.6
     * @deprecated Use {@link #on(TypedStave)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public <K, V> @Nullable TypedEntry<K, V> getEntry(TypedStave<K, V> typed, K key) {
        own(typed.space());
        return typed.in(this).getEntry(key);
    }

    /**
     * {@return whether a key is present} The value is not loaded, but any write of the key is a conflict.
     *
     * @since 0.6
     */
    @Override
    public boolean contains(byte[] key) {
        return reads.contains(key);
    }

    /**
     * {@inheritDoc}
     *
     * <p>A blob is streamed from its file, and the reader stays valid after the transaction has ended. If the attempt
     * of a function fails or is retried, its readers of blobs are closed. A function that opens a blob and reads the
     * key again may see a newer value, and is then retried.
     *
     * @since 0.7
     */
    @Override
    public @Nullable BlobReader openReader(byte[] key) {
        return reads.openReader(key);
    }

    /**
     * {@inheritDoc}
     *
     * @throws UnsupportedOperationException if the store is an application's own implementation of {@link Stave} that
     *     does not delegate its transactions
     * @since 0.6
     */
    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return reads.range(from, to);
    }

    /**
     * {@inheritDoc}
     *
     * @throws UnsupportedOperationException as for {@link #range}
     * @since 0.6
     */
    @Override
    public Range prefix(byte[] prefix) {
        return reads.prefix(prefix);
    }

    /**
     * Sets the value of a key when the transaction commits.
     *
     * @param key the key
     * @param value the value
     * @param options when the value expires. A time to live starts at the commit, and until then the transaction reads
     *     the value whatever its expiry. {@link WriteOptions#keepExpiry(boolean)} counts as a read of the key
     * @throws IllegalArgumentException if a length is out of range, or {@code options} name a durability, which is
     *     chosen for the transaction as a whole
     */
    public void put(byte[] key, byte[] value, WriteOptions options) {
        attempt.write(key, Objects.requireNonNull(value, "a value is never null: delete removes a key"), options);
    }

    /** Sets the value of a key, without an expiry. */
    public void put(byte[] key, byte[] value) {
        put(key, value, WriteOptions.defaults());
    }

    /**
     * Sets the value of a key of a key space, as {@link #put(byte[], byte[], WriteOptions)} does.
     *
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public void put(KeySpace space, byte[] key, byte[] value, WriteOptions options) {
        put(storeKey(space, key), value, options);
    }

    /**
     * Sets the value of a key of a key space, without an expiry.
     *
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public void put(KeySpace space, byte[] key, byte[] value) {
        put(space, key, value, WriteOptions.defaults());
    }

    /**
     * Sets the value of a typed key, as {@link #put(byte[], byte[], WriteOptions)} does.
     *
     * @deprecated Use {@link #on(TypedStave)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public <K, V> void put(TypedStave<K, V> typed, K key, V value, WriteOptions options) {
        put(storeKey(typed, key), typed.values().encode(value), options);
    }

    /**
     * Sets the value of a typed key, without an expiry.
     *
     * @deprecated Use {@link #on(TypedStave)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public <K, V> void put(TypedStave<K, V> typed, K key, V value) {
        put(typed, key, value, WriteOptions.defaults());
    }

    /** Removes a key when the transaction commits. This does not count as a read of the key. */
    public void delete(byte[] key) {
        attempt.write(key, null, WriteOptions.defaults());
    }

    /**
     * Removes a key of a key space, as {@link #delete(byte[])} does.
     *
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public void delete(KeySpace space, byte[] key) {
        delete(storeKey(space, key));
    }

    /**
     * Removes a typed key, as {@link #delete(byte[])} does.
     *
     * @deprecated Use {@link #on(TypedStave)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public <K> void delete(TypedStave<K, ?> typed, K key) {
        delete(storeKey(typed, key));
    }

    /**
     * Adds to a counter and keeps its expiry, like {@link Stave#increment(byte[], long)}. This counts as a read.
     *
     * @param key the key; an absent one counts as 0
     * @param by the amount to add; may be negative
     * @return the sum
     * @throws ArithmeticException if the sum overflows a long
     * @throws IllegalArgumentException if the current value is not a counter
     * @since 0.6
     */
    public long increment(byte[] key, long by) {
        return increment(key, by, Codec.LONG, WriteOptions.defaults().keepExpiry(true));
    }

    /**
     * Adds to a counter of a key space, as {@link #increment(byte[], long)} does.
     *
     * @since 0.6
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public long increment(KeySpace space, byte[] key, long by) {
        return increment(storeKey(space, key), by);
    }

    /**
     * Adds to the value of a typed key, as {@link #increment(byte[], long)} does.
     *
     * @since 0.6
     * @deprecated Use {@link TransactionTable#increment(Object, long)}, or {@code update} for another codec than
     *     {@link Codec#LONG}.
     */
    @Deprecated(since = "0.9")
    public <K> long increment(TypedStave<K, Long> typed, K key, long by) {
        return increment(
                storeKey(typed, key),
                by,
                typed.values(),
                WriteOptions.defaults().keepExpiry(true));
    }

    long increment(byte[] key, long by, Codec<Long> codec, WriteOptions options) {
        byte[] value = get(key);
        long sum = Math.addExact(value == null ? 0 : codec.decode(value), by);
        put(key, codec.encode(sum), options);
        return sum;
    }

    /**
     * {@linkplain Stave#dropRange(byte[], byte[], WriteOptions) Drops} the keys between two bounds at the commit,
     * including those that this transaction has put so far. Its later reads do not see them. This reads nothing, and
     * counts as one write toward the size limit.
     *
     * @param from the inclusive lower bound, or null for none
     * @param to the exclusive upper bound, or null for none
     * @since 0.8
     */
    public void dropRange(byte @Nullable [] from, byte @Nullable [] to) {
        attempt.dropRange(from, to);
    }

    /**
     * Drops the keys that have a prefix, like {@link #dropRange}.
     *
     * @since 0.8
     */
    public void dropPrefix(byte[] prefix) {
        dropRange(prefix, Bounds.endOfPrefix(prefix));
    }

    /**
     * Drops all keys of a key space, like {@link #dropRange}.
     *
     * @since 0.8
     * @deprecated Use {@link #on(KeySpace)}, which has all operations.
     */
    @Deprecated(since = "0.9")
    public void drop(KeySpace space) {
        dropPrefix(storeKey(space, new byte[0]));
    }

    long deleteRange(byte @Nullable [] from, byte @Nullable [] to) {
        return attempt.deleteRange(from, to);
    }

    /** Returns where a queue in this space buffers its writes. */
    QueueWrites queueWrites(KeySpace space) {
        own(space);
        attempt.ensureUsable();
        QueueWrites writes = queueWrites == null ? new QueueWrites() : queueWrites;
        queueWrites = writes;
        return writes;
    }

    @Nullable
    QueueWrites takeQueueWrites() {
        QueueWrites writes = queueWrites;
        queueWrites = null;
        return writes;
    }

    private <K> byte[] storeKey(TypedStave<K, ?> typed, K key) {
        return storeKey(typed.space(), typed.keys().encode(key));
    }

    private byte[] storeKey(KeySpace space, byte[] key) {
        return own(space).key(key);
    }

    private KeySpace own(KeySpace space) {
        if (!space.belongsTo(store)) {
            throw new IllegalArgumentException(space + " belongs to another store than this transaction");
        }
        return space;
    }

    boolean hasPassed(Instant expiry) {
        return attempt.hasPassed(expiry);
    }
}
