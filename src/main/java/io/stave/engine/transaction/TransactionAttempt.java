package io.stave.engine.transaction;

import io.stave.BlobReader;
import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Transaction;
import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.read.ValueChannel;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.write.ReadSet;
import io.stave.internal.Attempt;
import io.stave.internal.Bounds;
import io.stave.internal.Constants;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One run of the function of a transaction or update, or the whole life of a handle: what it has read, and its buffered
 * writes. {@link Transaction} wraps it.
 */
final class TransactionAttempt implements Attempt<ReadView, WriteOptions>, ReadView, AutoCloseable {

    static final String HANDLE_ENDED = "the transaction has ended: it was committed or rolled back";

    private final Backend backend;

    /** The thread that runs the function, or null for a handle. */
    private final @Nullable Thread owner;

    private Map<ByteBuffer, VersionedValue> reads = new HashMap<>();
    private WriteBuffer writes = new WriteBuffer();

    /** The open cursors of a function. Those of a handle may be in use while another thread rolls it back. */
    private final Set<TransactionCursor<?>> cursors = new HashSet<>();

    /** The blobs that a function has opened. Its result may hold them, and is lost if the attempt fails. */
    private final List<BlobReader> blobReaders = new ArrayList<>();

    /** The size of {@link #reads}, as a batch counts its conditions. */
    private long readBytes;

    /** Whether a key has changed between a read that kept no value and a later one. */
    private boolean inconsistent;

    /** The size that a read or write would have given the attempt, if that was over the limit, or else 0. */
    private long refusedBytes;

    private volatile boolean ended;

    TransactionAttempt(Backend backend, @Nullable Thread owner) {
        this.owner = owner;
        this.backend = backend;
    }

    @Override
    public ReadView reads() {
        return this;
    }

    @Override
    public byte @Nullable [] get(byte[] key) {
        byte[] value = take(key);
        return value == null ? null : value.clone();
    }

    /** Like {@link #get}, but without a copy, for a caller that reads the value only once. */
    byte @Nullable [] take(byte[] key) {
        return current(key, true).bytes();
    }

    @Override
    public @Nullable Entry getEntry(byte[] key) {
        return entry(key, current(key, true));
    }

    @Override
    public boolean contains(byte[] key) {
        return current(key, false).isPresent();
    }

    @Override
    public @Nullable BlobReader openReader(byte[] key) {
        check(key);
        VersionedValue known = writes.get(key) == null ? reads.get(ByteBuffer.wrap(key)) : current(key, true);
        if (known != null && (!known.isPresent() || known.bytes() != null)) {
            Entry entry = entry(key, known);
            return entry == null ? null : ValueChannel.of(entry.value(), entry.version(), entry.expiry());
        }
        if (backend.memory() == Backend.Memory.NOTHING) {
            return backend.open(key);
        }
        if (known == null) {
            grow(RecordFormat.length(key.length, 0, false));
        }
        byte[] copy = key.clone();
        BlobReader reader = backend.open(copy);
        VersionedValue found = reader == null ? VersionedValue.ABSENT : opened(reader);
        if (known == null) {
            backend.require(copy, found);
        }
        remember(copy, known, found);
        return reader;
    }

    /** A function keeps a value that is in memory anyway, so that a repeated read returns it again. */
    private VersionedValue opened(BlobReader reader) {
        byte[] value = null;
        if (owner != null && reader.inBlob()) {
            blobReaders.removeIf(earlier -> !earlier.isOpen());
            blobReaders.add(reader);
        } else if (owner != null) {
            value = new byte[(int) reader.size()];
            int unused = reader.read(ByteBuffer.wrap(value));
            reader.position(0);
        }
        return new VersionedValue(value, reader.version(), ExpiryClock.millis(reader.expiry()), null);
    }

    @Override
    public Range range(byte @Nullable [] from, byte @Nullable [] to) {
        return range(Bounds.between(from, to));
    }

    @Override
    public Range prefix(byte[] prefix) {
        return range(Bounds.of(prefix));
    }

    private TransactionRange range(Bounds bounds) {
        ensureUsable();
        if (!(backend instanceof EngineBackend engine)) {
            throw new UnsupportedOperationException(
                    "this implementation of Stave cannot validate ranges in a"
                            + " transaction: it must delegate transaction, space and typed to the store that Stave.open returned");
        }
        return new TransactionRange(this, engine, bounds);
    }

    @Override
    public void write(byte[] key, byte @Nullable [] value, WriteOptions options) {
        check(key);
        if (options.durability() != null) {
            throw new IllegalArgumentException("durability applies to the whole transaction: pass "
                    + options.durability() + (owner == null ? " to commit instead" : " to Stave.transaction instead"));
        }
        BufferedWrite write = newWrite(key, value == null ? null : value.clone(), options);
        grow(writes.growth(write));
        writes.put(write);
    }

    /** Like {@link #write}, but without its limits, and the value is retained. */
    void buffer(byte[] key, byte @Nullable [] value, WriteOptions options) {
        writes.put(newWrite(key, value, options));
    }

    private BufferedWrite newWrite(byte[] key, byte @Nullable [] value, WriteOptions options) {
        return new BufferedWrite(key.clone(), value, value == null ? WriteOptions.defaults() : expiry(key, options));
    }

    private WriteOptions expiry(byte[] key, WriteOptions options) {
        if (!options.keepExpiry()) {
            return options;
        }
        BufferedWrite written = writes.get(key);
        if (written != null) {
            return written.value() == null ? options.keepExpiry(false) : written.expiry();
        }
        VersionedValue stored = stored(key, false);
        return stored.isPresent()
                ? WriteOptions.defaults().expiry(ExpiryClock.instant(stored.expiry()))
                : options.keepExpiry(false);
    }

    @Override
    public boolean hasPassed(Instant expiry) {
        return !expiry.isAfter(Instant.ofEpochMilli(backend.clock().now()));
    }

    @Override
    public long deleteRange(byte @Nullable [] from, byte @Nullable [] to) {
        StackGuard.ensureRoom();
        Bounds bounds = Bounds.between(from, to);
        List<byte[]> keys = new ArrayList<>();
        long bytes = readBytes + writes.bytes();
        try (Range.Cursor<byte[]> cursor = range(bounds).keys()) {
            for (byte[] key : cursor) {
                bytes += writes.growth(BufferedWrite.delete(key));
                if (bytes > backend.maxBytes()) {
                    throw new IllegalArgumentException("deleting the range would exceed the limit of "
                            + backend.maxBytes() + " bytes per transaction, after " + keys.size() + " keys: delete"
                            + " smaller ranges, drop the range instead, or raise Options.batchBytes");
                }
                keys.add(key);
            }
        }
        keys.forEach(key -> writes.put(BufferedWrite.delete(key)));
        if (!keys.isEmpty()) {
            writes.hide(bounds);
        }
        return keys.size();
    }

    @Override
    public void dropRange(byte @Nullable [] from, byte @Nullable [] to) {
        StackGuard.ensureRoom();
        ensureUsable();
        Bounds range = Bounds.toDrop(from, to);
        if (!range.isEmpty()) {
            grow(Drop.length(range));
            writes.drop(range);
        }
    }

    // ---- for the retry loop

    /** Runs the function, and then closes its cursors and rejects all further reads and writes. */
    <R extends @Nullable Object> R run(Function<TransactionAttempt, R> function) {
        try {
            return function.apply(this);
        } finally {
            end();
        }
    }

    /** Frees the buffers of an ended attempt. It replaces them, because another thread may still be using them. */
    void discard() {
        reads = new HashMap<>();
        writes = new WriteBuffer();
    }

    /** Rejects all further reads and writes. */
    void end() {
        ended = true;
        if (!cursors.isEmpty()) {
            List.copyOf(cursors).forEach(TransactionCursor::close);
        }
    }

    /** Throws if the attempt cannot grow by this many bytes. It then never commits, since it would be incomplete. */
    private void grow(long more) {
        long bytes = readBytes + writes.bytes() + more;
        if (bytes > backend.maxBytes() && refusedBytes == 0) {
            refusedBytes = bytes;
        }
        checkSize();
    }

    /** Throws if a read or write has exceeded the limit, even if the function caught that. */
    void checkSize() {
        if (refusedBytes != 0) {
            throw new IllegalArgumentException("the writes of the transaction and the keys that it has read take "
                    + refusedBytes + " bytes, which exceeds the limit of " + backend.maxBytes()
                    + ", so nothing is written. Split it into several, use a snapshot for the reads, or raise"
                    + " Options.batchBytes"
                    + (rangesRead() == null
                            ? ""
                            : ". Note that a cursor also returns the keys that are put ahead of it"));
        }
    }

    /**
     * Returns the version at which a key was read, or null if it was not read. For a key in a range, which any write
     * invalidates, that is some version of a present key.
     */
    @Nullable
    Long versionRead(ByteBuffer key) {
        ReadSet ranges = rangesRead();
        if (ranges != null) {
            byte[] bytes = new byte[key.remaining()];
            key.get(key.position(), bytes);
            if (ranges.mayRead(bytes)) {
                return Transaction.UNCOMMITTED_VERSION;
            }
        }
        VersionedValue read = reads.get(key);
        return read == null ? null : read.version();
    }

    /** Whether a key that was read has been written since. */
    boolean hasChanged(byte[] key) {
        return backend.reread(key, false).version() != stored(key, false).version();
    }

    /** The keys that were read one by one. Must not be modified. */
    Set<ByteBuffer> keysRead() {
        return reads.keySet();
    }

    /** Must not be modified. */
    Set<ByteBuffer> keysWritten() {
        return writes.keys();
    }

    /** The ranges that were read, or null if there are none. */
    @Nullable
    ReadSet rangesRead() {
        return backend instanceof EngineBackend engine && engine.reads().hasRanges() ? engine.reads() : null;
    }

    /** Returns false after a conflict. Otherwise the writes, and everything that was read, are acknowledged. */
    boolean commit(WriteOptions options, Runnable onAdmission) {
        if (writes.isEmpty() && !reads.isEmpty()) {
            return validate(onAdmission);
        }
        return !inconsistent && backend.commit(writes, options, onAdmission);
    }

    /** Like {@link #commit}, without the writes. */
    boolean validate(Runnable onAdmission) {
        if (inconsistent) {
            return false;
        }
        if (reads.size() <= 1 && rangesRead() == null) { // a single read is consistent by itself
            onAdmission.run();
            return awaitPending();
        }
        return backend.commit(new WriteBuffer(), WriteOptions.defaults(), onAdmission);
    }

    /** See {@link Backend#hasReadPending}. */
    boolean hasReadPending() {
        return backend.hasReadPending();
    }

    /** See {@link Backend#awaitPending}. */
    boolean awaitPending() {
        return backend.awaitPending();
    }

    /** Leaves the open readers to the caller, which is about to get the function's result. */
    void keepReaders() {
        blobReaders.clear();
    }

    /** Stops watching the ranges, and closes the readers that were not kept. */
    @Override
    public void close() {
        backend.close();
        for (int i = 0; i < blobReaders.size(); i++) {
            blobReaders.get(i).close();
        }
    }

    // ---- for cursors

    /** Closes the cursor at the latest when the function returns. */
    void opened(TransactionCursor<?> cursor) {
        if (owner != null) {
            cursors.add(cursor);
        }
    }

    void closed(TransactionCursor<?> cursor) {
        cursors.remove(cursor);
    }

    WriteBuffer writes() {
        return writes;
    }

    @Override
    public void ensureUsable() {
        if (owner != null && !owner.equals(Thread.currentThread())) {
            throw new IllegalStateException("a transaction may be used only by the thread that runs its function");
        }
        if (ended) {
            throw new IllegalStateException(
                    owner == null
                            ? HANDLE_ENDED
                            : "the transaction has ended: it may be used only inside its function");
        }
        backend.ensureOpen();
    }

    static @Nullable Entry entry(byte[] key, VersionedValue value) {
        byte[] bytes = value.bytes();
        return bytes == null
                ? null
                : new Entry(key.clone(), bytes.clone(), value.version(), ExpiryClock.instant(value.expiry()));
    }

    private VersionedValue current(byte[] key, boolean withValue) {
        check(key);
        BufferedWrite written = writes.get(key);
        if (written == null) {
            return stored(key, withValue);
        }
        return written.value() == null
                ? VersionedValue.ABSENT
                : new VersionedValue(
                        written.value(),
                        Transaction.UNCOMMITTED_VERSION,
                        backend.clock().expiry(written.expiry()),
                        null);
    }

    private VersionedValue stored(byte[] key, boolean withValue) {
        if (backend.memory() == Backend.Memory.NOTHING) {
            return backend.reread(key, withValue);
        }
        VersionedValue known = reads.get(ByteBuffer.wrap(key));
        if (known != null && (!withValue || !known.isPresent() || known.bytes() != null)) {
            return known;
        }
        if (known == null) {
            grow(RecordFormat.length(key.length, 0, false));
        }
        byte[] copy = key.clone();
        VersionedValue value = known == null ? backend.read(copy, withValue) : backend.reread(copy, true);
        remember(copy, known, value);
        return value;
    }

    /** {@code known} is the result of the key's previous read, if any. The array is retained. */
    private void remember(byte[] key, @Nullable VersionedValue known, VersionedValue value) {
        if (known == null) {
            readBytes += RecordFormat.length(key.length, 0, false);
        } else {
            inconsistent |= value.version() != known.version();
        }
        reads.put(ByteBuffer.wrap(key), backend.memory() == Backend.Memory.VALUES ? value : value.withoutBytes());
    }

    /** Every point read and write starts here, so this also checks that the transaction may be used. */
    private void check(byte[] key) {
        ensureUsable();
        if (key.length < 1 || key.length > Constants.MAX_KEY_LENGTH) {
            throw new IllegalArgumentException(
                    "key length must be 1 to " + Constants.MAX_KEY_LENGTH + " bytes, got " + key.length);
        }
    }
}
