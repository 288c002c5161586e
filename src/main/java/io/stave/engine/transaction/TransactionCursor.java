package io.stave.engine.transaction;

import io.stave.Range;
import io.stave.engine.range.Bounds;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.engine.write.RangeWatch;
import java.util.NoSuchElementException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Merges a cursor of the store with the transaction's own writes, and tells a {@link RangeWatch} how far it has read.
 * The store's cursor may be one key ahead. That key counts as read only once it is reached, because the function has
 * learned nothing about it before.
 */
final class TransactionCursor<T> implements Range.Cursor<T> {

    private final TransactionRange range;
    private final Function<T, byte[]> keyOf;
    private final Function<byte[], @Nullable T> ownWrite;

    /** Null once this cursor is closed. */
    private Range.@Nullable Cursor<T> committed;

    /** Null until the first read. */
    private @Nullable RangeWatch watch;

    /** What remains after the last key reached. */
    private Bounds rest;

    /** The element that {@link #committed} returned last, unless it has been reached. */
    private @Nullable T ahead;

    private boolean committedEnded;
    private boolean exhausted;
    private @Nullable T found;

    /** {@code ownWrite} returns the element of a key that the transaction has put, and null for one it has deleted. */
    TransactionCursor(
            TransactionRange range,
            Range.Cursor<T> committed,
            Function<T, byte[]> keyOf,
            Function<byte[], @Nullable T> ownWrite) {
        this.range = range;
        this.committed = committed;
        this.keyOf = keyOf;
        this.ownWrite = ownWrite;
        this.rest = range.bounds;
    }

    @Override
    public boolean hasNext() {
        Range.Cursor<T> source = source();
        RangeWatch started = watch == null ? start() : watch;
        while (found == null && !exhausted) {
            found = step(source, started);
        }
        return found != null;
    }

    @Override
    public T next() {
        T next = hasNext() ? found : null;
        if (next == null) {
            throw new NoSuchElementException("there are no more keys in this range");
        }
        found = null;
        return next;
    }

    private RangeWatch start() {
        RangeWatch started = range.reads.watch(range.bounds);
        range.attempt.opened(this);
        watch = started;
        return started;
    }

    /** Moves to the next key and returns its element, or null if the transaction has deleted it or there is none. */
    private @Nullable T step(Range.Cursor<T> source, RangeWatch progress) {
        T stored = peek(source, progress);
        byte[] storedKey = stored == null ? null : keyOf.apply(stored);
        byte[] written = range.attempt.firstWritten(rest);
        if (written != null && (storedKey == null || rest.order(written, storedKey) <= 0)) {
            if (storedKey != null && rest.order(written, storedKey) == 0) {
                ahead = null;
            }
            reach(written, progress);
            return ownWrite.apply(written);
        }
        if (storedKey == null) {
            exhausted = true;
            progress.reachedEnd();
            return null;
        }
        ahead = null;
        range.reads.expires(((ExpiryCursor) source).expiry());
        reach(storedKey.clone(), progress);
        return stored;
    }

    private void reach(byte[] key, RangeWatch progress) {
        rest = rest.after(key);
        progress.reached(key);
    }

    private @Nullable T peek(Range.Cursor<T> source, RangeWatch progress) {
        if (ahead == null && !committedEnded) {
            try {
                ahead = source.hasNext() ? source.next() : null;
                committedEnded = ahead == null;
            } catch (RuntimeException e) {
                progress.reachedEnd(); // the failure tells the function about a key at an unknown position
                throw e;
            } finally {
                range.reads.moved();
            }
        }
        return ahead;
    }

    @Override
    public byte @Nullable [] skipDamage() {
        return source().skipDamage();
    }

    private Range.Cursor<T> source() {
        range.attempt.ensureUsable();
        if (committed == null) {
            throw new IllegalStateException("the cursor is closed");
        }
        return committed;
    }

    @Override
    public void close() {
        if (committed != null) {
            committed.close();
            committed = null;
            ahead = null;
            found = null;
            if (watch != null) {
                watch.finish();
            }
        }
    }
}
