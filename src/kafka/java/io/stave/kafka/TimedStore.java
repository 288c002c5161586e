package io.stave.kafka;

import io.stave.kafka.Scan.Selection;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.kafka.common.utils.Bytes;
import org.jspecify.annotations.Nullable;

/** A store whose keys have a time: a window's start or a session's end. */
abstract class TimedStore extends AbstractStore implements KafkaInternals.HasRetention {

    /** As with RocksDB's window and session stores, it starts at the first read and ends when it is closed. */
    static class TimedScan<K> extends Scan<K> {
        TimedScan(Storage storage, Supplier<Selection> selector, Function<byte[], K> decoder) {
            super(storage, selector, decoder);
        }

        @Override
        public final boolean hasNext() {
            return isOpen() && super.hasNext();
        }
    }

    TimedStore(String name, Layout layout) {
        super(name, layout);
    }

    @Override
    public final long retentionPeriod() {
        return layout.retention();
    }

    /** Selects the live entries within inclusive bounds of keys and times that pass a filter. A null bound is open. */
    final Selection select(
            @Nullable Bytes from,
            @Nullable Bytes to,
            long minTime,
            long maxTime,
            boolean forward,
            Predicate<byte[]> filter) {
        long oldest = Math.max(minTime, storage().oldestScanned());
        if (oldest > maxTime || reversed(from, to)) {
            return Selection.NOTHING;
        }
        byte[] lower;
        byte[] upper;
        if (from != null && from.equals(to)) {
            lower = Layout.timeBound(from.get(), oldest);
            upper = Layout.timeBound(from.get(), maxTime + 1);
        } else {
            lower = Layout.stored(from == null ? new byte[0] : from.get());
            upper = to == null ? null : Layout.above(to.get(), maxTime);
        }
        // Keys have no terminator, so the entries of keys that extend one another are interleaved.
        return new Selection(lower, upper, forward, stored -> {
            long time = layout.time(stored);
            return time >= oldest && time <= maxTime && layout.keyWithin(stored, from, to) && filter.test(stored);
        });
    }
}
