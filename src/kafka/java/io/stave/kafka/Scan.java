package io.stave.kafka;

import io.stave.Entry;
import java.util.NoSuchElementException;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.jspecify.annotations.Nullable;

/**
 * An iterator over one point in time, as with RocksDB. It merges the stored entries with the buffered writes.
 *
 * <p>The store's lock guards its state.
 *
 * @param <K> the type of the keys
 */
class Scan<K> implements KafkaInternals.ManagedIterator<K> {

    private final Storage storage;
    private final IsolationLevel isolation;
    private final Supplier<Selection> selector;
    private final Function<byte[], K> decoder;

    private Selection selection = Selection.NOTHING;
    private @Nullable StoredCursor stored;
    private TransactionBuffer.@Nullable Cursor buffered;
    private @Nullable KeyValue<K, byte[]> next;
    private boolean exhausted;
    private volatile boolean closed;
    private volatile Runnable onClose = () -> {};

    /** The point in time is that of {@link #start()} or the first read, which also call {@code selector}. */
    Scan(Storage storage, IsolationLevel isolation, Supplier<Selection> selector, Function<byte[], K> decoder) {
        this.storage = storage;
        this.isolation = isolation;
        this.selector = selector;
        this.decoder = decoder;
    }

    final Scan<K> start() {
        storage.runLocked(this::open);
        return this;
    }

    private StoredCursor open() {
        if (stored == null) {
            selection = selector.get();
            buffered = storage.bufferedCursor(selection, isolation);
            stored = storage.storedCursor(selection, buffered);
        }
        return stored;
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
        // One step per lock hold, so that a selective query does not stall the writer.
        while (next == null && !exhausted) {
            storage.runLocked(this::advance);
        }
        return next;
    }

    private void advance() {
        if (exhausted) {
            return;
        }
        StoredCursor cursor = open();
        if (!cursor.step()) {
            return;
        }
        Entry entry = cursor.head();
        TransactionBuffer.Write write = buffered == null ? null : buffered.head();
        int order = write == null || entry == null ? -1 : selection.compare(write.key(), entry.key());
        if (buffered != null && write != null && order <= 0) {
            found(write.key(), write.copyOfValue());
            buffered.advance();
            if (order == 0) {
                cursor.advance();
            }
        } else if (entry != null) {
            found(entry.key(), storage.value(entry));
            cursor.advance();
        } else {
            free();
        }
    }

    private void found(byte[] key, byte @Nullable [] value) {
        next = value == null ? null : KeyValue.pair(decoder.apply(key), value);
    }

    private void free() {
        exhausted = true;
        if (buffered != null) {
            buffered.close();
            buffered = null;
        }
        if (stored != null) {
            storage.release(stored);
            stored = null;
        }
    }

    @Override
    public final void onClose(Runnable callback) {
        onClose = callback;
    }

    @Override
    public final void close() {
        closed = true;
        storage.runEvenIfClosed(this::free);
        onClose.run();
    }
}
