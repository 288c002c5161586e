package io.stave;

import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes several keys atomically, in any key spaces of one store.
 * {@link Stave#transaction(java.util.function.Function)} passes one to a function and commits it when that returns.
 *
 * <pre>{@code
 * boolean paid = store.transaction(tx -> {
 *     long balance = tx.getOrDefault(accounts, "ada", 0L);
 *     if (balance < 10) {
 *         return false;
 *     }
 *     tx.put(accounts, "ada", balance - 10);
 *     tx.put(accounts, "bob", tx.getOrDefault(accounts, "bob", 0L) + 10);
 *     return true;
 * });
 * }</pre>
 *
 * <p><b>Isolation.</b> Transactions are optimistic and serializable, read-only ones included. Writes are buffered, and
 * committed as one {@link Batch} that requires every key read to have the same version still, or still to be absent.
 * Otherwise the writes are discarded and the function runs again, at most {@value #MAX_ATTEMPTS} times in total. A key
 * that expires counts as changed; an absent key that is created and deleted again does not. Only point reads are
 * offered: calls on the store or a key space itself are not part of the transaction.
 *
 * <p><b>What the function may see.</b> It reads its own writes, and a repeated read returns the same value. Different
 * keys are read at different times, however, so an attempt that is going to be retried may see a combination of values
 * that never existed. The function should therefore have no side effects, and must terminate on such values. The caller
 * never receives the result of such an attempt, nor an exception or {@link AssertionError} from it.
 *
 * <p><b>Direct writes.</b> If the function writes a key that it has read through the store or a view instead of the
 * transaction, that write is applied at once and invalidates the attempt. If a retry does so again, the write throws
 * {@link IllegalStateException}; the first one stays applied. Writes by other threads count as ordinary conflicts.
 *
 * <p><b>Contention.</b> Transactions that conflict queue for their keys, so they do not starve each other. They wait up
 * to five seconds per attempt and then proceed regardless. Other writes never queue, and can exhaust the attempts of a
 * transaction if they change a key faster than the function runs. An interrupt does not end a transaction, and the flag
 * stays set.
 *
 * <p><b>Limits.</b> Those of a batch apply: {@value Stave#MAX_VALUE_LENGTH} bytes per value written, and
 * {@value Stave#MAX_BATCH_BYTES} bytes for all writes and the keys read. Values read stay on the heap until the attempt
 * ends. Arrays are copied in both directions. Methods throw {@link IllegalArgumentException} for a key space of another
 * store, and {@link IllegalStateException} if called by another thread or after the function has returned.
 *
 * @since 0.4
 */
public final class Transaction {

    /** How often the function runs before {@link TransactionConflictException} is thrown. */
    public static final int MAX_ATTEMPTS = 1000;

    private static final Value ABSENT = new Value(null, Stave.NO_VERSION, WriteOptions.defaults());

    private final Stave store;
    private final Thread owner = Thread.currentThread();
    private final Map<ByteBuffer, Value> reads = new HashMap<>();
    private final Map<ByteBuffer, Value> writes = new LinkedHashMap<>();
    private boolean ended;

    Transaction(Stave store) {
        this.store = store;
    }

    /** {@return the value of a key in a new array, or null if the key is absent} */
    public byte @Nullable [] get(byte[] key) {
        byte[] value = current(copyKey(key)).bytes;
        return value == null ? null : value.clone();
    }

    /** {@return the value of a key of a key space in a new array, or null if the key is absent} */
    public byte @Nullable [] get(KeySpace space, byte[] key) {
        return get(storeKey(space, key));
    }

    /** {@return the value of a typed key, or null if the key is absent} */
    public <K, V> @Nullable V get(TypedStave<K, V> typed, K key) {
        return typed.decodeValue(get(storeKey(typed, key)));
    }

    /** {@return the value of a typed key, or {@code defaultValue} if the key is absent} */
    public <K, V> V getOrDefault(TypedStave<K, V> typed, K key, V defaultValue) {
        V value = get(typed, key);
        return value == null ? defaultValue : value;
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
        ByteBuffer copy = copyKey(key);
        Objects.requireNonNull(value, "a value is never null: delete removes a key");
        if (value.length > Stave.MAX_VALUE_LENGTH) {
            throw new IllegalArgumentException("value of " + value.length + " bytes exceeds the limit of "
                    + Stave.MAX_VALUE_LENGTH + " in a transaction");
        }
        if (options.durability() != null) {
            throw new IllegalArgumentException("durability applies to the whole transaction: pass "
                    + options.durability() + " to Stave.transaction instead");
        }
        Value previous = options.keepExpiry() ? current(copy) : ABSENT;
        WriteOptions expiry = previous.bytes == null ? options.keepExpiry(false) : previous.expiry;
        writes.put(copy, new Value(value.clone(), Stave.NO_VERSION, expiry));
    }

    /** Sets the value of a key, without an expiry. */
    public void put(byte[] key, byte[] value) {
        put(key, value, WriteOptions.defaults());
    }

    /** Sets the value of a key of a key space, as {@link #put(byte[], byte[], WriteOptions)} does. */
    public void put(KeySpace space, byte[] key, byte[] value, WriteOptions options) {
        put(storeKey(space, key), value, options);
    }

    /** Sets the value of a key of a key space, without an expiry. */
    public void put(KeySpace space, byte[] key, byte[] value) {
        put(space, key, value, WriteOptions.defaults());
    }

    /** Sets the value of a typed key, as {@link #put(byte[], byte[], WriteOptions)} does. */
    public <K, V> void put(TypedStave<K, V> typed, K key, V value, WriteOptions options) {
        put(storeKey(typed, key), typed.values().encode(value), options);
    }

    /** Sets the value of a typed key, without an expiry. */
    public <K, V> void put(TypedStave<K, V> typed, K key, V value) {
        put(typed, key, value, WriteOptions.defaults());
    }

    /** Removes a key when the transaction commits. This does not count as a read of the key. */
    public void delete(byte[] key) {
        writes.put(copyKey(key), ABSENT);
    }

    /** Removes a key of a key space, as {@link #delete(byte[])} does. */
    public void delete(KeySpace space, byte[] key) {
        delete(storeKey(space, key));
    }

    /** Removes a typed key, as {@link #delete(byte[])} does. */
    public <K> void delete(TypedStave<K, ?> typed, K key) {
        delete(storeKey(typed, key));
    }

    /** Runs the function, and then rejects all further reads and writes. */
    <R extends @Nullable Object> R run(Function<Transaction, R> function) {
        try {
            return function.apply(this);
        } finally {
            ended = true;
        }
    }

    /** Returns the version at which a key was read, or null if it was not read. */
    @Nullable
    Long versionRead(ByteBuffer key) {
        Value read = reads.get(key);
        return read == null ? null : read.version;
    }

    Set<ByteBuffer> keysRead() {
        return Collections.unmodifiableSet(reads.keySet());
    }

    Set<ByteBuffer> keysWritten() {
        return Collections.unmodifiableSet(writes.keySet());
    }

    /** Returns a batch without writes that applies only if all reads are still current. */
    Batch validation() {
        Batch batch = new Batch();
        reads.forEach((key, read) -> batch.require(key, read.version));
        return batch;
    }

    /** Returns the batch that commits this transaction. */
    Batch toBatch() {
        Batch batch = validation();
        writes.forEach((key, write) -> {
            if (write.bytes == null) {
                batch.delete(key);
            } else {
                batch.put(key, ByteBuffer.wrap(write.bytes), write.expiry);
            }
        });
        return batch;
    }

    private Value current(ByteBuffer key) {
        Value written = writes.get(key);
        return written != null ? written : reads.computeIfAbsent(key, this::read);
    }

    private Value read(ByteBuffer key) {
        Entry entry = store.getEntry(key);
        return entry == null
                ? ABSENT
                : new Value(
                        entry.value(), entry.version(), WriteOptions.defaults().expiry(entry.expiry()));
    }

    private <K> byte[] storeKey(TypedStave<K, ?> typed, K key) {
        return storeKey(typed.space(), typed.keys().encode(key));
    }

    private byte[] storeKey(KeySpace space, byte[] key) {
        if (!space.belongsTo(store)) {
            throw new IllegalArgumentException(space + " belongs to another store than this transaction");
        }
        return space.key(key);
    }

    /** Every read and write starts here, so this also checks that the transaction may be used. */
    private ByteBuffer copyKey(byte[] key) {
        if (!owner.equals(Thread.currentThread())) {
            throw new IllegalStateException("a transaction may be used only by the thread that runs its function");
        }
        if (ended) {
            throw new IllegalStateException("the transaction has ended: it may be used only inside its function");
        }
        if (key.length < 1 || key.length > Stave.MAX_KEY_LENGTH) {
            throw new IllegalArgumentException(
                    "key length must be 1 to " + Stave.MAX_KEY_LENGTH + " bytes, got " + key.length);
        }
        return ByteBuffer.wrap(key.clone());
    }

    /** A value that was read, or is to be written and so has no version. Null bytes mean that the key is absent. */
    private static final class Value {
        final byte @Nullable [] bytes;
        final long version;
        final WriteOptions expiry;

        Value(byte @Nullable [] bytes, long version, WriteOptions expiry) {
            this.bytes = bytes;
            this.version = version;
            this.expiry = expiry;
        }
    }
}
