package io.stave.engine.transaction;

import io.stave.Batch;
import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Stave;
import io.stave.Transaction;
import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.range.Bounds;
import io.stave.engine.write.RangeReads;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** One run of a transaction's function: what it has read, and its buffered writes. {@link Transaction} wraps it. */
@SuppressWarnings("ByteBufferBackingArray") // keys wrap whole arrays
public final class TransactionAttempt implements ReadView, AutoCloseable {

    private static final Value ABSENT = new Value(null, Stave.NO_VERSION, WriteOptions.defaults());

    private final Stave store;
    private final ExpiryClock clock;
    private final @Nullable RangeReads ranges;
    private final Thread owner = Thread.currentThread();
    private final Map<ByteBuffer, Value> reads = new HashMap<>();
    private final Map<ByteBuffer, Value> writes = new LinkedHashMap<>();
    private final List<TransactionCursor<?>> cursors = new ArrayList<>();

    /** The keys of {@link #writes} in order. Built for the first cursor, so that other transactions do not sort. */
    private @Nullable NavigableSet<byte[]> sortedWrites;

    /** The keys and values in {@link #writes}. */
    private long writtenBytes;

    private boolean ended;

    /**
     * Starts an attempt on this thread.
     *
     * @param ranges null for an application's implementation of {@link Stave}, whose writes cannot be watched
     */
    public TransactionAttempt(Stave store, ExpiryClock clock, @Nullable RangeReads ranges) {
        this.store = store;
        this.clock = clock;
        this.ranges = ranges;
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        byte[] value = current(copyKey(key)).bytes;
        return value == null ? null : value.clone();
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return entry(key, current(copyKey(key)));
    }

    @Override
    public boolean contains(byte[] key) {
        return current(copyKey(key)).bytes != null;
    }

    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return range(Bounds.between(from, to));
    }

    @Override
    public Range prefix(byte[] prefix) {
        return range(Bounds.of(prefix));
    }

    private Range range(Bounds bounds) {
        ensureUsable();
        if (ranges == null) {
            throw new UnsupportedOperationException(store.getClass().getName()
                    + " cannot validate ranges in a transaction: it must delegate transaction, space and typed to the"
                    + " store that Stave.open returned");
        }
        return new TransactionRange(this, store, ranges, bounds);
    }

    /** Buffers a put, or a delete if the value is null. */
    public void write(byte[] key, byte @Nullable [] value, WriteOptions options) {
        ByteBuffer copy = copyKey(key);
        Value next = value == null ? ABSENT : put(copy, value, options);
        Value replaced = writes.put(copy, next);
        writtenBytes += next.length() + (replaced == null ? key.length : -replaced.length());
        if (sortedWrites != null) {
            sortedWrites.add(copy.array());
        }
    }

    private Value put(ByteBuffer key, byte[] value, WriteOptions options) {
        if (value.length > Stave.MAX_VALUE_LENGTH) {
            throw new IllegalArgumentException("value of " + value.length + " bytes exceeds the limit of "
                    + Stave.MAX_VALUE_LENGTH + " in a transaction");
        }
        if (options.durability() != null) {
            throw new IllegalArgumentException("durability applies to the whole transaction: pass "
                    + options.durability() + " to Stave.transaction instead");
        }
        Value previous = options.keepExpiry() ? current(key) : ABSENT;
        WriteOptions expiry = previous.bytes == null ? options.keepExpiry(false) : previous.expiry;
        return new Value(value.clone(), Transaction.UNCOMMITTED_VERSION, expiry);
    }

    // ---- for the retry loop

    /** Runs the function, and then closes its cursors and rejects all further reads and writes. */
    public <R extends @Nullable Object> R run(Function<TransactionAttempt, R> function) {
        try {
            return function.apply(this);
        } finally {
            ended = true;
            cursors.forEach(TransactionCursor::close);
        }
    }

    /**
     * Returns the version at which a key was read, or null if it was not read. For a key in a range, which any write
     * invalidates, that is some version of a present key.
     */
    public @Nullable Long versionRead(ByteBuffer key) {
        if (ranges != null && !ranges.isEmpty()) {
            byte[] bytes = new byte[key.remaining()];
            key.get(key.position(), bytes);
            if (ranges.mayRead(bytes)) {
                return Transaction.UNCOMMITTED_VERSION;
            }
        }
        Value read = reads.get(key);
        return read == null ? null : read.version;
    }

    /** The keys that were read one by one. */
    public Set<ByteBuffer> keysRead() {
        return Collections.unmodifiableSet(reads.keySet());
    }

    public Set<ByteBuffer> keysWritten() {
        return Collections.unmodifiableSet(writes.keySet());
    }

    /** The ranges that were read, or null if there are none. */
    public @Nullable RangeReads rangesRead() {
        return ranges == null || ranges.isEmpty() ? null : ranges;
    }

    /** Returns a batch without writes that applies only if the keys that were read one by one are still current. */
    public Batch validation() {
        Batch batch = new Batch();
        reads.forEach((key, read) -> batch.require(key, read.version));
        return batch;
    }

    /** Returns the batch that commits this attempt. */
    public Batch toBatch() {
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

    /** Stops watching the ranges. */
    @Override
    public void close() {
        if (ranges != null) {
            ranges.close();
        }
    }

    // ---- for cursors

    /** Closes the cursor at the latest when the function returns. */
    void opened(TransactionCursor<?> cursor) {
        cursors.add(cursor);
    }

    /** Returns the first key within the bounds that this attempt has put or deleted, or null. */
    byte @Nullable [] firstWritten(Bounds bounds) {
        if (writtenBytes > Stave.MAX_BATCH_BYTES) { // ends a loop that keeps putting keys ahead of its cursor
            throw new IllegalArgumentException("the writes of the transaction exceed " + Stave.MAX_BATCH_BYTES
                    + " bytes; note that a cursor also returns the keys that are put ahead of it");
        }
        if (writes.isEmpty()) {
            return null;
        }
        NavigableSet<byte[]> sorted = sortedWrites == null ? sortWrites() : sortedWrites;
        byte[] to = bounds.to();
        byte[] first =
                !bounds.descending() ? sorted.ceiling(bounds.from()) : to == null ? sorted.last() : sorted.lower(to);
        return first != null && bounds.contains(first) ? first : null;
    }

    private NavigableSet<byte[]> sortWrites() {
        NavigableSet<byte[]> sorted = new TreeSet<>(Arrays::compareUnsigned);
        writes.keySet().forEach(key -> sorted.add(key.array()));
        sortedWrites = sorted;
        return sorted;
    }

    void ensureUsable() {
        if (!owner.equals(Thread.currentThread())) {
            throw new IllegalStateException("a transaction may be used only by the thread that runs its function");
        }
        if (ended) {
            throw new IllegalStateException("the transaction has ended: it may be used only inside its function");
        }
    }

    private @Nullable Entry entry(byte[] key, Value value) {
        return value.bytes == null
                ? null
                : new Entry(
                        key.clone(),
                        value.bytes.clone(),
                        value.version,
                        ExpiryClock.instant(clock.expiry(value.expiry)));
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

    /** Every point read and write starts here, so this also checks that the transaction may be used. */
    private ByteBuffer copyKey(byte[] key) {
        ensureUsable();
        if (key.length < 1 || key.length > Stave.MAX_KEY_LENGTH) {
            throw new IllegalArgumentException(
                    "key length must be 1 to " + Stave.MAX_KEY_LENGTH + " bytes, got " + key.length);
        }
        return ByteBuffer.wrap(key.clone());
    }

    /** A value that was read or is to be written. Null bytes mean that the key is absent. */
    private static final class Value {
        final byte @Nullable [] bytes;
        final long version;
        final WriteOptions expiry;

        Value(byte @Nullable [] bytes, long version, WriteOptions expiry) {
            this.bytes = bytes;
            this.version = version;
            this.expiry = expiry;
        }

        int length() {
            return bytes == null ? 0 : bytes.length;
        }
    }
}
