package io.stave.kafka;

import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Snapshot;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.jspecify.annotations.Nullable;

/**
 * An iterator over one point in time, as with RocksDB. Most are closed before the next write, so a scan starts on the
 * store itself, and {@link Storage} moves it to a snapshot only if a write comes first.
 *
 * <p>The store's lock guards its state.
 *
 * @param <K> the type of the keys
 */
class Scan<K> implements KafkaInternals.ManagedIterator<K> {

    /** The number of consecutive rejected keys that cost about as much as a seek. */
    private static final int MISSES_BEFORE_SEEK = 6;

    /** Tells how far a scan may jump. */
    interface Skipper {
        /** Given a run of rejected keys, returns the key after which to continue, or null for the last of them. */
        byte @Nullable [] skip(byte[] first, byte[] last);
    }

    /**
     * The stored keys that a scan returns.
     *
     * @param from the inclusive lower bound
     * @param to the exclusive upper bound, or null
     * @param filter selects among the keys within the bounds
     * @param skipper set if the filter may reject most keys, whose values are then not read
     * @param candidates if set, the only keys to look up, in order
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or modified
    record Selection(
            byte[] from,
            byte @Nullable [] to,
            boolean forward,
            Predicate<byte[]> filter,
            @Nullable Skipper skipper,
            @Nullable List<byte[]> candidates) {
        static final Selection NOTHING = all(Layout.checkpointKey(), Layout.checkpointKey(), true);

        static Selection all(byte[] from, byte @Nullable [] to, boolean forward) {
            return new Selection(from, to, forward, key -> true, null, null);
        }
    }

    private final Storage storage;
    private final Supplier<Selection> selector;
    private final Function<byte[], K> decoder;

    private Selection selection = Selection.NOTHING;
    private @Nullable ReadView view;
    private Range.@Nullable Cursor<Entry> entries;
    private Range.@Nullable Cursor<byte[]> keys;
    private @Nullable Snapshot snapshot;
    private byte @Nullable [] lastKey;
    private @Nullable KeyValue<K, byte[]> next;
    private int nextCandidate;
    private boolean exhausted;
    private volatile boolean closed;
    private volatile Runnable onClose = () -> {};

    /** The point in time is that of {@link #start()} or the first read, which also call {@code selector}. */
    Scan(Storage storage, Supplier<Selection> selector, Function<byte[], K> decoder) {
        this.storage = storage;
        this.selector = selector;
        this.decoder = decoder;
    }

    final Scan<K> start() {
        storage.runLocked(this::view);
        return this;
    }

    private ReadView view() {
        if (view == null) {
            selection = selector.get();
            view = storage.register(this);
        }
        return view;
    }

    /** Continues in a snapshot of the state that this scan has been reading, and takes ownership of it. */
    final void continueIn(Snapshot snapshot) {
        this.snapshot = snapshot;
        view = snapshot;
        closeCursor();
    }

    private Range rest() {
        Range range = view().range(selection.from(), selection.to());
        if (!selection.forward()) {
            range = range.descending();
        }
        return lastKey == null ? range : range.after(lastKey);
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
        ReadView source = view();
        Skipper skipper = selection.skipper();
        List<byte[]> candidates = selection.candidates();
        boolean more;
        if (candidates != null) {
            more = readCandidate(source, candidates);
        } else {
            more = skipper == null ? readEntry() : readKeys(source, skipper);
        }
        if (!more) {
            storage.release(this);
        }
    }

    /** Looks up one key, and returns false if there is none left. */
    private boolean readCandidate(ReadView source, List<byte[]> candidates) {
        if (nextCandidate == candidates.size()) {
            return false;
        }
        byte[] key = candidates.get(nextCandidate);
        Entry entry = selection.filter().test(key) ? source.getEntry(key) : null;
        nextCandidate++;
        if (entry != null) {
            found(entry);
        }
        return true;
    }

    /** Reads one entry, and returns false at the end of the range. */
    private boolean readEntry() {
        if (entries == null) {
            entries = rest().entries();
        }
        if (!entries.hasNext()) {
            return false;
        }
        Entry entry = entries.next();
        lastKey = entry.key();
        if (selection.filter().test(entry.key())) {
            found(entry);
        }
        return true;
    }

    /** Reads keys up to a match or a run of misses, and returns false at the end of the range. */
    private boolean readKeys(ReadView source, Skipper skipper) {
        if (keys == null) {
            keys = rest().keys();
        }
        byte[] first = null;
        for (int misses = 1; keys.hasNext(); misses++) {
            byte[] key = keys.next();
            lastKey = key;
            if (selection.filter().test(key)) {
                found(require(source.getEntry(key)));
                return true;
            }
            first = first == null ? key : first;
            if (misses == MISSES_BEFORE_SEEK) {
                byte[] target = skipper.skip(first, key);
                if (target != null) {
                    lastKey = target;
                    closeCursor();
                }
                return true;
            }
        }
        return false;
    }

    private void found(Entry entry) {
        next = KeyValue.pair(decoder.apply(entry.key()), storage.value(entry));
    }

    /** The next read opens another one after {@link #lastKey}. */
    private void closeCursor() {
        if (entries != null) {
            entries.close();
            entries = null;
        }
        if (keys != null) {
            keys.close();
            keys = null;
        }
    }

    /** Frees the cursor and the snapshot. Needs the lock. */
    final void free() {
        exhausted = true;
        closeCursor();
        if (snapshot != null) {
            snapshot.close();
        }
    }

    @Override
    public final void onClose(Runnable callback) {
        onClose = callback;
    }

    @Override
    public final void close() {
        closed = true;
        storage.release(this);
        onClose.run();
    }
}
