package io.stave.engine.range;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.KeyCollisionException;
import io.stave.Range;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.engine.io.FileErrors;
import java.io.IOException;
import java.util.HashSet;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Walks over the keys of a range and looks each of them up. It only has to remember the last key: if a merge deletes
 * what it reads, it opens the rest of the range again.
 */
final class RangeCursor<T> implements Range.Cursor<T> {

    private final RangeSource source;
    private final Look<T> look;
    private final Set<String> damagedSegments = new HashSet<>();

    /** The range as it was opened first. */
    private final Bounds bounds;

    private @Nullable MergedKeys keys;

    /** The last key that was reached, and whether it is still to be looked up. */
    private byte @Nullable [] last;

    private boolean pending;

    private @Nullable T found;
    private @Nullable RuntimeException damage;
    private boolean closed;

    /** Looks up a key; returns what to show, or null if the key is absent. */
    interface Look<T> {
        @Nullable
        T at(MergedKeys keys) throws IOException;
    }

    RangeCursor(RangeSource source, Bounds bounds, Look<T> look) {
        this.source = source;
        this.bounds = bounds;
        this.look = look;
    }

    @Override
    public boolean hasNext() {
        if (closed) {
            throw new IllegalStateException("the cursor is closed");
        }
        source.ensureOpen();
        return found != null || advance();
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

    private boolean advance() {
        damage = null;
        while (true) {
            try {
                MergedKeys open = keys;
                if (open == null) {
                    open = source.open(last == null ? bounds : bounds.after(last), damagedSegments);
                    keys = open;
                    pending = false;
                }
                if (!pending) {
                    if (!open.next()) {
                        return false;
                    }
                    last = open.key().clone(); // the caller may change the key that it gets
                    pending = true;
                }
                found = look.at(open);
                pending = false;
                if (found != null) {
                    return true;
                }
            } catch (SegmentReplacedException e) {
                keys = null; // the rest is opened again
            } catch (CorruptionException
                    | KeyCollisionException
                    | ValueTooLargeException
                    | FormatVersionException
                    | StoreIOException e) {
                damage = pending || e instanceof CorruptionException ? e : null;
                throw e;
            } catch (IOException e) {
                if (!pending) {
                    keys = null; // it may be in the middle of a step
                }
                throw new StoreIOException("reading keys in order failed: " + FileErrors.describe(e), e);
            }
        }
    }

    @Override
    public byte @Nullable [] skipDamage() {
        RuntimeException met = damage;
        if (met == null) {
            throw new IllegalStateException("there is no damage to be skipped: the last call has met none");
        }
        damage = null;
        if (pending) {
            pending = false;
            return Objects.requireNonNull(keys).key();
        }
        if (met instanceof CorruptionException corruption) {
            damagedSegments.add(corruption.file());
        }
        return null;
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            keys = null;
            source.close();
        }
    }
}
