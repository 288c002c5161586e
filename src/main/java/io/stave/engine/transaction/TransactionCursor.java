package io.stave.engine.transaction;

import io.stave.Range;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.log.KeyChange;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.engine.transaction.TransactionRange.Elements;
import io.stave.engine.write.PendingKeys;
import io.stave.engine.write.RangeWatch;
import io.stave.engine.write.ReadSet;
import io.stave.internal.Bounds;
import io.stave.internal.NoInline;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/**
 * Merges three layers, of which the upper ones hide the keys of the lower ones:
 *
 * <ol>
 *   <li>the transaction's own writes;
 *   <li>the writes that were pending when the cursor started;
 *   <li>the published keys.
 * </ol>
 *
 * <p>It tells a {@link RangeWatch} how far it has read. The cursor of the published keys may be one key ahead. That key
 * counts as read only once it is reached, because the function has learned nothing about it before.
 */
final class TransactionCursor<T> implements Range.Cursor<T> {

    private final TransactionRange range;
    private final Elements<T> elements;

    /** The range from the last seek on. */
    private Bounds bounds;

    /** Null until the first read after the open or a seek, and once the cursor is closed. */
    private @Nullable Merge merge;

    private boolean closed;
    private @Nullable T found;

    TransactionCursor(TransactionRange range, Elements<T> elements) {
        this.range = range;
        this.bounds = range.bounds();
        this.elements = elements;
    }

    @Override
    public boolean hasNext() {
        ensureUsable();
        Merge layers = merge == null ? NoInline.get(this::start) : merge;
        while (found == null && !layers.exhausted) {
            StackGuard.ensureRoomToRead(); // an overflow in mid-step would lose a key
            found = layers.step();
        }
        return found != null;
    }

    @Override
    public T next() {
        ensureUsable();
        T next = found != null || hasNext() ? found : null; // see RangeCursor.next
        if (next == null) {
            throw new NoSuchElementException("there are no more keys in this range");
        }
        found = null;
        return next;
    }

    private Merge start() {
        StackGuard.ensureRoom();
        Merge started = new Merge(range.store().startCursor(bounds));
        range.attempt().opened(this);
        merge = started;
        return started;
    }

    @Override
    public byte @Nullable [] skipDamage() {
        ensureUsable();
        if (merge == null) {
            throw new IllegalStateException("no damage to skip: the cursor has not read anything");
        }
        return merge.skipDamage();
    }

    private void ensureUsable() {
        range.attempt().ensureUsable();
        if (closed) {
            throw new IllegalStateException("the cursor is closed");
        }
    }

    @Override
    public void close() {
        closed = true;
        endMerge();
    }

    /** What was read so far stays watched, and the next read starts a watch of its own. */
    @Override
    public void seek(byte[] key) {
        ensureUsable();
        StackGuard.ensureRoomToRead();
        bounds = range.bounds().startAt(key);
        endMerge();
    }

    private void endMerge() {
        found = null;
        if (merge != null) {
            merge.published.close();
            merge.watch.finish();
            merge = null;
            range.attempt().closed(this);
        }
    }

    /** The position in the three layers. */
    private final class Merge {
        private final WriteBuffer own = range.attempt().writes();
        private final ReadSet reads = range.store().reads();
        private final RangeWatch watch;
        private final PendingKeys pending;
        private final Range.Cursor<T> published;

        /** What remains after the last key reached. */
        private Bounds rest = bounds;

        private @Nullable KeyChange nextPending;

        /** The element that {@link #published} returned last, unless it has been reached. */
        private @Nullable T nextPublished;

        /** A pending put that has been reached, but whose value could not be read. */
        private byte @Nullable [] unread;

        private boolean publishedEnded;
        private boolean exhausted;

        /** Whether all keys of the store so far were deleted, or hidden by the transaction's own writes. */
        private boolean allHidden = true;

        /** Whether such a write has hidden one. Otherwise the interval is not worth its memory. */
        private boolean passedOwnWrite;

        Merge(ReadSet.Started started) {
            Bounds unhidden = own.unhidden(bounds);
            watch = started.watch();
            pending = started.pending();
            nextPending = pending.first(unhidden);
            published = elements.published(range.store().published(unhidden), this::isHidden);
        }

        private boolean isHidden(byte[] publishedKey) {
            boolean written = own.get(publishedKey) != null;
            passedOwnWrite |= written;
            return written || pending.contains(publishedKey);
        }

        /** Moves to the next key and returns its element, or null if it is absent or there is none. */
        @Nullable
        T step() {
            if (unread != null) {
                return readPending(unread);
            }
            T stored = peekPublished();
            KeyChange write = nextPending;
            byte[] storedKey = stored == null ? null : elements.key(stored);
            byte[] key = first(own.firstPut(rest), first(write == null ? null : write.key(), storedKey));
            if (key == null) {
                exhausted = true;
                watch.reachedEnd();
                endHidden(bounds);
                return null;
            }
            boolean isPending = write != null && rest.order(key, write.key()) == 0;
            boolean isPublished = storedKey != null && rest.order(key, storedKey) == 0;
            byte[] reached = isPublished ? key.clone() : key;
            rest = rest.after(reached);
            watch.reached(reached);
            nextPending = isPending ? pending.first(rest) : write;
            nextPublished = isPublished ? null : stored;

            BufferedWrite written = own.get(reached);
            if (written != null) {
                passedOwnWrite |= isPublished || isPending;
                return written.value() == null ? null : elements.buffered(reached, range.attempt());
            }
            if (isPending && write != null) {
                return reachPending(write);
            }
            endHidden(bounds.before(reached));
            reads.expires(((ExpiryCursor) published).expiry());
            return stored;
        }

        private byte @Nullable [] first(byte @Nullable [] one, byte @Nullable [] other) {
            return one == null || (other != null && rest.order(one, other) > 0) ? other : one;
        }

        private @Nullable T reachPending(KeyChange write) {
            reads.dependOn(write.sequence()); // even a delete, since the key is back if it fails
            if (write.tombstone()) {
                return null;
            }
            boolean expired = range.store().clock().expired(write.expiry());
            reads.moved();
            if (expired) {
                return null;
            }
            endHidden(bounds.before(write.key()));
            reads.expires(write.expiry());
            return readPending(write.key());
        }

        private @Nullable T readPending(byte[] key) {
            unread = key;
            T element = elements.pending(key, range.store());
            unread = null;
            return element;
        }

        private void endHidden(Bounds passed) {
            if (allHidden && passedOwnWrite) {
                own.hide(passed);
            }
            allHidden = false;
        }

        private @Nullable T peekPublished() {
            if (nextPublished == null && !publishedEnded) {
                try {
                    nextPublished = published.hasNext() ? published.next() : null;
                    publishedEnded = nextPublished == null;
                } catch (RuntimeException e) {
                    watch.reachedEnd(); // the failure tells the function about a key at an unknown position
                    allHidden = false;
                    throw e;
                } finally {
                    reads.moved();
                }
            }
            return nextPublished;
        }

        byte @Nullable [] skipDamage() {
            byte[] key = unread;
            unread = null;
            return key == null ? published.skipDamage() : key.clone();
        }
    }
}
