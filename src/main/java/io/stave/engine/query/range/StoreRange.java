package io.stave.engine.query.range;

import io.stave.Entry;
import io.stave.Range;
import io.stave.internal.Bounds;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The implementation of {@link Range}, for both stores and snapshots. */
public final class StoreRange implements Range {

    private final Supplier<RangeSource> sources;
    private final Bounds bounds;

    public StoreRange(Supplier<RangeSource> sources, Bounds bounds) {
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
    public Range startAt(byte[] key) {
        return new StoreRange(sources, bounds.startAt(key));
    }

    @Override
    public Range descending() {
        return new StoreRange(sources, bounds.reversed());
    }

    @Override
    public long count() {
        long known = sources.get().count(bounds);
        return known >= 0 ? known : Range.super.count();
    }

    @Override
    public Cursor<byte[]> keys() {
        return keys(key -> false);
    }

    @Override
    public Cursor<Entry> entries() {
        return entries(key -> false);
    }

    /** Like {@link #keys()}, but passes over the skipped keys without looking them up. */
    public Cursor<byte[]> keys(Predicate<byte[]> skipped) {
        RangeSource source = sources.get();
        return new RangeCursor<>(
                source,
                bounds,
                keys -> !skipped.test(keys.key()) && source.contains(keys)
                        ? keys.key().clone()
                        : null);
    }

    /** Like {@link #entries()}, but passes over the skipped keys without looking them up. */
    public Cursor<Entry> entries(Predicate<byte[]> skipped) {
        RangeSource source = sources.get();
        return new RangeCursor<>(source, bounds, new CursorReadAhead(source, skipped));
    }
}
