package io.stave.engine.query.range;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.KeyCollisionException;
import io.stave.Range;
import io.stave.StoreIOException;
import io.stave.ValueTooLargeException;
import io.stave.engine.io.FileErrors;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.engine.spi.ExpiryCursor;
import io.stave.internal.Bounds;
import io.stave.internal.NoInline;
import java.io.IOException;
import java.util.HashSet;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the keys of a range and looks each one up. Its position is just the last key, so if a merge deletes a
 * segment that it is reading, it reopens the rest of the range.
 */
public final class RangeCursor<T> implements Range.Cursor<T>, ExpiryCursor {

    private final RangeSource source;
    private final Lookup<T> look;
    private Set<String> damagedSegments = Set.of();

    /** The original bounds. */
    private final Bounds bounds;

    /** Their part from the last seek on. */
    private Bounds sought;

    private @Nullable CandidateKeys keys;

    /** The last key reached, and whether it has yet to be looked up. */
    private byte @Nullable [] last;

    private boolean pending;

    private @Nullable T found;
    private @Nullable RuntimeException damage;
    private boolean closed;

    /** Looks up a key. Returns the cursor's element, or null if the key is absent. */
    public interface Lookup<T> {
        @Nullable
        T at(CandidateKeys keys) throws IOException;

        /** Forgets what was read ahead. */
        default void reset() {}
    }

    public RangeCursor(RangeSource source, Bounds bounds, Lookup<T> look) {
        this.source = source;
        this.bounds = bounds;
        this.sought = bounds;
        this.look = look;
    }

    @Override
    public boolean hasNext() {
        ensureUsable();
        return found != null || advance();
    }

    private void ensureUsable() {
        if (closed) {
            throw new IllegalStateException("the cursor is closed");
        }
        source.ensureOpen();
    }

    /** Does not call {@link #hasNext}, whose profile would make the JIT compiler inline the whole scan once more. */
    @Override
    public T next() {
        ensureUsable();
        T next = found != null || advance() ? found : null;
        if (next == null) {
            throw new NoSuchElementException("there are no more keys in this range");
        }
        found = null;
        return next;
    }

    @Override
    public void seek(byte[] key) {
        ensureUsable();
        StackGuard.ensureRoomToRead();
        sought = bounds.startAt(key);
        last = null;
        pending = false;
        found = null;
        damage = null;
        look.reset();
        closeKeys();
    }

    @Override
    public long expiry() {
        return Objects.requireNonNull(keys).expiry();
    }

    private void open() throws IOException {
        keys = source.open(last == null ? sought : bounds.after(last), damagedSegments);
        pending = false;
    }

    private boolean advance() {
        damage = null;
        while (true) {
            try {
                if (keys == null) {
                    StackGuard.ensureRoom();
                    NoInline.run(RangeCursor::open, this);
                }
                CandidateKeys open = Objects.requireNonNull(keys);
                if (!pending) {
                    if (!open.next()) {
                        return false;
                    }
                    last = open.key();
                    pending = true;
                }
                found = look.at(open);
                pending = false;
                if (found != null) {
                    return true;
                }
            } catch (SegmentReplacedException e) {
                keys = null; // reopen the rest of the range
            } catch (CorruptionException
                    | KeyCollisionException
                    | ValueTooLargeException
                    | FormatVersionException
                    | StoreIOException e) {
                damage = pending || e instanceof CorruptionException ? e : null;
                if (!pending && keys != null && keys.located() == null) {
                    keys = null; // the segments could not be opened, so start again with any that are to be skipped
                }
                throw pending && e instanceof CorruptionException corruption
                        ? corruption.withKey(Objects.requireNonNull(keys).key())
                        : e;
            } catch (IOException e) {
                if (!pending) {
                    keys = null; // it may have failed in mid-step
                }
                source.ensureOpen(); // a close takes the files away
                throw new StoreIOException("range scan failed: " + FileErrors.describe(e), e);
            } catch (StackOverflowError e) {
                if (!pending) {
                    keys = null; // as above
                }
                throw e;
            }
        }
    }

    @Override
    public byte @Nullable [] skipDamage() {
        RuntimeException met = damage;
        if (met == null) {
            throw new IllegalStateException("no damage to skip: the previous call did not encounter any");
        }
        damage = null;
        if (pending) {
            pending = false;
            return Objects.requireNonNull(keys).key().clone();
        }
        if (met instanceof CorruptionException corruption) {
            damagedSegments = new HashSet<>(damagedSegments);
            damagedSegments.add(corruption.file());
        }
        return null;
    }

    @Override
    public void close() {
        closed = true;
        closeKeys();
    }

    private void closeKeys() {
        CandidateKeys open = keys;
        keys = null;
        if (open != null) {
            open.close();
        }
    }
}
