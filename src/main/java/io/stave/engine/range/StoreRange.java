package io.stave.engine.range;

import io.stave.Entry;
import io.stave.Range;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The implementation of {@link Range}, for both stores and snapshots. */
public final class StoreRange implements Range {

    private final Supplier<RangeSource> sources;
    private final Bounds bounds;

    private StoreRange(Supplier<RangeSource> sources, Bounds bounds) {
        this.sources = sources;
        this.bounds = bounds;
    }

    /** See {@link io.stave.StaveReader#range}. Each cursor gets its own source. */
    public static Range between(Supplier<RangeSource> sources, byte @Nullable [] from, byte @Nullable [] to) {
        return new StoreRange(sources, Bounds.between(from, to));
    }

    /** See {@link io.stave.StaveReader#prefix}. */
    public static Range of(Supplier<RangeSource> sources, byte[] prefix) {
        return new StoreRange(sources, Bounds.of(prefix));
    }

    @Override
    public Range after(byte[] key) {
        return new StoreRange(sources, bounds.after(key));
    }

    @Override
    public Range descending() {
        return new StoreRange(sources, bounds.reversed());
    }

    @Override
    public Cursor<byte[]> keys() {
        RangeSource source = sources.get();
        return new RangeCursor<>(
                source, bounds, keys -> source.contains(keys) ? keys.key().clone() : null);
    }

    @Override
    public Cursor<Entry> entries() {
        RangeSource source = sources.get();
        CursorReadAhead ahead = new CursorReadAhead(source.readAhead());
        return new RangeCursor<>(source, bounds, keys -> source.entry(keys, ahead.advance(keys)));
    }
}
