package io.stave.kafka;

import java.util.Objects;
import java.util.function.Supplier;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.ReadOnlyWindowStore;
import org.apache.kafka.streams.state.WindowStore;
import org.apache.kafka.streams.state.WindowStoreIterator;
import org.jspecify.annotations.Nullable;

/** A window store. */
class StaveWindowStore extends TimedStore implements WindowStore<Bytes, byte[]> {

    private static final class ValueScan extends TimedScan<Long> implements WindowStoreIterator<byte[]> {
        ValueScan(TimedStore store, Supplier<Selection> selector) {
            super(store, selector, store.layout::time);
        }
    }

    private final long windowSize;

    /** Counts as Kafka does for the changelog, so that replaying a record replaces its copy instead of adding one. */
    private int sequence;

    StaveWindowStore(String name, Layout layout, long windowSize) {
        super(name, layout);
        this.windowSize = windowSize;
    }

    private StaveWindowStore(StaveWindowStore store, IsolationLevel isolation) {
        super(store, isolation);
        this.windowSize = store.windowSize;
    }

    @Override
    public ReadOnlyWindowStore<Bytes, byte[]> readOnly(IsolationLevel level) {
        return level == isolation ? this : new StaveWindowStore(this, level);
    }

    @Override
    public void put(Bytes key, byte @Nullable [] value, long start) {
        if (layout.duplicates()) {
            sequence = (sequence + 1) & Integer.MAX_VALUE;
            if (value == null) {
                return;
            }
        }
        storage().put(Layout.window(key, start, sequence), value);
    }

    @Override
    public byte @Nullable [] fetch(Bytes key, long start) {
        return storage().get(Layout.window(key, start, ((StaveWindowStore) owner).sequence), isolation);
    }

    @Override
    public WindowStoreIterator<byte[]> fetch(Bytes key, long minStart, long maxStart) {
        return values(key, minStart, maxStart, true);
    }

    @Override
    public WindowStoreIterator<byte[]> backwardFetch(Bytes key, long minStart, long maxStart) {
        return values(key, minStart, maxStart, false);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> fetch(
            @Nullable Bytes from, @Nullable Bytes to, long minStart, long maxStart) {
        return windows(from, to, minStart, maxStart, true);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetch(
            @Nullable Bytes from, @Nullable Bytes to, long minStart, long maxStart) {
        return windows(from, to, minStart, maxStart, false);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> fetchAll(long minStart, long maxStart) {
        return windows(null, null, minStart, maxStart, true);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardFetchAll(long minStart, long maxStart) {
        return windows(null, null, minStart, maxStart, false);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> all() {
        return fetchAll(0, Long.MAX_VALUE);
    }

    @Override
    public KeyValueIterator<Windowed<Bytes>, byte[]> backwardAll() {
        return backwardFetchAll(0, Long.MAX_VALUE);
    }

    private WindowStoreIterator<byte[]> values(Bytes key, long minStart, long maxStart, boolean forward) {
        Objects.requireNonNull(key, "key");
        return new ValueScan(this, () -> select(isolation, key, key, minStart, maxStart, forward, stored -> true));
    }

    private KeyValueIterator<Windowed<Bytes>, byte[]> windows(
            @Nullable Bytes from, @Nullable Bytes to, long minStart, long maxStart, boolean forward) {
        return scan(from, to, minStart, maxStart, forward, stored -> true, this::windowed);
    }

    private Windowed<Bytes> windowed(byte[] stored) {
        long start = layout.time(stored);
        long end = start + Math.min(windowSize, Long.MAX_VALUE - start);
        return new Windowed<>(layout.key(stored), KafkaInternals.timeWindow(start, end));
    }
}
