package io.stave.kafka;

import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

/** A store whose keys have a time: a window's start or a session's end. */
abstract class TimedStore extends AbstractStore {

    /** Above all times in a store whose keys are {@linkplain KeyShape contiguous}: its first byte is 1. */
    private static final long END_OF_KEY = 1L << 56;

    /** As with RocksDB's window and session stores, it starts at the first read and ends when it is closed. */
    static class TimedScan<K> extends Scan<K> {
        TimedScan(TimedStore store, Supplier<Selection> selector, Function<byte[], K> decoder) {
            super(store.storage(), store.isolation, selector, decoder);
        }

        @Override
        public final boolean hasNext() {
            return isOpen() && super.hasNext();
        }
    }

    TimedStore(String name, Layout layout) {
        super(name, layout);
    }

    TimedStore(TimedStore store, IsolationLevel isolation) {
        super(store, isolation);
    }

    /** Implements {@link KafkaInternals.HasRetention} for the subclasses that declare it. */
    public final long retentionPeriod() {
        // Kafka would not restore pending sessions. It warns about Long.MAX_VALUE.
        return isOpen() && storage().keepsPendingSessions() ? Long.MAX_VALUE - 1 : layout.retention();
    }

    /** Returns an iterator over the result of {@link #select}. */
    final <K> Scan<K> scan(
            @Nullable Bytes from,
            @Nullable Bytes to,
            long minTime,
            long maxTime,
            boolean forward,
            Predicate<byte[]> filter,
            Function<byte[], K> decoder) {
        if (from == null && to == null) {
            fillTimeIndex(minTime, maxTime);
        }
        return new TimedScan<>(this, () -> select(isolation, from, to, minTime, maxTime, forward, filter), decoder);
    }

    /** Precedes a scan of all keys. Takes the lock for each key, so that the writer can continue. */
    final void fillTimeIndex(long minTime, long maxTime) {
        Storage storage = storage();
        if (minTime <= storage.oldestLive(isolation) || minTime > maxTime || !storage.startTimeIndexFill(minTime)) {
            return;
        }
        TimeIndex index = storage.locked(storage::timeIndex);
        // The index has the stored keys, also those that only a buffered write has deleted or expired.
        IsolationLevel committed = IsolationLevel.READ_COMMITTED;
        Supplier<Selection> newest =
                () -> select(committed, 0, null, null, minTime, Long.MAX_VALUE, true, stored -> true);
        try (Scan<byte[]> keys = new Scan<>(storage, committed, newest, stored -> stored)) {
            while (keys.hasNext()) {
                byte[] key = keys.next().key;
                boolean fits = storage.locked(() -> {
                    index.add(key);
                    return index.fits(minTime);
                });
                if (!fits) {
                    return;
                }
            }
        }
        storage.runLocked(() -> index.filled(minTime));
    }

    /** Selects the live entries within inclusive bounds of keys and times that pass a filter. A null bound is open. */
    final Selection select(
            IsolationLevel level,
            @Nullable Bytes from,
            @Nullable Bytes to,
            long minTime,
            long maxTime,
            boolean forward,
            Predicate<byte[]> filter) {
        return select(level, storage().oldestLive(level), from, to, minTime, maxTime, forward, filter);
    }

    /** As above, with the time from which on entries count as live. */
    final Selection select(
            IsolationLevel level,
            long oldestLive,
            @Nullable Bytes from,
            @Nullable Bytes to,
            long minTime,
            long maxTime,
            boolean forward,
            Predicate<byte[]> filter) {
        Storage storage = storage();
        long oldest = Math.max(minTime, oldestLive);
        if (oldest > maxTime || reversed(from, to)) {
            return Selection.NOTHING;
        }
        // Keys have no terminator, so the entries of keys that extend one another may be interleaved.
        Predicate<byte[]> matches = stored -> {
            long time = layout.time(stored);
            return time >= oldest && time <= maxTime && layout.keyWithin(stored, from, to) && filter.test(stored);
        };
        if (from != null && from.equals(to)) {
            byte[] lower = Layout.timeBound(from.get(), oldest);
            return new Selection(lower, Layout.timeBound(from.get(), maxTime + 1), forward, matches, null, null);
        }
        Selection.Skipper skipper = null;
        List<byte[]> candidates = null;
        if (oldest > oldestLive || maxTime < Long.MAX_VALUE) {
            boolean contiguous = storage.keyShape().contiguous();
            skipper = (first, last) -> contiguous ? skip(first, last, oldest, maxTime, forward) : null;
            if (from == null && to == null) {
                candidates = storage.timeIndex().between(oldest, maxTime, forward, level);
            }
        }
        byte[] lower = Layout.stored(from == null ? new byte[0] : from.get());
        return new Selection(
                lower, to == null ? null : Layout.above(to.get(), maxTime), forward, matches, skipper, candidates);
    }

    /** Skips to the selected times of a key, or to its end. A seek pays only if the key has many entries. */
    private byte @Nullable [] skip(byte[] first, byte[] last, long minTime, long maxTime, boolean forward) {
        Bytes key = layout.key(last);
        long time = layout.time(last);
        if (!key.equals(layout.key(first)) || (time >= minTime && time <= maxTime)) {
            return null;
        }
        if (forward) {
            return Layout.timeBound(key.get(), time < minTime ? Math.min(minTime, END_OF_KEY) : END_OF_KEY);
        }
        return Layout.timeBound(key.get(), time > maxTime ? maxTime + 1 : 0);
    }
}
