package io.stave.kafka;

import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import java.util.NoSuchElementException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.jspecify.annotations.Nullable;

/**
 * An iterator over one point in time, as with RocksDB. Most are closed before the next write, so a scan starts on the
 * store itself, and {@link Storage} moves it to a snapshot only if a write comes first.
 *
 * <p>The store's lock guards its state.
 *
 * @param <K> the type of the keys
 */
class Scan<K> implements KeyValueIterator<K, byte[]> {

    /**
     * The stored keys that a scan returns.
     *
     * @param from the inclusive lower bound
     * @param to the exclusive upper bound, or null
     * @param filter selects among the keys within the bounds
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or modified
    record Selection(byte[] from, byte @Nullable [] to, boolean forward, Predicate<byte[]> filter) {
        static final Selection NOTHING =
                new Selection(Layout.checkpointKey(), Layout.checkpointKey(), true, key -> false);
    }

    private final Storage storage;
    private final Supplier<Selection> selector;
    private final Function<byte[], K> decoder;

    private Selection selection = Selection.NOTHING;
    private Range.@Nullable Cursor<Entry> cursor;
    private @Nullable Snapshot snapshot;
    private byte @Nullable [] lastKey;
    private @Nullable KeyValue<K, byte[]> next;
    private boolean exhausted;
    private volatile boolean closed;

    /** The point in time is that of {@link #start()} or the first read, which also call {@code selector}. */
    Scan(Storage storage, Supplier<Selection> selector, Function<byte[], K> decoder) {
        this.storage = storage;
        this.selector = selector;
        this.decoder = decoder;
    }

    final Scan<K> start() {
        storage.runLocked(this::cursor);
        return this;
    }

    private Range.Cursor<Entry> cursor() {
        if (cursor == null) {
            selection = selector.get();
            cursor = rest(storage.register(this));
        }
        return cursor;
    }

    /** Continues in a snapshot of the state that this scan has been reading, and takes ownership of it. */
    final void continueIn(Snapshot snapshot) {
        this.snapshot = snapshot;
        cursor().close();
        cursor = rest(snapshot);
    }

    private Range.Cursor<Entry> rest(ReadView view) {
        Range range = view.range(selection.from(), selection.to());
        if (!selection.forward()) {
            range = range.descending();
        }
        return (lastKey == null ? range : range.after(lastKey)).entries();
    }

    @Override
    public boolean hasNext() {
        return peek() != null;
    }

    @Override
    public final K peekNextKey() {
        return require(peek()).key;
    }

    @Override
    public final KeyValue<K, byte[]> next() {
        KeyValue<K, byte[]> result = require(peek());
        next = null;
        return result;
    }

    private static <T> T require(@Nullable T element) {
        if (element == null) {
            throw new NoSuchElementException();
        }
        return element;
    }

    final boolean isOpen() {
        return !closed && storage.isOpen();
    }

    private @Nullable KeyValue<K, byte[]> peek() {
        if (!isOpen()) {
            throw new InvalidStateStoreException("The iterator or its state store is closed");
        }
        // One entry per lock hold, so that a selective query does not stall the writer.
        while (next == null && !exhausted) {
            storage.runLocked(this::advance);
        }
        return next;
    }

    private void advance() {
        if (exhausted || !cursor().hasNext()) {
            storage.release(this);
            return;
        }
        Entry entry = cursor().next();
        lastKey = entry.key();
        if (selection.filter().test(entry.key())) {
            next = KeyValue.pair(decoder.apply(entry.key()), entry.value());
        }
    }

    /** Frees the cursor and the snapshot. Needs the lock. */
    final void free() {
        exhausted = true;
        if (cursor != null) {
            cursor.close();
        }
        if (snapshot != null) {
            snapshot.close();
        }
    }

    @Override
    public final void close() {
        closed = true;
        storage.release(this);
    }
}
